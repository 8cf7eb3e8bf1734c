/**
 * Queues the candidates at dshd, and starts a supervisor for each one that gets a node. The job's
 * agent then takes over the reservation, so no process exists while a job is pending.
 */
import { statfsSync } from 'node:fs';
import { formatTaskId, type JobTask } from '../core/detached/job.ts';
import { getClassKey } from '../core/detached/schedule.ts';
import { finishTask, notStarted } from '../core/detached/transitions.ts';
import { splitArguments } from '../core/text/shell-command.ts';
import { createClusterMaintenance } from '../clients/daemon/cluster-maintenance.ts';
import type { DaemonLink, PlaceReply } from '../clients/daemon/control-client.ts';
import { describeError } from '../os/system-error.ts';
import { logIfServiceBug } from './error-log.ts';
import { readClusterEnvironment } from './launch.ts';
import { stopOrphans } from './orphans.ts';
import { getDaemon, getPublicLabel } from './publish.ts';
import type { Dispatch, Service } from './service-state.ts';
import { assignSupervisor } from './supervisor-pool.ts';

/**
 * The free disk space that jobs need. With less, a job would lose its output, and the store could
 * not renew its reserve.
 */
const FREE_BYTES_MIN = 16 * 1024 * 1024;
/** How long a task gives the nodes to make an offer, however short its --wait. */
const OFFER_TIME_MS = 500;
const ORPHAN_INTERVAL_MS = 60_000;

const maintenance = createClusterMaintenance({});

/** Plans the queue, and acts on the plan. */
export function updateDispatches(service: Service): void {
  const { dispatches } = service;
  const planned = planCandidates(service);
  service.diskProblem = planned.length > 0 ? findDiskProblem(service) : undefined;

  const candidates = planned.filter(({ task }) => !service.diskProblem || task.supervisor);
  const wanted = new Set(candidates.map(({ task }) => task.number));
  for (const number of dispatches.keys()) {
    if (!wanted.has(number)) endDispatch(service, number);
  }
  for (const candidate of candidates) advance(service, candidate);
}

/** Returns the candidates, after ending the tasks that can never start, and those that wait for them. */
function planCandidates(service: Service): readonly JobTask[] {
  const { schedule } = service.store;
  for (;;) {
    const { candidates, unsatisfiable } = schedule.plan(Date.now());
    if (unsatisfiable.length === 0) return candidates;
    for (const each of unsatisfiable) {
      giveUp(service, each, schedule.explain(each, Date.now()).text, each.job.ifUnsatisfiable);
    }
  }
}

function giveUp(
  service: Service,
  { job, task }: JobTask,
  reason: string,
  state: typeof task.state,
): void {
  service.store.update(job, finishTask(task, state, notStarted(reason), Date.now()));
  service.wake();
}

/** Returns why no job may be added or started, if the disk is the reason. */
export function findDiskProblem({ commitError }: Service): string | undefined {
  if (commitError) return `cannot write to ${process.cwd()}: ${commitError}`;
  const { bsize, bavail, blocks } = statfsSync('.');
  const isFull = blocks > 0 && bavail * bsize < FREE_BYTES_MIN;
  return isFull ? `the disk of ${process.cwd()} is full` : undefined;
}

/** Removes a task's dispatch, if it has one. */
export function endDispatch({ dispatches }: Service, number: number): void {
  dispatches.get(number)?.release?.();
  dispatches.delete(number);
}

/** Lets the next cycle repeat the refused requests. Repeating them together preserves their order. */
export function retryRefusedDispatches({ dispatches }: Service): void {
  for (const dispatch of dispatches.values()) {
    if (dispatch.state === 'refused') dispatch.state = 'new';
  }
}

