/** Limits the wait for another process, without blaming it for the agent's own delays. */

/**
 * Returns whether `promise` succeeds in time: false if it resolves with false, or takes too long.
 * Rejects if `promise` rejects in time.
 */
export function succeedsWithin(promise: Promise<unknown>, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    // If the agent itself was delayed, the response may be waiting, so poll for input once more.
    const timer = setTimeout(() => setImmediate(resolve, false), Math.max(timeoutMs, 0));
    promise.finally(() => clearTimeout(timer)).then((result) => resolve(result !== false), reject);
  });
}
