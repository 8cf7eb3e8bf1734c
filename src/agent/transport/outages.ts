/** Follows the outages of one transport: reconnects, informs the leases' holders, and expires their leases. */
import { log } from '../log.ts';
import { OUTAGE_SILENCE_MS } from './heartbeat.ts';
import type { Leases } from './leases.ts';
import type { LoginExit } from './login.ts';
import type { Transport } from './transport.ts';

type TrackedTransport = Pick<
  Transport,
  'destination' | 'hasLogin' | 'reconnect' | 'resetBackoff' | 'stop'
>;

/** The outage state of one transport, which starts out connected. */
export class OutageTracker {
  readonly #transport: TrackedTransport;
  readonly #leases: Leases;
  #isConnected = true;
  /** The latest reason why a login has ended during this outage. */
  #lastError = '';

  constructor(transport: TrackedTransport, leases: Leases) {
    this.#transport = transport;
    this.#leases = leases;
  }

  isConnected(): boolean {
    return this.#isConnected;
  }

  /** Begins an outage if the runner has been silent for too long. */
  recordSilence(silenceMs: number): void {
    if (silenceMs >= OUTAGE_SILENCE_MS) this.#begin('no response');
  }

  /** Begins or continues an outage, and logs in again if there is a lease. */
  recordLoginExit({ kind, reason }: LoginExit): void {
    this.#begin(reason);
    if (kind !== 'failed' && reason !== this.#lastError) {
      for (const holder of this.#leases.getHolders()) {
        holder.onProblem?.(`cannot log in again: ${reason}`);
      }
    }
    this.#lastError = reason;
    if (!this.#leases.isEmpty()) this.#transport.reconnect();
  }

  /** Ends the outage, if there is one. */
  recordFrame(): void {
    // Frames that arrive after ssh has exited were sent before that.
    if (this.#isConnected || !this.#transport.hasLogin()) return;
    this.#isConnected = true;
    this.#lastError = '';
    log.info(`${this.#transport.destination}: reconnected`);
    this.#transport.resetBackoff();
    this.#informHolders();
  }

  /**
   * Ends the expired leases during an outage. Reconnects if any remain, or else stops the
   * transport.
   */
  enforceLeases(silenceMs: number): void {
    if (this.#isConnected) return;
    this.#leases.expire(silenceMs, this.#lastError);
    if (this.#leases.isEmpty()) this.#transport.stop('the connection was lost');
    else this.#transport.reconnect();
  }

  #begin(reason: string): void {
    if (!this.#isConnected) return;
    this.#isConnected = false;
    log.warn(`${this.#transport.destination}: connection lost: ${reason}`);
    this.#informHolders();
  }

  #informHolders(): void {
    for (const holder of this.#leases.getHolders()) holder.onConnectionChange?.(this.#isConnected);
  }
}
