/** The scheduling cycle: plans the queue, acts on the plan, commits, and publishes the result. */
import { planSchedule } from '../core/detached/schedule.ts';
import { updateDispatches } from './dispatch.ts';
import { logIfServiceBug, runAndLogFailure } from './error-log.ts';
import { publishJobs } from './publish.ts';
import { sandbox } from './sandbox.ts';
import type { Service } from './service-state.ts';
import { sendDueSignals } from './supervision.ts';

/**
 * The delay between cycles as a multiple of the planning time. A long queue takes longer to plan,
 * and some time must be left for requests.
 */
const CYCLE_DELAY_FACTOR = 4;
const PUBLISH_DELAY_FACTOR = 100;
const CYCLE_DELAY_MS_MAX = 1000;
const PUBLISH_DELAY_MS_MIN = 250;

/** Runs cycles on request. One cycle serves all requests since the previous one. */
export class CycleRunner {
  readonly #service: Service;
  readonly #onCycle: (hasWork: boolean) => void;
  #isDue = false;
  #planningMs = 0;
  #publishTimer: NodeJS.Timeout | undefined;

  /**
   * Creates a runner that has no cycle due.
   *
   * @param onCycle Learns whether a cycle has found unfinished jobs or failed to commit.
   */
  constructor(service: Service, onCycle: (hasWork: boolean) => void) {
    this.#service = service;
    this.#onCycle = onCycle;
  }

  /** Whether a requested cycle has yet to start. */
  get isDue(): boolean {
    return this.#isDue;
  }

  /** Requests a cycle, which runs in a later turn of the event loop. */
  request(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    if (this.#planningMs < 1) {
      setImmediate(() => this.#run());
    } else {
      const delayMs = Math.min(CYCLE_DELAY_MS_MAX, CYCLE_DELAY_FACTOR * this.#planningMs);
      setTimeout(() => this.#run(), delayMs);
    }
  }

  #run(): void {
    const service = this.#service;
    this.#isDue = false;

    const startMs = performance.now();
    const jobs = service.store.listUnfinished();
    service.schedule = planSchedule(jobs, service.store.find, Date.now(), sandbox);
    this.#planningMs = performance.now() - startMs;

    runAndLogFailure(() => updateDispatches(service));
    commit(service);
    // A signal follows the commit, so that a crash cannot turn a canceled job into a failed one.
    runAndLogFailure(() => sendDueSignals(service, jobs));
    for (const waiter of service.waiters) runAndLogFailure(waiter);

    this.#onCycle(jobs.length > 0 || Boolean(service.commitError));
    this.#publishLater();
  }

  #publishLater(): void {
    if (this.#publishTimer) return;
    const delayMs = PUBLISH_DELAY_MS_MIN + PUBLISH_DELAY_FACTOR * this.#planningMs;
    this.#publishTimer = setTimeout(() => {
      void publishJobs(this.#service).finally(() => {
        this.#publishTimer = undefined;
      });
    }, delayMs);
  }
}

function commit(service: Service): void {
  try {
    service.store.commit();
    service.commitError = undefined;
  } catch (error) {
    logIfServiceBug(error);
    service.commitError = (error as Error).message;
  }
}
