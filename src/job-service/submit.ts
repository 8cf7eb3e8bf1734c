/** Validates and stores a new job. A job that dsh rejects at once is deleted again. */
import type { Writable } from 'node:stream';
import { shortenText } from '../core/text/clean-text.ts';
import { ARRAY_SYNTAX, parseArray } from '../core/detached/array-indices.ts';
import { parseDependency } from '../core/detached/dependencies.ts';
import { findTasks, type Job, type Task } from '../core/detached/job.ts';
import { getClassKey } from '../core/detached/schedule.ts';
import { notStarted } from '../core/detached/transitions.ts';
import type { AttemptResult, JobServiceRequest } from '../core/wire/job-service.ts';
import { isCredential } from '../os/processes/process-attributes.ts';
import { findDiskProblem } from './dispatch.ts';
import { getVariable } from './launch.ts';
import { removeJobs } from './retention.ts';
import { sandbox } from './sandbox.ts';
import { type Service, waitForCycle } from './service-state.ts';
import { claimSharedIds } from './shared-ids.ts';
import { changeTasks } from './supervision.ts';

/** A job that has no ID yet. */
export type NewJob = Pick<JobServiceRequest<'submit'>, 'submission' | 'launch' | 'submitters'>;

const COMMAND_CHARACTERS_MAX = 1000;
/**
 * How long a submission waits for dshd. If it takes longer to respond, the job is accepted and
 * stays pending.
 */
const DAEMON_TIMEOUT_MS = 15_000;

/**
 * Returns the job's ID once the job is stored, and is running or pending.
 *
 * @throws A one-line error, with the `status` for dsh if that is not 125.
 */
export async function submitJob(
  service: Service,
  client: Writable,
  key: string,
  newJob: NewJob,
): Promise<number> {
  const { store } = service;
  const { id } = store.findByKey(key) ?? (await addJob(service, key, newJob));
  service.wake();
  if (isKnownToQueue(service, store.find(id)!)) return id;

  await waitForCycle(service, client, () => !isStarting(service, store.find(id)!));
  // The user has interrupted the submission, and does not expect a job to start.
  if (client.destroyed) {
    await changeTasks(service, client, key, { ids: [String(id)], change: 'cancel' });
  }

  const rejection = findRejection(service, store.find(id)!);
  if (!rejection) return id;
  removeJobs(store, [store.find(id)!]);
  service.wake();
  throw Object.assign(new Error(rejection.message), { status: rejection.status });
}

async function addJob(service: Service, key: string, newJob: NewJob): Promise<Job> {
  const { store } = service;
  const { submission, launch, submitters } = newJob;
  validateJob(service, newJob);

  const arraySize = parseArray(submission.array ?? '')?.indices.length ?? 0;
  // Output files and snapshots outlive the store, so their IDs must not be reused.
  const home = submission.batch || submission.hasSnapshot ? getVariable(launch, 'HOME') : '';
  let id = 0;
  // Another submission may take the claimed IDs meanwhile.
  while (id < store.getNextId()) {
    id = Math.max(store.getNextId(), submission.minimumId ?? 0);
    if (home) id = await claimSharedIds(home, id, 1 + arraySize);
  }

  if (!store.findByKey(key)) store.add(createJob(id, key, newJob), launch, submitters);
  const credentials = launch.environment.filter(isCredential);
  if (credentials.length > 0) service.credentials = credentials;
  return store.findByKey(key)!;
}

function createJob(id: number, key: string, { submission, launch }: NewJob): Job {
  const { indices, concurrencyLimit = 0 } = parseArray(submission.array ?? '') ?? {};
  const task = { state: 'pending', earlierAttempts: [], isHeld: submission.isHeld } as const;
  const tasks: Task[] = indices
    ? indices.map((index, offset) => ({ number: id + 1 + offset, index, ...task }))
    : [{ number: id, ...task }];
  return {
    ...submission,
    id,
    key,
    command: shortenText(submission.command, COMMAND_CHARACTERS_MAX),
    submittedMs: Date.now(),
    concurrencyLimit,
    daemonSocket: getVariable(launch, 'DSH_SOCKET'),
    visibility: getVariable(launch, 'DSH_SHOW'),
    sandbox,
    tasks,
  };
}

function validateJob(service: Service, { submission: { array, dependency } }: NewJob): void {
  if (array !== undefined && !parseArray(array)) {
    throw new Error(`--array ${array}: expected ${ARRAY_SYNTAX}`);
  }

  const conditions = parseDependency(dependency);
  if (!conditions) {
    throw new Error(
      `dependency ${dependency}: expected a job ID such as 17, or a condition such as afterany:17`,
    );
  }
  const missing = conditions.find(
    ({ jobId }) => jobId && findTasks(jobId, service.store.find).length === 0,
  );
  if (missing) throw new Error(`dependency ${dependency}: no such job ${missing.jobId}`);

  const problem = findDiskProblem(service);
  if (problem) throw new Error(`${problem}; free some space`);
}

/** Returns whether the job need not be tried, because it cannot start yet or dshd has queued its like. */
function isKnownToQueue({ dispatches }: Service, job: Job): boolean {
  if (job.isHeld || job.dependency) return true;
  return [...dispatches.values()].some(
    ({ state, classKey }) => state === 'queued' && classKey === getClassKey(job),
  );
}

function isStarting({ dispatches }: Service, { tasks, constraints }: Job): boolean {
  const { state, sinceMs = 0 } = dispatches.get(tasks[0]!.number) ?? {};
  if (!constraints.wait) return state === 'launched';
  return state === 'requested' && Date.now() < sinceMs + DAEMON_TIMEOUT_MS;
}

function findRejection({ dispatches }: Service, { tasks }: Job): AttemptResult | undefined {
  const hasStarted = tasks.some(
    ({ supervisor, node, earlierAttempts }) => supervisor || node || earlierAttempts.length > 0,
  );
  if (hasStarted) return undefined;

  const { number, retry, result = retry?.cause } = tasks[0]!;
  const dispatch = dispatches.get(number);
  if (dispatch?.state === 'refused') return notStarted(dispatch.reason);
  return result?.kind === 'not-started' ? result : undefined;
}
