/**
 * Measures how long a channel has been silent. An unplugged cable, a suspended laptop or a frozen
 * node causes no error, so the agent sends a HEARTBEAT every HEARTBEAT_MS, and the runner echoes it.
 *
 * Silence is counted in intervals rather than read from a clock, so the time for which the agent
 * itself was suspended does not count against the node.
 */
import { HEARTBEAT_MS } from '../../core/wire/frame.ts';

/** Monitors one channel's peer. */
export interface HeartbeatMonitor {
  /** Records that a frame has arrived from the peer. */
  recordFrame(isHeartbeat: boolean): void;
  /** Returns true if a frame has arrived so recently that a START would hardly be lost. */
  hasRecentFrame(): boolean;
  /** Returns the time since the last frame, including any for which the agent was suspended. */
  getElapsedMs(): number;
  /** Resolves with whether another frame arrives in time. */
  waitForFrame(timeoutMs: number): Promise<boolean>;
  /** Stops monitoring, because the channel has closed. */
  stop(): void;
}

interface HeartbeatHandlers {
  sendHeartbeat(): void;
  /** Called in every interval, with a lower bound on the time since the last frame. */
  onInterval(silenceMs: number): void;
}

const RECENT_MS = 2 * HEARTBEAT_MS;
/**
 * A heartbeat renews the lease only as of the previous echo (`frame.ts`), which may itself predate
 * an outage. So after a late echo, this many heartbeats follow without a pause.
 */
const CATCH_UP_COUNT = 2;

/** Creates a monitor, sends the first heartbeat and starts the timer. */
export function createHeartbeatMonitor(handlers: HeartbeatHandlers): HeartbeatMonitor {
  const waiters = new Set<(hasFrame: boolean) => void>();
  let silentIntervals = 0;
  // Only the wall clock advances while the computer is suspended.
  let lastFrameMs = Date.now();
  let isEchoPending = false;
  let catchUpCount = 0;
  let isStopped = false;

  function sendHeartbeat(): void {
    isEchoPending = true;
    handlers.sendHeartbeat();
  }

  const timer = setInterval(() => {
    if (isEchoPending) catchUpCount = CATCH_UP_COUNT;
    else sendHeartbeat();
    silentIntervals += 1;
    handlers.onInterval((silentIntervals - 1) * HEARTBEAT_MS);
  }, HEARTBEAT_MS);
  sendHeartbeat();

  return {
    recordFrame(isHeartbeat) {
      silentIntervals = 0;
      if (Date.now() - lastFrameMs >= RECENT_MS) catchUpCount = CATCH_UP_COUNT;
      lastFrameMs = Date.now();
      for (const resolve of waiters) resolve(true);
      if (!isHeartbeat) return;
      isEchoPending = false;
      if (catchUpCount === 0) return;
      catchUpCount -= 1;
      sendHeartbeat();
    },
    hasRecentFrame: () => !isStopped && Math.abs(Date.now() - lastFrameMs) < RECENT_MS,
    getElapsedMs: () => Date.now() - lastFrameMs,
    waitForFrame(timeoutMs) {
      if (isStopped) return Promise.resolve(false);
      return new Promise((resolve) => {
        // If the agent itself was delayed, the frame may be waiting, so poll for input once more.
        const deadline = setTimeout(() => setImmediate(finish, false), timeoutMs);
        function finish(hasFrame: boolean): void {
          clearTimeout(deadline);
          waiters.delete(finish);
          resolve(hasFrame);
        }
        waiters.add(finish);
      });
    },
    stop() {
      isStopped = true;
      clearInterval(timer);
      for (const resolve of waiters) resolve(false);
    },
  };
}
