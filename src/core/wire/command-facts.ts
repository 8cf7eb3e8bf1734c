/**
 * The facts that the client reports about a command's words, files and descriptors. Each kind is
 * the value of a field of REQUEST. The client collects them so that a dead mount blocks only the
 * command that names it, and never the agent.
 */
import type { FieldTable, FieldValues } from './field-list.ts';

/** A path that is a named pipe, or that leads through /run or /dev/shm. */
export const pathFields = {
  /** A value of `pathSources`. */
  source: { tag: 1, type: 'number', default: 0 },
  /** The path as the command spells it. */
  text: { tag: 2, type: 'text', default: '' },
  /** The absolute path, resolved up to where it enters /run or /dev/shm. Empty if it does not. */
  entry: { tag: 3, type: 'text', default: '' },
  /** The path with its symbolic links resolved, except those in /proc. It need not exist. */
  target: { tag: 4, type: 'text', default: '' },
  isPipe: { tag: 5, type: 'flag' },
  isSocket: { tag: 6, type: 'flag' },
  /** Whether the path is a directory that holds a socket of PostgreSQL. */
  hasDatabaseSocket: { tag: 7, type: 'flag' },
} as const satisfies FieldTable;

/**
 * Where the client has found a path. The words of a recipe, and the value of `--jobserver-auth`
 * inside an argument, are only checked for named pipes.
 */
export const pathSources = { argument: 0, program: 1, word: 2, jobserver: 3 } as const;

/** An inherited descriptor above 2. */
export const descriptorFields = {
  number: { tag: 1, type: 'number', default: 0 },
  /** The target of the descriptor's link in /proc/self/fd. */
  target: { tag: 2, type: 'text', default: '' },
  /** Whether a remote command gets only a placeholder, on which every operation fails. */
  isPlaceholder: { tag: 3, type: 'flag' },
  /**
   * Whether the descriptor is withheld from a remote command, which is detached or has too many.
   */
  isOmitted: { tag: 4, type: 'flag' },
  isTwoWayPipe: { tag: 5, type: 'flag' },
  /** Whether it is a regular file that is open for writing, and not for appending. */
  isWritableFile: { tag: 6, type: 'flag' },
  /** Whether it was opened with O_PATH. */
  isPathOnly: { tag: 7, type: 'flag' },
  holdsLock: { tag: 8, type: 'flag' },
} as const satisfies FieldTable;

/** The role of a word in its simple command, as `native/recipe/command-words.h` sees it. */
export const wordRoles = {
  /** A keyword or an assignment before the program. */
  prefix: 1,
  program: 2,
  argument: 3,
  /** A word that follows `>`. */
  redirected: 4,
  /** A program that changes the user or the root directory, such as sudo. */
  isolator: 5,
} as const;

/** The decoded `pathFields`. */
export type PathFacts = FieldValues<typeof pathFields>;
/** The decoded `descriptorFields`. */
export type DescriptorFacts = FieldValues<typeof descriptorFields>;

/** A word of a recipe command. */
export interface Word {
  readonly text: string;
  /** A value of `wordRoles`. */
  readonly role: number;
}

/** Decodes words, each of which is its role (1 byte), its text and a space. */
export function decodeWords(encoded: string): Word[] {
  const words = encoded.split(' ').slice(0, -1);
  return words.map((word) => ({ text: word.slice(1), role: word.charCodeAt(0) }));
}