function advance(service: Service, candidate: JobTask): void {
  const { job, task } = candidate;
  const dispatch: Dispatch = service.dispatches.get(task.number) ?? {
    classKey: getClassKey(job),
    sinceMs: Date.now(),
    state: task.supervisor ? 'launched' : 'new',
    reason: 'starting',
  };
  service.dispatches.set(task.number, dispatch);
  if (dispatch.state === 'launched' || task.supervisor) return;

  if (dispatch.state === 'queued') stopOrphans(service, job, ORPHAN_INTERVAL_MS);
  if (dispatch.state === 'placed' || (dispatch.state === 'new' && !job.constraints.wait)) {
    startSupervisor(task.number, dispatch);
  } else if (isOverdue(candidate, dispatch)) {
    giveUp(service, candidate, `--wait has expired: ${dispatch.reason}`, 'failed');
  } else if (dispatch.state === 'new') {
    requestNode(service, candidate, dispatch).catch((error: unknown) => {
      logIfServiceBug(error);
      markRefused(dispatch, describeError(error));
    });
  }
}

function markRefused(dispatch: Dispatch, reason: string): void {
  dispatch.state = 'refused';
  dispatch.reason = reason;
}

function isOverdue({ job, task }: JobTask, { sinceMs }: Dispatch): boolean {
  const wasBlocked = job.dependency || job.concurrencyLimit > 0 || task.changeKey || task.retry;
  const waitStartMs = wasBlocked ? sinceMs : job.submittedMs;
  const deadlineMs = waitStartMs + (job.constraints.wait?.limitMs ?? Infinity);
  return Date.now() > Math.max(deadlineMs, sinceMs + OFFER_TIME_MS);
}

async function requestNode(
  service: Service,
  candidate: JobTask,
  dispatch: Dispatch,
): Promise<void> {
  function update(link: DaemonLink, job: number, fields: Partial<Dispatch>): void {
    const release = (): void =>
      link.notify({ op: 'finished', job, detached: formatTaskId(candidate) });
    Object.assign(dispatch, fields, { release });
    if (service.dispatches.get(candidate.task.number) !== dispatch) dispatch.release!();
    service.wake();
  }

  dispatch.state = 'requested';
  const environment = readClusterEnvironment(service, candidate.job);
  const response = await getDaemon(service, candidate.job).connection.request((link) =>
    place(link, candidate, environment, ({ job, reason }) =>
      update(link, job, { state: 'queued', reason: `waiting for ${reason}` }),
    ),
  );

  const reply = response.link
    ? response.reply
    : ({ op: 'refused', reason: response.reason } as const);
  if (reply.op === 'placed') {
    const { job, node, cpus } = reply;
    update(response.link!, job, {
      state: 'placed',
      reason: `starting on ${node}`,
      ...(cpus && { grant: { node, cpus } }),
    });
  } else {
    markRefused(dispatch, reply.reason);
    service.wake();
  }
}

async function place(
  link: DaemonLink,
  { job, task }: JobTask,
  environment: NodeJS.ProcessEnv,
  onPending: Parameters<DaemonLink['place']>[2],
): Promise<PlaceReply> {
  const remoteShell = splitArguments(job.remoteShell);
  if (!remoteShell.ok) throw new Error(`-e ${job.remoteShell}: ${remoteShell.reason}`);
  await maintenance.prepare(link, { environment, remoteShell: remoteShell.value });

  // The service enforces the limit itself (`isOverdue`).
  const { limitMs: _, ...queueOptions } = job.constraints.wait!;
  const wait = { ...queueOptions, waitedMs: Math.max(0, Date.now() - job.submittedMs) };
  const label = { ...getPublicLabel(job), detached: formatTaskId({ job, task }) };
  return link.place({ ...job.constraints, wait }, { label, isProvisional: true }, onPending);
}

function startSupervisor(taskNumber: number, dispatch: Dispatch): void {
  function fail(cause: unknown): void {
    logIfServiceBug(cause);
    dispatch.release?.();
    markRefused(dispatch, `the job's supervisor has failed: ${describeError(cause)}`);
  }

  dispatch.state = 'launched';
  assignSupervisor(taskNumber, fail).then((pid) => {
    dispatch.supervisorPid = pid;
  }, fail);
}
