/** Follows running attempts through their supervisors' reports, and signals them. */
import type { Writable } from 'node:stream';
import { jobFiles } from '../clients/jobs/job-service-startup.ts';
import { readLink } from '../os/read-files.ts';
import {
  findTasks,
  formatTaskId,
  isTaskFinished,
  type Job,
  type JobTask,
  type Task,
} from '../core/detached/job.ts';
import {
  applyChange,
  checkTimeLimit,
  finishAttempt,
  isLost,
  requestTermination,
} from '../core/detached/transitions.ts';
import { exitStatuses } from '../core/outcome.ts';
import { orUndefined } from '../core/result.ts';
import { CANCEL_SIGNAL, SIGTERM } from '../core/wire/frame.ts';
import type { JobResponse, SupervisorReport } from '../core/wire/job-frames.ts';
import {
  type AttemptResult,
  encodeResponse,
  type JobServiceRequest,
  type JobSignal,
  SIGNAL_KEY,
} from '../core/wire/job-service.ts';
import { measureLog } from '../clients/jobs/job-log.ts';
import { readBootId } from '../os/boot-id.ts';
import {
  identifyProcess,
  isAlive,
  killTree,
  type ProcessIdentity,
  readProcess,
  signalProcess,
} from '../os/processes/process-tree.ts';
import { suggestSyncCommand } from '../project/copy/workspace-command.ts';
import { PROJECT_VARIABLE } from '../sync/protocol.ts';
import { endDispatch } from './dispatch.ts';
import { buildLaunch, getVariable } from './launch.ts';
import { stopOrphans } from './orphans.ts';
import { selectTasks } from './queries.ts';
import { type Service, waitForCycle } from './service-state.ts';
import { NO_NEXT_TASK, waitForNextTask } from './supervisor-pool.ts';

const SIGKILL = 9;
/** The boot ID, which tells this boot's process IDs from those of earlier ones. */
export const bootId = readBootId() ?? '';

/**
 * Records a supervisor's report, and returns the response if one is due. A response follows the
 * commit, so no command starts unrecorded, and no result is dropped before it is stored.
 *
 * @throws If the task does not belong to this supervisor, which then exits.
 */
export async function handleReport(
  service: Service,
  client: Writable,
  report: SupervisorReport,
): Promise<JobResponse | undefined> {
  const [found] = findTasks(report.task, service.store.find);
  const adopted = found && adoptSupervisor(service, found.task, report.supervisorPid);
  if (!adopted) throw new Error('unknown supervisor');
  const { cpuMs, peakMemoryBytes } = report;
  // This changes the cached task in place, so that new usage alone causes no write to the disk.
  adopted.usage = peakMemoryBytes > 0 ? { cpuMs, peakMemoryBytes } : undefined;

  const hasClient = report.clientPid !== 0;
  const current = { job: found.job, task: applyReport(adopted, report) };
  if (report.result) {
    finish(service, current, judgeResult(found.job, report.result, report.isLogIncomplete));
  } else if (JSON.stringify(current.task) !== JSON.stringify(found.task)) {
    service.store.update(current.job, current.task);
  } else if (hasClient) {
    return undefined;
  }
  if (report.node || adopted.termination) service.wake();
  if (hasClient && !report.result) return undefined;

  await waitForCycle(service, client, () => service.commitError === undefined);
  if (!report.result) return buildLaunch(service, current);
  const nextTask = await waitForNextTask(report.supervisorPid);
  return nextTask === NO_NEXT_TASK ? {} : { nextTask: String(nextTask) };
}

/** Fails an attempt whose output was lost. That of a batch job goes to a file of its own. */
function judgeResult(
  { batch }: Job,
  result: AttemptResult,
  isLogIncomplete: boolean,
): AttemptResult {
  if (result.status !== 0 || !isLogIncomplete || batch) return result;
  const message = `the job has succeeded, but some of its output did not fit on the disk of ${readLink(jobFiles.logs) ?? process.cwd()}`;
  return { ...result, status: exitStatuses.incoherent, message };
}

