/**
 * Measures how long a channel has been silent. An unplugged cable, a suspended laptop or a frozen
 * node causes no error, so the agent sends a HEARTBEAT every HEARTBEAT_MS, and the runner echoes it.
 *
 * Silence is counted in intervals rather than read from a clock, so the time for which the agent
 * itself was suspended does not count against the node.
 */
import { type FrameType, HEARTBEAT_MS } from '../../core/wire/frame.ts';
import { succeedsWithin } from '../timeout.ts';
import { TIME_SCALE } from './time-scale.ts';

/**
 * The heartbeat interval of a dormant connection, which is short enough to keep it in the tables of
 * routers and firewalls.
 */
export const DORMANT_HEARTBEAT_MS = 60_000 * TIME_SCALE;
/** The silence after which an outage begins, unless ssh exits first. */
export const OUTAGE_SILENCE_MS = 4000;
const RECENT_MS = 2 * HEARTBEAT_MS;
/**
 * How many heartbeats follow a late echo without a pause. A heartbeat renews the lease only as of
 * the previous echo (`frame.ts`), which may itself predate an outage.
 */
const CATCH_UP_COUNT = 2;

/** Monitors one channel's peer. */
export class HeartbeatMonitor {
  readonly #exchange: EchoExchange;
  readonly #onInterval: (silenceMs: number) => void;
  /** The pending calls of `waitForFrame`, and the type that each waits for. */
  readonly #waiters = new Map<(hasFrame: boolean) => void, FrameType | undefined>();
  #state: 'active' | 'dormant' | 'stopped' = 'active';
  #timer = setInterval(() => this.#tick(), HEARTBEAT_MS);
  #silentIntervals = 0;
  // Only the wall clock advances while the computer is suspended.
  #lastFrameMs = Date.now();

  /**
   * Sends the first heartbeat and starts the timer.
   *
   * @param onInterval Called in every interval, with a lower bound on the time since the last frame.
   */
  constructor(sendHeartbeat: () => void, onInterval: (silenceMs: number) => void) {
    this.#onInterval = onInterval;
    this.#exchange = new EchoExchange(sendHeartbeat);
    this.#exchange.beat();
  }

  /** Records that a frame has arrived from the peer. */
  recordFrame(type: FrameType): void {
    if (this.#state === 'active' && this.getElapsedMs() >= RECENT_MS) this.#exchange.catchUp();
    this.#silentIntervals = 0;
    this.#lastFrameMs = Date.now();

    for (const [resolve, awaitedType] of this.#waiters) {
      if (awaitedType === undefined || awaitedType === type) resolve(true);
    }
    if (type === 'heartbeat') this.#exchange.recordEcho();
  }

  /** Returns true if a frame has arrived so recently that a START would hardly be lost. */
  hasRecentFrame(): boolean {
    if (this.#state !== 'active' || this.#exchange.isRenewing()) return false;
    return Math.abs(this.getElapsedMs()) < RECENT_MS;
  }

  /** Returns the time since the last frame, including any for which the agent was suspended. */
  getElapsedMs(): number {
    return Date.now() - this.#lastFrameMs;
  }

  /** Resolves with whether another frame arrives in time. By default, any type counts. */
  waitForFrame(timeoutMs: number, type?: FrameType): Promise<boolean> {
    if (this.#state === 'stopped') return Promise.resolve(false);
    let waiter: (hasFrame: boolean) => void;
    const arrival = new Promise<boolean>((resolve) => {
      waiter = resolve;
      this.#waiters.set(waiter, type);
    });
    return succeedsWithin(arrival, timeoutMs).finally(() => this.#waiters.delete(waiter));
  }

  /** Changes to one heartbeat per DORMANT_HEARTBEAT_MS, which is too rare to maintain a command's lease. */
  slowDown(): void {
    if (this.#state !== 'active') return;
    this.#state = 'dormant';
    this.#restartTimer(DORMANT_HEARTBEAT_MS);
  }

  /**
   * Returns to the normal rate, and resolves once the runner would accept a command with a short lease.
   * The result of an earlier call then never resolves.
   */
  renew(): Promise<void> {
    if (this.#state === 'dormant') {
      this.#state = 'active';
      this.#restartTimer(HEARTBEAT_MS);
    }
    return this.#exchange.renew();
  }

  /** Stops monitoring, because the channel has closed. */
  stop(): void {
    this.#state = 'stopped';
    clearInterval(this.#timer);
    for (const resolve of this.#waiters.keys()) resolve(false);
    this.#exchange.cancelRenewal();
  }

  #restartTimer(intervalMs: number): void {
    clearInterval(this.#timer);
    this.#timer = setInterval(() => this.#tick(), intervalMs);
  }

  #tick(): void {
    this.#exchange.beat();
    this.#silentIntervals += 1;
    this.#onInterval((this.#silentIntervals - 1) * HEARTBEAT_MS);
  }
}

/** Alternates heartbeats with their echoes, so that at most one is on its way. */
class EchoExchange {
  readonly #sendHeartbeat: () => void;
  #isEchoPending = false;
  #catchUpCount = 0;
  /** The number of echoes that `renew` still waits for. */
  #missingEchoCount = 0;
  #onRenewed: (() => void) | undefined;

  constructor(sendHeartbeat: () => void) {
    this.#sendHeartbeat = sendHeartbeat;
  }

  beat(): void {
    if (this.#isEchoPending) {
      this.catchUp();
    } else {
      this.#isEchoPending = true;
      this.#sendHeartbeat();
    }
  }

  catchUp(): void {
    this.#catchUpCount = CATCH_UP_COUNT;
  }

  recordEcho(): void {
    this.#isEchoPending = false;
    if (this.#catchUpCount > 0) {
      this.beat();
      this.#catchUpCount -= 1;
    }

    if (this.#missingEchoCount > 0) this.#missingEchoCount -= 1;
    if (this.#missingEchoCount === 0) this.#onRenewed?.();
  }

  renew(): Promise<void> {
    // The runner may have sent a pending echo long ago, so only the next one counts.
    this.#missingEchoCount = this.#isEchoPending ? 2 : 1;
    this.catchUp();
    this.beat();
    return new Promise((resolve) => {
      this.#onRenewed = resolve;
    });
  }

  isRenewing(): boolean {
    return this.#missingEchoCount > 0;
  }

  cancelRenewal(): void {
    this.#onRenewed?.();
  }
}
