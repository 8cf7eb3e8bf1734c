/**
 * Applies --timeout to the wait for an unreachable node. The runner enforces the limit itself, but
 * cannot report that during an outage, and `dsh --timeout 10` must not block for a whole lease.
 */
import { decodeCommandFields } from '../../core/wire/command.ts';

/** The timeout of one attempt, which counts from the moment that START is sent. */
export interface OutageTimeout {
  /** Records that the command has started, which is when the runner's own timer starts. */
  onStarted(): void;
  onConnectionChange(isConnected: boolean): void;
  /** Disables the timeout, because the command has exited or the attempt has ended. */
  stop(): void;
}

/** The extra time after the limit, which covers a login that fetches the real outcome. */
const GRACE_MS = 4000;
/** The longest delay of `setTimeout`. Every lease is shorter. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/**
 * Calls `onExpiry` if an outage lasts beyond the command's time limit. Does nothing if it has none.
 *
 * @param command The payload of START. It is decoded only if an outage begins.
 */
export function createOutageTimeout(command: Uint8Array, onExpiry: () => void): OutageTimeout {
  let startMs = performance.now();
  let timer: NodeJS.Timeout | undefined;
  let isStopped = false;
  return {
    onStarted() {
      startMs = performance.now();
    },
    onConnectionChange(isConnected) {
      clearTimeout(timer);
      if (isConnected || isStopped) return;
      const fields = decodeCommandFields(command);
      const timeoutMs = fields.ok ? fields.value.timeoutMs : undefined;
      if (!timeoutMs) return;
      const remainingMs = Math.max(startMs + timeoutMs - performance.now(), 0);
      timer = setTimeout(onExpiry, Math.min(remainingMs + GRACE_MS, TIMER_MS_MAX));
    },
    stop() {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}
