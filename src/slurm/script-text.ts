/** Reads the text of a batch script as Slurm's sbatch does. */

/** A line that has options. */
export interface Directive {
  readonly line: string;
  /** Undefined if a quote is not closed. */
  readonly args: readonly string[] | undefined;
}

/** Matches a line that is neither blank nor a comment. */
const COMMAND_LINE = /^\s*[^#\s]/;
const DIRECTIVE = /^#(?:SBATCH|SLURM)\b(.*)/s;
/** Matches an escaped character or a quoted text. */
const QUOTED = /\\\S?|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'/gs;
/** Matches a comment, a word or a stray quote. */
const TOKEN = new RegExp(String.raw`#.*|(?:${QUOTED.source}|[^\s"'\\#])+|\S`, 'gs');

/** Returns the directives that precede a script's first command. */
export function listDirectives(script: string): Directive[] {
  const lines = script.split('\n');
  const end = lines.findIndex((line) => COMMAND_LINE.test(line));
  return lines.slice(0, end < 0 ? undefined : end).flatMap((line) => {
    const tokens =
      DIRECTIVE.exec(line)?.[1]!
        .match(TOKEN)
        ?.filter((each) => !each.startsWith('#')) ?? [];
    if (tokens.length === 0) return [];
    const isBalanced = !tokens.some((each) => each === '"' || each === "'");
    return { line, args: isBalanced ? tokens.map(unquote) : undefined };
  });
}

function unquote(word: string): string {
  return word.replace(QUOTED, (part) =>
    (part.startsWith('\\') ? part : part.slice(1, -1)).replaceAll(/\\(.?)/gs, '$1'),
  );
}

/** Returns `#PBS` or `#BSUB` if a script has such a line, which Slurm would translate. */
export function findForeignDirective(script: string): string | undefined {
  return /^#(?:PBS|BSUB)(?=\s)/m.exec(script)?.[0];
}

/**
 * Returns why a file is no batch script, if it is none.
 *
 * @param bytes Its contents, with one character for each byte.
 */
export function findTextProblem(bytes: string): string | undefined {
  if (bytes.startsWith('\xef\xbb\xbf')) {
    return 'the script has a byte order mark; run dos2unix on it';
  }
  if (!bytes.startsWith('#!')) {
    return 'expected a script that begins with #!; for a command, use --wrap';
  }
  if (/\r\n|^#[^\n]*\r/.test(bytes)) return 'the script has DOS line breaks; run dos2unix on it';
  return bytes.includes('\0') ? 'the script has a null byte; save it as UTF-8' : undefined;
}
