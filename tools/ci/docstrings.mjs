/**
 * Finds docstrings that do not start with their purpose, in TypeScript, JavaScript and C. It can
 * judge only the grammar of the first words, so a docstring that passes still needs a reader.
 */

/**
 * @typedef {object} Docstring
 * @property {number} line The number of its first line, counted from 1.
 * @property {string} text The comment without its markers, joined into one line.
 * @property {string} declaration The line that follows the comment.
 */

/** In C, only an unindented comment is certain to describe a declaration and not a statement. */
const DOCSTRING = {
  c: /^\/\*((?:(?!\*\/)[^])*)\*\/\n(.*)/gm,
  script: /^ *\/\*\*((?:(?!\*\/)[^])*)\*\/\n(.*)/gm,
};

const FUNCTION = {
  c: /^(?!typedef|_Static_assert)[A-Za-z_][^=;{(]*\w(?<!__attribute__)\(/,
  script:
    /^\s*(?:export |default |async |private |static |override )*(?:function\b|#?\w+\??(?:<.*>)?\(|const \w+ = (?:async )?(?:<.*>)?\((?:.*=>|$))/,
};

/** A verb in the third person, such as "Returns", "Bind-mounts" or "Recursively deletes". */
const VERB = /^(?:[A-Z][a-z]+ly [a-z]|[A-Z])[a-z-]*[a-rt-z]s[ ,.]/;

/** A plural noun, which looks like a verb until the next word shows that it is a subject. */
const SUBJECT =
  /^\S+ (?:and \S+ )?(?:are|can|cannot|could|do|have|may|might|must|need|of|were|will|would)\b/;

/** The words that begin a reason, a condition or a remark about something unnamed. */
const REMARK =
  /^(?:Also|Although|As|Because|But|Even|However|If|It|Its|Like|Otherwise|Since|So|There|These|They|This [a-z]+s(?!')|Those|Unless|Unlike|Without)\b/;

/** JSDoc tags that only give types, which are all that JavaScript has for annotations. */
const TYPES_ONLY = /^@(?:typedef|type|import)\b|^(?:@\w+ (?:\{.*?\} ?)?(?:\[?\w+\]? ?)?)+$/;

/**
 * Returns the docstrings of a source file that break the rule, each with the remedy.
 *
 * @param {string} path Selects the language by its extension.
 * @param {string} source
 * @returns {{ line: number, message: string }[]}
 */
export function checkDocstrings(path, source) {
  const language = /\.[ch]$/.test(path) ? 'c' : 'script';
  return parseDocstrings(source, language).flatMap(({ line, text, declaration }) => {
    const message = describeProblem(text, FUNCTION[language].test(declaration));
    return message === undefined ? [] : [{ line, message }];
  });
}

/**
 * Extracts the docstrings of a source file.
 *
 * @param {string} source
 * @param {'c' | 'script'} language
 * @returns {Docstring[]}
 */
function parseDocstrings(source, language) {
  return [...source.matchAll(DOCSTRING[language])].map((match) => ({
    line: source.slice(0, match.index).split('\n').length,
    text: (match[1] ?? '')
      .replaceAll(/\s*\n\s*\*?/g, ' ')
      .replaceAll(/ +/g, ' ')
      .trim(),
    declaration: match[2] ?? '',
  }));
}

/**
 * Says how to fix the start of a docstring, or returns undefined if it looks right.
 *
 * @param {string} text
 * @param {boolean} isFunction
 */
function describeProblem(text, isFunction) {
  if (TYPES_ONLY.test(text)) return undefined;
  if (text.startsWith('@') || REMARK.test(text)) {
    return 'state the purpose first, and then the reason';
  }
  if (isFunction && (!VERB.test(text) || SUBJECT.test(text))) {
    return 'start with a verb that says what the function does, such as "Returns"';
  }
  return undefined;
}
