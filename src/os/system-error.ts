/** Describes and classifies the errors of system calls. */
import { getSystemErrorMap } from 'node:util';

/**
 * Returns one line about an error. For a system error, it names the operation and the path, as in
 * `cannot open /etc/dsh/key: permission denied`.
 */
export function describeError(error: unknown): string {
  const { syscall, path } = (error ?? {}) as NodeJS.ErrnoException;
  if (syscall === undefined) return describeReason(error);
  const operation = path === undefined ? syscall : `${syscall} ${path}`;
  return `cannot ${operation}: ${describeReason(error)}`;
}

/**
 * Returns only the reason for a system error, such as `permission denied`. Use it in messages that
 * name the operation and the path themselves.
 */
export function describeReason(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { errno = 0 } = error as NodeJS.ErrnoException;
  // `rmSync` reports a positive number, unlike the other functions of Node.js.
  return getSystemErrorMap().get(-Math.abs(errno))?.[1] ?? error.message;
}

/** Returns the stacks of an error and of its causes, for a log. */
export function formatStack(error: unknown): string {
  // Unlike `util.inspect`, this omits properties, which may hold a command's arguments.
  return listCauses(error)
    .map((each) => (each as Error | null)?.stack ?? String(each))
    .join('\nCaused by: ');
}

/** The classes of the errors that JavaScript itself throws. dsh's own failures have other classes. */
const BUG_CLASSES = [TypeError, RangeError, ReferenceError, SyntaxError];

/**
 * Returns the first among an error and its causes that indicates a bug, or undefined for an expected
 * failure such as bad input or a full disk.
 */
export function findBug(error: unknown): unknown {
  return listCauses(error).find((each) => BUG_CLASSES.some((type) => each instanceof type));
}

/** Returns an error, followed by its chain of causes. */
function listCauses(error: unknown): unknown[] {
  // The loop also visits what it adds, and the set ends a cycle.
  const chain = new Set([error]);
  for (const each of chain) {
    if (each instanceof Error && each.cause !== undefined) chain.add(each.cause);
  }
  return [...chain];
}

const MISSING_CODES = ['ENOENT', 'ENOTDIR', 'ESRCH'];
/**
 * The codes for a file that is missing or inaccessible. ENAMETOOLONG is among them because the
 * kernel reports no path for an open file that is nested too deeply.
 */
const INACCESSIBLE_CODES = [...MISSING_CODES, 'EACCES', 'EPERM', 'ENAMETOOLONG'];

/** Returns whether an error has one of these codes, such as `ENOENT`. */
export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return codes.includes((error as NodeJS.ErrnoException).code ?? '');
}

/** Rethrows an error unless it says that a file does not exist. */
export function ignoreMissing(error: unknown): undefined {
  if (!hasCode(error, ...MISSING_CODES)) throw error;
}

/**
 * Rethrows an error unless it says that a file does not exist, or that access is denied. In
 * /proc/PID, that means that the process has exited, or is another user's.
 */
export function ignoreInaccessible(error: unknown): undefined {
  if (!hasCode(error, ...INACCESSIBLE_CODES)) throw error;
}
