/**
 * Implements `dshctl kill`, which sends a signal to jobs.
 *
 * dshctl signals the job's client process, as a shell's `kill` would. For a remote job, the client
 * forwards the signal; for a local job, the client has replaced itself with the command by calling
 * exec. If SIGKILL kills a client, its agent notices and kills the remote command. One mechanism
 * therefore covers local and remote jobs, the kernel checks permissions, and neither the daemon nor
 * the agent needs a kill request. Going through the agent would not suffice: the agent knows its
 * user's jobs, but cannot signal a local command.
 *
 * PIDs are reused, so dshctl first verifies the target. A process cannot be the job's client if it
 * started after the job was placed, or if it belongs to another user.
 */
import { readFileSync, statSync } from 'node:fs';
import { cleanText } from '../../core/text/clean-text.ts';
import { LABEL_USER_MAX } from '../../core/wire/constraints.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import { listProcessTree, signalProcess, type ProcessIdentity } from '../../system/process-tree.ts';
import { exitStatuses } from '../exit-status.ts';
import { withDaemon } from '../daemon-client.ts';
import { printDiagnostic } from '../output.ts';
import { dismiss, readDetachedJob, signalDetached } from '../../system/detached-jobs.ts';
import { isDetached, type JobId } from './job-id.ts';
import { runOnSubmittingNodes } from './submitting-node.ts';
import { isFinished } from './columns.ts';

/** Sends a signal to each job, and returns the first nonzero exit status. */
export function kill(ids: readonly JobId[], signal: NodeJS.Signals): Promise<number> {
  return runOnSubmittingNodes(ids, ['kill', '-s', signal], async (job, localNode) => {
    const reason = isDetached(job)
      ? killDetached(job, signal)
      : await killForegroundJob(await withDaemon((daemon) => daemon.jobs()), Number(job), signal);
    if (reason === undefined) return exitStatuses.success;
    const name = isDetached(job) ? `${localNode}:${job}` : job;
    printDiagnostic(`job ${name}: ${reason}`);
    return exitStatuses.failure;
  });
}

/** Sends SIGTERM to the user's foreground jobs that were submitted here and run on one of `nodes`. */
export async function terminateForegroundJobsOn(nodes: readonly string[]): Promise<void> {
  // Without a daemon, no jobs are known.
  const jobs = await withDaemon((daemon) => daemon.jobs()).catch(() => []);
  for (const { job, node, id } of jobs)
    if (id.startsWith('f') && nodes.includes(node)) await killForegroundJob(jobs, job, 'SIGTERM');
}

/** The process that currently has the PID of a job's client. */
export interface KillTarget {
  readonly ageSeconds: number;
  /** The user ID of the process. */
  readonly owner: number | undefined;
  readonly ownerName: string | undefined;
}

/** Returns why `target` must not be signaled for the job, or undefined if signaling it is safe. */
export function validateKillTarget(
  job: JobReport,
  target: KillTarget | undefined,
  ownUid: number,
): string | undefined {
  const { clientPid, placedSecondsAgo, user } = job;
  if (isFinished(job)) return 'already finished';
  if (clientPid === undefined) return 'its client did not report a process to signal';
  if (!target || target.ageSeconds < placedSecondsAgo - CLOCK_TICK_SECONDS) {
    return `its process ${clientPid} is gone, or runs in another container`;
  }
  if (ownUid !== 0 && target.owner !== ownUid) return `it belongs to ${user}`;
  // The daemon does not verify the PID that a client reports, so a user could forge a job. Root
  // must not be tricked into signaling another user's process that way.
  if (ownUid === 0 && target.ownerName !== user) {
    return `its process ${clientPid} belongs to ${target.ownerName}, not to ${user}`;
  }
  return undefined;
}

/** Signals a foreground job. Returns why that failed, or undefined on success. */
async function killForegroundJob(
  jobs: readonly JobReport[],
  jobNumber: number,
  signal: NodeJS.Signals,
): Promise<string | undefined> {
  const job = jobs.find((each) => each.job === jobNumber);
  if (!job) return 'no such job; see dshctl jobs --all';
  const tree = job.clientPid === undefined ? [] : listProcessTree(job.clientPid);
  const [client] = tree;
  const owner = client && readOwnerUid(client);
  const killTarget = client && {
    ageSeconds: readAgeSeconds(client),
    owner,
    ownerName: await userNameOf(owner),
  };
  const reason = validateKillTarget(job, killTarget, process.getuid!());
  if (reason !== undefined) return reason;
  // SIGKILL kills the whole process tree, as it does on a remote node.
  const targets = signal === 'SIGKILL' ? tree : tree.slice(0, 1);
  for (const target of targets) signalProcess(target, signal);
  return undefined;
}

/** Signals a detached job. Returns why that failed, or undefined on success. */
function killDetached(jobId: string, signal: NodeJS.Signals): string | undefined {
  const job = readDetachedJob(jobId);
  if (!job) return 'no such job; see dshctl jobs';
  if (!signalDetached(job, signal)) return 'already finished';
  // Dismiss a job that the user has killed, so that it does not count as failed.
  if (['SIGINT', 'SIGTERM', 'SIGKILL'].includes(signal)) dismiss(job);
  return undefined;
}

/**
 * Linux reports process start times in hundredths of a second since boot, regardless of the
 * kernel's HZ setting.
 */
const CLOCK_TICK_SECONDS = 0.01;

function readAgeSeconds({ startTicks }: ProcessIdentity): number {
  const [uptime = ''] = readFileSync('/proc/uptime', 'latin1').split(' ');
  return Number(uptime) - Number(startTicks) * CLOCK_TICK_SECONDS;
}

function readOwnerUid({ pid }: ProcessIdentity): number | undefined {
  return statSync(`/proc/${pid}`, { throwIfNoEntry: false })?.uid;
}

/** Returns a user's name as dsh reports it, which is the numeric ID if the user has no name. */
async function userNameOf(owner: number | undefined): Promise<string | undefined> {
  if (owner === undefined) return undefined;
  const { execa } = await import('execa');
  const { failed, stdout } = await execa({ reject: false, cleanup: false })`id -nu ${owner}`;
  return failed ? String(owner) : cleanText(stdout, LABEL_USER_MAX);
}