function adoptSupervisor({ dispatches }: Service, task: Task, pid: number): Task | undefined {
  if (task.supervisor) return task.supervisor.pid === pid ? task : undefined;
  const { supervisorPid, grant } = dispatches.get(task.number) ?? {};
  const isExpected = supervisorPid === pid && task.state === 'pending' && !task.isHeld;
  const identity = isExpected ? identifyProcess(pid) : undefined;
  return identity && { ...task, supervisor: { ...identity, bootId }, grant };
}

function applyReport(
  task: Task,
  { clientPid, node, pid, isDisconnected, isLogIncomplete }: SupervisorReport,
): Task {
  return {
    ...task,
    client: task.client ?? identifyClient(task, clientPid),
    disconnectedMs: isDisconnected ? (task.disconnectedMs ?? Date.now()) : undefined,
    ...(isLogIncomplete && { isLogIncomplete }),
    ...(node && { state: 'running', node, pid, startedMs: task.startedMs ?? Date.now() }),
  };
}

/**
 * Returns the identity of a reported client, if it is still the supervisor's child. A client that
 * has exited since the report has left its process ID to others.
 */
function identifyClient({ supervisor }: Task, pid: number): ProcessIdentity | undefined {
  const found = pid > 0 ? readProcess(pid) : undefined;
  if (!found || found.parent !== supervisor!.pid) return undefined;
  return { pid, startTicks: found.startTicks };
}

function finish(service: Service, { job, task }: JobTask, result: AttemptResult): void {
  const { number } = task;
  // An unreadable log must not cost the result.
  const logBytes = orUndefined(() => measureLog(number)) ?? 0;
  service.store.update(job, {
    ...finishAttempt({ job, task }, result, Date.now(), service.retryDelayMs),
    logBytes,
  });

  if (isLost(result)) stopOrphans(service, job, 0);
  endDispatch(service, number);
  service.channels.get(number)?.destroy();
  service.channels.delete(number);
}

/** Ends the attempts whose supervisor has died, and cancels the jobs whose srun has. */
export function checkProcesses(service: Service): void {
  const jobs = service.store.listUnfinished();
  for (const job of jobs.filter(({ batch }) => batch?.owner && !isAlive(batch.owner))) {
    service.store.update(job, applyChange({ job, task: job.tasks[0]! }, 'cancel', Date.now())!);
  }

  for (const { job, task } of service.store.schedule.listSupervised()) {
    if (hasLiveProcess(task)) continue;
    finish(service, { job, task }, describeUnknown(service, { job, task }));
  }
}

/** Returns the result of an attempt that no process has observed. With --sync, it may have finished. */
function describeUnknown({ store }: Service, { job, task }: JobTask): AttemptResult {
  const message = 'the submitting node was rebooted, or the supervisor was killed';
  const result = { kind: 'unknown', status: exitStatuses.lost, message } as const;
  const projectId = orUndefined(() => getVariable(store.readLaunch(job), PROJECT_VARIABLE));
  if (!projectId || !task.node) return result;
  const command = suggestSyncCommand(projectId, task.node, 'true');
  const advice = `its results are on ${task.node}; to fetch them, run this in ${job.directory}: ${command}`;
  return { ...result, message: `${message}; ${advice}`, hasResults: true };
}

/**
 * Returns whether a task's supervisor or client is still running. A client that has lost its
 * supervisor cancels its command, and must be gone before any retry.
 */
function hasLiveProcess({ supervisor, client }: Task): boolean {
  if (supervisor?.bootId !== bootId) return false;
  return isAlive(supervisor) || (client !== undefined && isAlive(client));
}

/** Enforces time limits, and sends the signals that terminations require. */
export function sendDueSignals(service: Service): void {
  const nowMs = Date.now();
  for (const supervised of service.store.schedule.listSupervised()) {
    enforceTimeLimit(service, supervised, nowMs);
    sendTerminationSignal(service, supervised);
  }
}

function enforceTimeLimit(service: Service, { job, task }: JobTask, nowMs: number): void {
  const action = checkTimeLimit({ job, task }, nowMs);
  if (action === 'timeout') {
    updateAndWake(service, job, requestTermination(task, 'timeout'));
  } else if (action === 'warn') {
    const isSent = sendSignal(service, { job, task }, job.batch!.warning!);
    if (isSent) updateAndWake(service, job, { ...task, isWarned: true });
  }
}

