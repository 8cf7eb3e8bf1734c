/**
 * Implements `dshctl kill`, which sends a signal to jobs.
 *
 * The job service signals detached jobs. For a foreground job, dshctl signals the client, so the
 * kernel checks permissions, and neither the daemon nor the agent needs a kill request. If SIGKILL
 * kills a client, its agent notices and kills the remote command.
 *
 * A client can report any PID, and PIDs are reused. So dshctl signals a process only if it has the
 * reported start time, and belongs to the user who, according to the kernel, has submitted the job.
 */
import { once } from 'node:events';
import { constants } from 'node:os';
import { formatTaskId } from '../../core/detached/job.ts';
import { isFinished, isForeground } from '../../core/jobs/job-state.ts';
import { TERMINATOR_NAME } from '../../core/names.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import { CANCEL_SIGNAL } from '../../core/wire/frame.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import {
  getGraceMs,
  killTree,
  type ProcessIdentity,
  readProcess,
  readProcessLink,
  readProcessOwner,
  signalProcess,
} from '../../os/processes/process-tree.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { withDaemon } from '../../clients/daemon/daemon-client.ts';
import { printDiagnostic, reportError } from '../../cli/output.ts';
import { formatJobId, type JobId } from '../../core/detached/job-id.ts';
import { describeMissingJob, listOwnJobIds, resolveOwnTasks } from './list.ts';
import { killLocalCommand } from './local-command.ts';
import { runOnSubmittingNodes } from './submitting-node.ts';

/** Sends a signal to each job, by default to all, and returns the first nonzero exit status. */
export async function kill(jobs: readonly JobId[], signal: NodeJS.Signals): Promise<number> {
  const ids = jobs.length > 0 ? jobs : await listOwnJobIds(true);
  return runOnSubmittingNodes(ids, ['kill', '-s', signal], (local) => killLocal(local, signal));
}

async function killLocal(ids: readonly JobId[], signal: NodeJS.Signals): Promise<number> {
  const { foreground = [], detached = [] } = Object.groupBy(ids, ({ job }) =>
    isForeground({ id: job }) ? 'foreground' : 'detached',
  );
  let status: number = dshctlStatuses.success;
  function fail(id: JobId, reason: string): void {
    printDiagnostic(`job ${formatJobId(id)}: ${reason}`);
    status = dshctlStatuses.failure;
  }

  // Cancel the jobs together, or the pending ones would start as the running ones exit.
  const signaled = await signalTasks(detached, signal);
  const doubtful = await resolveOwnTasks(detached.filter(({ job }) => !signaled.has(job)));
  for (const [id, tasks] of doubtful) {
    if (tasks.length === 0) {
      status = reportError(await describeMissingJob(id.job));
    } else if (!tasks.some((each) => signaled.has(formatTaskId(each)))) {
      fail(id, tasks.every(({ task }) => task.finishedMs) ? 'already finished' : 'still pending');
    }
  }

  const published = foreground.length > 0 ? await withDaemon((daemon) => daemon.jobs()) : [];
  for (const id of foreground) {
    const reason = await killForegroundJob(published, id.job, signal);
    if (reason !== undefined) fail(id, reason);
  }
  return status;
}

/** Sends SIGTERM to the user's foreground jobs that were submitted here and run on one of `nodes`. */
export async function terminateForegroundJobsOn(nodes: readonly string[]): Promise<void> {
  // Without a daemon, no jobs are known.
  const jobs = await withDaemon((daemon) => daemon.jobs()).catch(() => []);
  for (const { node, id } of jobs) {
    if (isForeground({ id }) && nodes.includes(node)) await killForegroundJob(jobs, id, 'SIGTERM');
  }
}

/** The process that currently has the PID of a job's client. */
export interface KillTarget {
  readonly startTicks: string;
  /** The real user ID of the process. */
  readonly uid: number | undefined;
}

/** Returns why `target` must not be signaled for the job, or undefined if signaling it is safe. */
export function validateKillTarget(
  job: JobReport,
  target: KillTarget | undefined,
  ownUid: number,
): string | undefined {
  const { clientPid, clientStartTicks, clientUid, user } = job;
  if (isFinished(job)) return 'already finished';
  if (clientUid === undefined) return 'dshd has not identified its user; signal its dsh yourself';
  if (ownUid !== 0 && clientUid !== ownUid) return `it belongs to ${user}`;
  if (clientStartTicks === undefined) return 'its client did not report a process to signal';
  if (target?.startTicks !== String(clientStartTicks)) {
    return `its process ${clientPid} is gone, or runs in another container`;
  }
  if (target.uid !== clientUid) return `its process ${clientPid} does not belong to ${user}`;
  return undefined;
}

/** Signals a foreground job. Returns why that failed, or undefined on success. */
async function killForegroundJob(
  jobs: readonly JobReport[],
  id: string,
  signal: NodeJS.Signals,
): Promise<string | undefined> {
  const job = jobs.find((each) => each.id === id);
  if (!job) return 'no such job; see dshctl jobs --all';
  const client = job.clientPid === undefined ? undefined : readProcess(job.clientPid);
  const target = client && { ...client, uid: readProcessOwner(client.pid) };
  const reason = validateKillTarget(job, target, process.getuid!());
  if (reason !== undefined) return reason;

  if (signal === 'SIGTERM') {
    await cancelCommand(client!);
  } else if (signal === 'SIGKILL') {
    // SIGKILL kills the whole process tree, as it does on a remote node.
    if (isStillClient(client!)) killTree(client!);
    else killLocalCommand(client!);
  } else {
    signalProcess(client!, signal);
  }
  return undefined;
}

/** Matches the executable of a client, even if an upgrade has replaced the file. */
const CLIENT_PATH_PATTERN = /\/dsh(?: \(deleted\))?$/;

/** Returns whether a process still runs the client, which may have replaced itself with a local command. */
function isStillClient({ pid }: ProcessIdentity): boolean {
  return CLIENT_PATH_PATTERN.test(readProcessLink(pid, 'exe') ?? '');
}

/** Starts the termination sequence, or runs it if the client has replaced itself with a local command. */
async function cancelCommand(client: ProcessIdentity): Promise<void> {
  if (isStillClient(client)) {
    signalProcess(client, CANCEL_SIGNAL);
    signalProcess(client, 'SIGCONT');
    return;
  }

  const args = [client.pid, client.startTicks, getGraceMs(client.pid)].map(String);
  // The sequence must reach its end even if dshctl is interrupted.
  const options = { argv0: TERMINATOR_NAME, stdio: 'ignore', detached: true } as const;
  const terminator = await startProcess([findNativeProgram('dsh'), ...args], options);
  const [status] = await once(terminator, 'exit');
  if (status !== 0) throw new Error(`${TERMINATOR_NAME} has failed; run dshctl kill again`);
}

/** Signals detached jobs, and returns the IDs of the tasks that got the signal or were canceled. */
async function signalTasks(ids: readonly JobId[], signal: NodeJS.Signals): Promise<Set<string>> {
  if (ids.length === 0) return new Set();
  const cancels = ['SIGINT', 'SIGTERM', 'SIGKILL'].includes(signal);
  const change = { signal: constants.signals[signal], target: 'command', cancels } as const;
  return new Set(await callJobService({ op: 'change', ids: ids.map(({ job }) => job), change }));
}
