/** The scheduling cycle: plans the queue, acts on the plan, commits, and publishes the result. */
import { updateDispatches } from './dispatch.ts';
import { logIfServiceBug, runAndLogFailure } from './error-log.ts';
import { publishJobs } from './publish.ts';
import type { Service } from './service-state.ts';
import { sendDueSignals } from './supervision.ts';

/** The delay between publications as a multiple of their CPU time, which grows with the queue. */
const PUBLISH_DELAY_FACTOR = 20;
const PUBLISH_DELAY_MS_MIN = 250;

/** Runs cycles on request. One cycle serves all requests since the previous one. */
export class CycleRunner {
  readonly #service: Service;
  readonly #onCycle: (hasWork: boolean) => void;
  #isDue = false;
  #publishingMs = 0;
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
    setImmediate(() => this.#run());
  }

  #run(): void {
    const service = this.#service;
    this.#isDue = false;

    runAndLogFailure(() => updateDispatches(service));
    commit(service);
    // A signal follows the commit, so that a crash cannot turn a canceled job into a failed one.
    runAndLogFailure(() => sendDueSignals(service));
    for (const waiter of service.waiters) runAndLogFailure(waiter);

    this.#onCycle(!service.store.schedule.isEmpty || Boolean(service.commitError));
    this.#publishLater();
  }

  #publishLater(): void {
    if (this.#publishTimer) return;
    const delayMs = PUBLISH_DELAY_MS_MIN + PUBLISH_DELAY_FACTOR * this.#publishingMs;
    this.#publishTimer = setTimeout(() => {
      const startMs = performance.now();
      void publishJobs(this.#service).finally(() => {
        this.#publishTimer = undefined;
      });
      this.#publishingMs = performance.now() - startMs;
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
