/**
 * Detects a channel that has died without any error, as after an unplugged cable, a power failure
 * or a hung remote shell. ssh detects such failures only if configured to, and only on its own side
 * of the connection. Other remote shells never do.
 *
 * While commands run, the agent sends a PING every HEARTBEAT_MS and the runner responds with PONG.
 * If either side receives nothing for HEARTBEATS_MISSED_MAX heartbeats, it treats the connection as
 * lost when the next heartbeat is due, 10 to 15 s after the last frame. Both sides count heartbeats
 * rather than time, so a node that was suspended for a minute has missed only one.
 *
 * An idle channel carries no heartbeats, so it may have died unnoticed. Sending START on a dead
 * channel is harmful, because the agent must then assume that the command may have run. So if a
 * channel has received nothing for PROBE_AFTER_MS, the agent probes it with a PING before the next
 * START. A busy channel needs no probe, because the frames of other commands prove that the channel
 * works.
 */

/** The interval between heartbeats. */
export const HEARTBEAT_MS = 5000;
/** How many consecutive heartbeats may be missed before the connection counts as lost. */
export const HEARTBEATS_MISSED_MAX = 2;
/** The longest time from the last frame to the timeout. Used in messages. */
export const HEARTBEAT_TIMEOUT_SECONDS = ((HEARTBEATS_MISSED_MAX + 1) * HEARTBEAT_MS) / 1000;
const PROBE_AFTER_MS = 2000;
/**
 * How long to wait for the response to the PING that precedes START. A loaded node may miss this
 * short deadline, but that is harmless: the command has not started yet and can run on another
 * node.
 */
const PONG_TIMEOUT_MS = 3000;

/** Monitors the liveness of one channel's peer. */
export interface HeartbeatMonitor {
  /** Records that a frame arrived from the peer. */
  recordActivity(): void;
  /** Stops monitoring, because the channel has closed. */
  stop(): void;
  /** Returns true if the peer sent a frame recently, or responds to a PING in time. */
  isResponsive(): Promise<boolean>;
}

interface HeartbeatHandlers {
  /** Returns whether any command is running. If not, no heartbeats are sent or expected. */
  isBusy(): boolean;
  sendPing(): void;
  /** Called once, when the peer has missed too many heartbeats. */
  onTimeout(): void;
}

/** Creates a heartbeat monitor and starts its timer. */
export function createHeartbeatMonitor(handlers: HeartbeatHandlers): HeartbeatMonitor {
  let missed = 0;
  let lastSeenMs = performance.now();
  let isStopped = false;
  /** Concurrent calls of `isResponsive` share one PING. */
  let probe: Promise<boolean> | undefined;
  let resolveProbe: ((hasResponded: boolean) => void) | undefined;

  const timer = setInterval(() => {
    if (!handlers.isBusy()) missed = 0;
    else if (missed === HEARTBEATS_MISSED_MAX) {
      clearInterval(timer);
      handlers.onTimeout();
    } else {
      missed += 1;
      handlers.sendPing();
    }
  }, HEARTBEAT_MS);

  function startProbe(): Promise<boolean> {
    handlers.sendPing();
    return new Promise((resolve) => {
      const deadline = setTimeout(() => resolveProbe?.(false), PONG_TIMEOUT_MS);
      resolveProbe = (hasResponded) => {
        clearTimeout(deadline);
        probe = undefined;
        resolveProbe = undefined;
        resolve(hasResponded);
      };
    });
  }

  return {
    recordActivity() {
      missed = 0;
      lastSeenMs = performance.now();
      resolveProbe?.(true);
    },
    stop() {
      isStopped = true;
      clearInterval(timer);
      resolveProbe?.(false);
    },
    async isResponsive() {
      if (isStopped) return false;
      if (performance.now() - lastSeenMs < PROBE_AFTER_MS) return true;
      probe ??= startProbe();
      return probe;
    },
  };
}
