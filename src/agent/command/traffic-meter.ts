/** Adds up a command's traffic, and tells its user when a slow link makes it wait. */
import {
  addTraffic,
  describeComparison,
  describeDelay,
  isDelayed,
  NO_TRAFFIC,
  shouldMeasureLink,
  type Traffic,
} from '../../core/command/traffic.ts';
import { FAST_RTT_MS } from '../../core/fast-link.ts';
import type { Notifier } from '../notifier.ts';
import type { Channel } from '../transport/channel.ts';

/** How many samples `explainComparison` takes before its notice: as many as `explainDelay` does. */
const COMPARISON_SAMPLE_COUNT = 5;

/** The meters that the commands of a whole session use, keyed by its ID. */
const sessionMeters = new Map<number, TrafficMeter>();

/** Returns a command's meter. That is a new one, unless the command copies files for another. */
export function getTrafficMeter(session: number, notifier: Notifier): TrafficMeter {
  return sessionMeters.get(session) ?? new TrafficMeter(notifier);
}

/** The traffic of all attempts to run one command. */
export class TrafficMeter {
  readonly #notifier: Notifier;
  #files = NO_TRAFFIC;
  #streams = NO_TRAFFIC;
  /**
   * The link's round-trip time. It is the smallest measurement, because a transfer or a busy CPU
   * can only inflate one.
   */
  #rttMs = Infinity;
  #isExplained = false;

  constructor(notifier: Notifier) {
    this.#notifier = notifier;
  }

  get total(): Traffic {
    return addTraffic(this.#files, this.#streams);
  }

  addFileTraffic(traffic: Traffic): void {
    this.#files = addTraffic(this.#files, traffic);
  }

  addStreamBytes(bytes: Partial<Pick<Traffic, 'sentBytes' | 'receivedBytes'>>): void {
    this.#streams = addTraffic(this.#streams, bytes);
  }

  /** Counts the commands that start in a session too, until the returned function is called. */
  includeSession(session: number): () => void {
    sessionMeters.set(session, this);
    return () => sessionMeters.delete(session);
  }

  /** Explains the waits so far, the first time that a slow link has made them long enough. */
  async explainDelay(node: string, channel: Channel): Promise<void> {
    if (this.#isExplained || !shouldMeasureLink(this.#files, this.#rttMs)) return;
    await this.#measureLink(channel);
    if (isDelayed(this.#files, this.#rttMs)) {
      this.#explain(describeDelay(node, this.#rttMs, this.#files));
    }
  }

  /** Explains that `--sync` is still comparing files, if the link is slow and `isPending` remains true. */
  async explainComparison(node: string, channel: Channel, isPending: () => boolean): Promise<void> {
    for (let count = 0; count < COMPARISON_SAMPLE_COUNT; count += 1) {
      await this.#measureLink(channel);
      if (this.#rttMs <= FAST_RTT_MS) return;
    }
    if (isPending()) this.#explain(describeComparison(node, this.#rttMs));
  }

  /** Takes a sample. The channel's own estimate may be from another network, if this is a laptop. */
  async #measureLink(channel: Channel): Promise<void> {
    const sampleMs = await channel.measureRttMs();
    this.#rttMs = Math.min(this.#rttMs, sampleMs);
  }

  #explain(message: string): void {
    if (!this.#isExplained) this.#notifier.notifyOncePerBuild(message, 'slow link');
    this.#isExplained = true;
  }
}