function sendTerminationSignal(service: Service, { job, task }: JobTask): void {
  const { termination } = task;
  if (!termination?.signal) return;
  const signal = termination.signal === SIGTERM ? CANCEL_SIGNAL : termination.signal;
  const isSent = signalClient(task, signal);
  if (!isSent) return;

  const isStopped = readProcess(task.client!.pid)?.state === 'T';
  if (isStopped) signalProcess(task.client!, 'SIGCONT');
  updateAndWake(service, job, { ...task, termination: { ...termination, signal: 0 } });
}

function updateAndWake(service: Service, job: Job, task: Task): void {
  service.store.update(job, task);
  service.wake();
}

/** Sends a signal to a task. Returns false if the task cannot be reached yet. */
function sendSignal({ channels }: Service, { job, task }: JobTask, signal: JobSignal): boolean {
  if (!job.batch) return signalClient(task, signal.signal);
  // The runner reads these two fields in this order.
  const body = { signal: signal.signal, target: signal.target };
  channels.get(task.number)?.write(encodeResponse(SIGNAL_KEY, body));
  return channels.has(task.number);
}

/**
 * Signals a task's client, which forwards the signal to the command. Returns false if there is
 * none.
 */
function signalClient({ client, supervisor }: Task, signal: number): boolean {
  if (!client || supervisor?.bootId !== bootId) return false;
  if (signal === SIGKILL) killTree(client);
  else signalProcess(client, signal);
  return true;
}

/** Applies a user's change, and returns the IDs of the tasks to which it has applied. */
export async function changeTasks(
  service: Service,
  client: Writable,
  key: string,
  { ids, change, submitters }: Omit<JobServiceRequest<'change'>, 'op'>,
): Promise<string[]> {
  const isSignal = typeof change === 'object' && !change.cancels;
  const isReachable = ({ job, task }: JobTask): boolean =>
    !job.batch || task.state !== 'running' || service.channels.has(task.number);
  if (isSignal) {
    await waitForCycle(service, client, () => selectTasks(service, ids).every(isReachable));
  }

  const selected = selectTasks(service, ids);
  if (typeof change === 'string' && change !== 'cancel') refuseErased(service, selected);
  if (change === 'requeue' || change === 'rerun' || change === 'rerun-failed') {
    refuseOvertakenSingleton(service, selected);
  }

  const changed: JobTask[] = [];
  for (const { job, task } of selected) {
    const isRepeatedRequest = task.changeKey === key;
    if (!isRepeatedRequest) {
      const next = applyChange({ job, task }, change, Date.now());
      if (!next) continue;
      service.store.update(job, { ...next, changeKey: key });
      if (isSignal) sendSignal(service, { job, task }, change);
    }
    changed.push({ job, task });
  }

  await waitForCycle(service, client);
  if (service.commitError) {
    throw new Error(
      `the change has been made, but not yet stored: ${service.commitError}; free some space in ${process.cwd()}`,
    );
  }
  if (submitters) service.store.addSubmitters(new Set(changed.map(({ job }) => job)), submitters);
  return changed.map(formatTaskId);
}

/** Refuses to restart a finished singleton, because it would wait only for the jobs before it. */
function refuseOvertakenSingleton({ store }: Service, tasks: readonly JobTask[]): void {
  for (const job of new Set(tasks.map((each) => each.job))) {
    if (!job.dependency.includes('singleton') || !job.tasks.every(isTaskFinished)) continue;
    const later = store.listUnfinished().find(({ id, name }) => id > job.id && name === job.name);
    if (!later) continue;
    throw new Error(
      `job ${job.id} is a singleton, and could run beside job ${later.id}; submit it again`,
    );
  }
}

function refuseErased({ store }: Service, tasks: readonly JobTask[]): void {
  const erased = [...new Set(tasks.map(({ job }) => job))].find(
    (job) => store.readLaunch(job).isErased,
  );
  if (!erased) return;
  throw new Error(
    `job ${erased.id}: its environment has been cleaned, or has expired after 30 days; submit it again`,
  );
}
