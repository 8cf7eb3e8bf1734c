/** Describes and classifies the errors of system calls. */
import { getSystemErrorMap } from 'node:util';

/**
 * Returns one line about an error. For a system error, it names the operation and the path, as in
 * `cannot open /etc/dsh/key: permission denied`.
 */
export function describeError(error: unknown): string {
  const { syscall, path } = (error ?? {}) as NodeJS.ErrnoException;
  if (syscall === undefined) return describeReason(error);
  return `cannot ${syscall}${path === undefined ? '' : ` ${path}`}: ${describeReason(error)}`;
}

/**
 * Returns only the reason for a system error, such as `permission denied`. Use it in messages that
 * name the operation and the path themselves.
 */
export function describeReason(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { errno = 0 } = error as NodeJS.ErrnoException;
  return getSystemErrorMap().get(errno)?.[1] ?? error.message;
}
