/** Rewrites the caller's paths in a command to those of their copies. */
import { basename, dirname, join } from 'node:path';
import { fromBytes, toByteString } from '../../os/processes/process-attributes.ts';
import { listNames } from '../../os/read-files.ts';

/** The mappings from the caller's directories to their copies. */
export type Moves = readonly (readonly [from: string, to: string])[];

/** The URL schemes whose paths are those of local files. */
const LOCAL_SCHEME = String.raw`(?:\w+\+)?(?:file|sqlite|duckdb|unix)(?:\+\w+)?:`;
/** The start of a URL on another machine, whose host and path are no local paths. */
const REMOTE_URL = String.raw`:/|://[\w.:@[\]-]*[\w\]](?:/[\w./-]*)?`;
/** The start of a URL without a host, such as `hdfs://`, unless its scheme is local. */
const FOREIGN_URL = String.raw`(?<![\w+.-])(?!${LOCAL_SCHEME})[\w+.-]+:///?`;
/** The start of a word, unless that is a list of directories, in which a colon only separates. */
const WORD_START = String.raw`(?:^|[\s'"=(])(?<!(?:PATH|LIBS?|DIRS|INPUTS)=['"]?)`;
/** The `[USER@]HOST:` of scp and rsync. */
const REMOTE_HOST = String.raw`${WORD_START}(?!${LOCAL_SCHEME})(?:[\w.-]+@)?(?:\w[\w.-]*|\[[\da-f:]+\]):['"]?`;
/**
 * The pattern for the start of a path. A path may follow an option such as -I, but not the rest of
 * a longer path, nor the name of another machine.
 */
const PATH_START = String.raw`(?:(?<![\w.]|${REMOTE_URL}|${FOREIGN_URL}|${REMOTE_HOST})|(?<=(?<![\w/.-])-[A-Za-z]+|file://localhost))`;
const PATH_END = String.raw`(?![\w.+~@\x80-\xff-])`;
/** Matches each character that a shell may treat specially. */
const SPECIAL_CHARACTER = /[\s'"\\$`&|;<>()*?[\]{}!#]/g;

/**
 * Returns the moves of a local directory.
 *
 * @param paths The ways in which the user spells its path.
 */
export function createMoves(paths: readonly string[], copy: string): Moves {
  return [...new Set(paths)].flatMap((path): Moves => {
    // Only the names that exist can tell `app copy` from `app` and another word.
    const neighbors = listNames(dirname(path))
      .filter((name) => name !== basename(path) && name.startsWith(basename(path)))
      .map((name) => join(dirname(path), name))
      .filter((neighbor) => !paths.includes(neighbor));
    const moves = [[path, copy], ...neighbors.map((each) => [each, each] as const)] as const;
    // A plain path has no other spelling, so its own move must come last.
    return [...moves.map(([from, to]) => [escapeWord(from), escapeWord(to)] as const), ...moves];
  });
}

function escapeWord(path: string): string {
  return path.replaceAll(SPECIAL_CHARACTER, '\\$&');
}

/** Throws if a path that is one word in a script would become several. */
export function checkWords(argv: readonly string[], moves: Moves): void {
  const scripts = argv.filter((each) => /\s/.test(each));
  for (const [from, to] of moves) {
    if (escapeWord(from) !== from || escapeWord(to) === to) continue;
    if (scripts.every((script) => relocatePath(script, [[from, to]]) === script)) continue;
    throw new Error(`the copy of ${from} is ${to}, which a shell would split; use a relative path`);
  }
}

/** Replaces each whole path, in a string that has one character per byte. The longest match wins. */
export function relocate(bytes: string, moves: Moves): string {
  const copies = new Map(moves.map(([from, to]) => [toByteString(from), toByteString(to)]));
  const paths = toAlternatives([...copies.keys()]);
  // The lookahead keeps the expensive lookbehind away from most of a large file.
  const pattern = new RegExp(`(?=${paths})${PATH_START}${paths}${PATH_END}`, 'g');
  return bytes.replaceAll(pattern, (path) => copies.get(path)!);
}

/** Returns a regular expression that matches any of `paths` literally, and tries the longest first. */
export function toAlternatives(paths: readonly string[]): string {
  const longestFirst = paths.toSorted((a, b) => b.length - a.length);
  return `(?:${longestFirst.map((path) => RegExp.escape(path)).join('|')})`;
}

/** Replaces each whole path like `relocate`, but in ordinary text. */
export function relocatePath(path: string, moves: Moves): string {
  return fromBytes(relocate(toByteString(path), moves));
}
