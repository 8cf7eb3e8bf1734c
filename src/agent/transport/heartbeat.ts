/**
 * Measures how long a channel has been silent. An unplugged cable, a suspended laptop or a frozen
 * node causes no error, so the agent sends a HEARTBEAT every HEARTBEAT_MS, and the runner echoes it.
 *
 * Silence is counted in intervals rather than read from a clock, so the time for which the agent
 * itself was suspended does not count against the node.
 */
import { type Frame, HEARTBEAT_MS } from '../../core/wire/frame.ts';
import { succeedsWithin } from '../timeout.ts';
import { TIME_SCALE } from './time-scale.ts';

/** Monitors one channel's peer. */
export interface HeartbeatMonitor {
  /** Records that a frame has arrived from the peer. */
  recordFrame(type: Frame['type']): void;
  /** Returns true if a frame has arrived so recently that a START would hardly be lost. */
  hasRecentFrame(): boolean;
  /** Returns the time since the last frame, including any for which the agent was suspended. */
  getElapsedMs(): number;
  /** Resolves with whether another frame arrives in time. By default, any type counts. */
  waitForFrame(timeoutMs: number, type?: Frame['type']): Promise<boolean>;
  /** Changes to one heartbeat per DORMANT_HEARTBEAT_MS, which is too rare to maintain a command's lease. */
  slowDown(): void;
  /**
   * Returns to the normal rate, and resolves once the runner would accept a command with a short lease.
   * The result of an earlier call then never resolves.
   */
  renew(): Promise<void>;
  /** Stops monitoring, because the channel has closed. */
  stop(): void;
}

interface HeartbeatHandlers {
  sendHeartbeat(): void;
  /** Called in every interval, with a lower bound on the time since the last frame. */
  onInterval(silenceMs: number): void;
}

/** Frequent enough to keep the connection in the tables of routers and firewalls. */
export const DORMANT_HEARTBEAT_MS = 60_000 * TIME_SCALE;
/** An outage begins after this much silence, or when ssh exits. */
export const OUTAGE_SILENCE_MS = 4000;
const RECENT_MS = 2 * HEARTBEAT_MS;
/**
 * A heartbeat renews the lease only as of the previous echo (`frame.ts`), which may itself predate
 * an outage. So after a late echo, this many heartbeats follow without a pause.
 */
const CATCH_UP_COUNT = 2;

/** Creates a monitor, sends the first heartbeat and starts the timer. */
export function createHeartbeatMonitor(handlers: HeartbeatHandlers): HeartbeatMonitor {
  const waiters = new Map<(hasFrame: boolean) => void, Frame['type'] | undefined>();
  let silentIntervals = 0;
  // Only the wall clock advances while the computer is suspended.
  let lastFrameMs = Date.now();
  let isStopped = false;
  let isDormant = false;
  const exchange = createExchange(handlers.sendHeartbeat);
  let timer = setInterval(onInterval, HEARTBEAT_MS);
  exchange.beat();

  function onInterval(): void {
    exchange.beat();
    silentIntervals += 1;
    handlers.onInterval((silentIntervals - 1) * HEARTBEAT_MS);
  }

  function setDormant(value: boolean): void {
    if (isDormant === value || isStopped) return;
    isDormant = value;
    clearInterval(timer);
    timer = setInterval(onInterval, isDormant ? DORMANT_HEARTBEAT_MS : HEARTBEAT_MS);
  }

  return {
    recordFrame(type) {
      silentIntervals = 0;
      if (!isDormant && Date.now() - lastFrameMs >= RECENT_MS) exchange.catchUp();
      lastFrameMs = Date.now();
      for (const [resolve, awaitedType = type] of waiters) if (awaitedType === type) resolve(true);
      if (type === 'heartbeat') exchange.recordEcho();
    },
    hasRecentFrame: () =>
      !isStopped &&
      !isDormant &&
      !exchange.isRenewing() &&
      Math.abs(Date.now() - lastFrameMs) < RECENT_MS,
    slowDown: () => setDormant(true),
    renew() {
      setDormant(false);
      return exchange.renew();
    },
    getElapsedMs: () => Date.now() - lastFrameMs,
    waitForFrame(timeoutMs, type) {
      if (isStopped) return Promise.resolve(false);
      let waiter: (hasFrame: boolean) => void;
      const arrival = new Promise<boolean>((resolve) => waiters.set((waiter = resolve), type));
      return succeedsWithin(arrival, timeoutMs).finally(() => waiters.delete(waiter));
    },
    stop() {
      isStopped = true;
      clearInterval(timer);
      for (const resolve of waiters.keys()) resolve(false);
      exchange.cancelRenewal();
    },
  };
}

/** Alternates heartbeats with their echoes, so that at most one is on its way. */
function createExchange(sendHeartbeat: () => void) {
  let isEchoPending = false;
  let catchUpCount = 0;
  /** The number of echoes that `renew` still waits for. */
  let missingEchoCount = 0;
  let onRenewed: (() => void) | undefined;
  const catchUp = (): void => void (catchUpCount = CATCH_UP_COUNT);

  function beat(): void {
    if (isEchoPending) return catchUp();
    isEchoPending = true;
    sendHeartbeat();
  }

  return {
    beat,
    catchUp,
    recordEcho(): void {
      isEchoPending = false;
      if (catchUpCount > 0) beat();
      catchUpCount = Math.max(catchUpCount - 1, 0);
      missingEchoCount = Math.max(missingEchoCount - 1, 0);
      if (missingEchoCount === 0) onRenewed?.();
    },
    renew(): Promise<void> {
      // The runner may have sent a pending echo long ago, so only the next one counts.
      missingEchoCount = isEchoPending ? 2 : 1;
      catchUp();
      beat();
      return new Promise((resolve) => void (onRenewed = resolve));
    },
    isRenewing: () => missingEchoCount > 0,
    cancelRenewal: () => onRenewed?.(),
  };
}
