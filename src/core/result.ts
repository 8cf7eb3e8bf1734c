/** Error handling for functions that parse untrusted input and must not throw. */

/** A value, or a one-line reason for the failure. */
export type Result<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly reason: string };

/**
 * Returns the result of `action`, or undefined if it throws.
 *
 * @param onError Rethrows the errors that must not be ignored. Pass it wherever undefined would
 *   grant access, send a signal, delete a file or report success.
 */
export function orUndefined<T>(action: () => T, onError?: (error: unknown) => void): T | undefined {
  try {
    return action();
  } catch (error) {
    onError?.(error);
    return undefined;
  }
}
