/** Adds up a command's traffic, and tells its user when a slow link makes it wait. */
import {
  addTraffic,
  describeDelay,
  isDelayed,
  NO_TRAFFIC,
  shouldMeasureLink,
  type Traffic,
} from '../../core/command/traffic.ts';
import type { Notifier } from '../notifier.ts';
import type { Channel } from '../transport/channel.ts';

/** The traffic of all attempts to run one command. */
export class TrafficMeter {
  readonly #notifier: Notifier;
  #total = NO_TRAFFIC;
  /** The smallest measurement, because a transfer or a busy CPU can only inflate one. */
  #rttMs = Infinity;
  #isExplained = false;

  constructor(notifier: Notifier) {
    this.#notifier = notifier;
  }

  get total(): Traffic {
    return this.#total;
  }

  add(traffic: Partial<Traffic>): void {
    this.#total = addTraffic(this.#total, traffic);
  }

  /** Explains the waits so far, the first time that a slow link has made them long enough. */
  async explainDelay(node: string, channel: Channel): Promise<void> {
    if (this.#isExplained || !shouldMeasureLink(this.#total, this.#rttMs)) return;
    // The channel's own estimate may be from another network, if the local node is a laptop.
    const sampleMs = await channel.measureRttMs();
    this.#rttMs = Math.min(this.#rttMs, sampleMs);
    if (this.#isExplained || !isDelayed(this.#total, this.#rttMs)) return;
    this.#isExplained = true;
    this.#notifier.notifyOncePerBuild(describeDelay(node, this.#rttMs, this.#total), 'slow link');
  }
}
