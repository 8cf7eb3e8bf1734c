/**
 * `dshctl kill`: ends the user's own jobs.
 *
 * It signals the local `dsh` of the job, as a shell's `kill` would. That process passes the signal
 * on to another node, or it is the command itself if that runs here. If SIGKILL ends it, its agent
 * notices and ends the command. So one way works for both cases. The kernel checks permissions, and
 * neither the daemon nor the agent needs a request for it.
 *
 * The alternative was to ask the agent. It knows its user's jobs, but it cannot signal a command that
 * runs here.
 *
 * After a process has ended, another one may get its process id. So dshctl checks two things. A
 * process that started after the job was placed cannot be the job's, and neither can one of another
 * user.
 */
import { readFileSync, statSync } from 'node:fs';
import { cleanText } from '../../core/text/clean-text.ts';
import { LABEL_USER_MAX } from '../../core/wire/constraints.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import { findTree, signalProcess, type TreeProcess } from '../../system/process-tree.ts';
import { exitStatuses } from '../exit-status.ts';
import { withDaemon } from '../daemon-client.ts';
import { say } from '../output.ts';
import { dismiss, readDetachedJob, signalDetached } from '../../system/detached-jobs.ts';
import { isDetached, type JobId } from './job-id.ts';
import { onNodesOf } from './submitting-node.ts';
import { isRunning } from './columns.ts';

export function kill(ids: readonly JobId[], signal: NodeJS.Signals): Promise<number> {
  return onNodesOf(ids, ['kill', '-s', signal], async (job, localNode) => {
    const reason = isDetached(job)
      ? killDetached(job, signal)
      : await killJob(await withDaemon((daemon) => daemon.jobs()), Number(job), signal);
    if (reason === undefined) return exitStatuses.done;
    const name = isDetached(job) ? `${localNode}:${job}` : job;
    say(`job ${name}: ${reason}`);
    return exitStatuses.failed;
  });
}

/** The process that now has the process id of a job's `dsh`. */
export interface Suspect {
  readonly ageSeconds: number;
  readonly owner: number | undefined;
  readonly ownerName: string | undefined;
}

/** Why that process must not be signalled for the job; undefined if it may. */
export function findObjection(
  job: JobReport,
  suspect: Suspect | undefined,
  myself: number,
): string | undefined {
  const { callerPid, placedSecondsAgo, user } = job;
  if (!isRunning(job)) return 'it has ended';
  if (callerPid === undefined)
    return 'the program that placed it did not say which process to signal';
  if (!suspect || suspect.ageSeconds < placedSecondsAgo - TICK_SECONDS) {
    return `its process ${callerPid} is gone, or runs in another container`;
  }
  if (myself !== 0 && suspect.owner !== myself) return `it belongs to ${user}`;
  // The daemon does not verify a job's data, which must not make root signal another user's
  // process.
  if (myself === 0 && suspect.ownerName !== user) {
    return `its process ${callerPid} belongs to ${suspect.ownerName}, not to ${user}`;
  }
  return undefined;
}

/** Returns undefined if the job was signalled, else the reason why not. */
async function killJob(
  jobs: readonly JobReport[],
  number: number,
  signal: NodeJS.Signals,
): Promise<string | undefined> {
  const job = jobs.find((each) => each.job === number);
  if (!job) return 'dshd knows no such job; see dshctl jobs --all';
  const tree = job.callerPid === undefined ? [] : findTree(job.callerPid);
  const [top] = tree;
  const owner = top && ownerOf(top);
  const suspect = top && { ageSeconds: ageSeconds(top), owner, ownerName: await nameOf(owner) };
  const objection = findObjection(job, suspect, process.getuid!());
  if (objection !== undefined) return objection;
  // SIGKILL ends the whole process tree, the same as on another node.
  const targets = signal === 'SIGKILL' ? tree : tree.slice(0, 1);
  for (const target of targets) signalProcess(target, signal);
  return undefined;
}

function killDetached(name: string, signal: NodeJS.Signals): string | undefined {
  const job = readDetachedJob(name);
  if (!job) return 'there is no such job; see dshctl jobs';
  if (!signalDetached(job, signal)) return 'it has ended';
  if (['SIGINT', 'SIGTERM', 'SIGKILL'].includes(signal)) dismiss(job);
  return undefined;
}

/** Linux reports the start of a process in hundredths of a second since boot, whatever its timer rate. */
const TICK_SECONDS = 0.01;

function ageSeconds({ startTicks }: TreeProcess): number {
  const [uptime = ''] = readFileSync('/proc/uptime', 'latin1').split(' ');
  return Number(uptime) - Number(startTicks) * TICK_SECONDS;
}

function ownerOf({ pid }: TreeProcess): number | undefined {
  return statSync(`/proc/${pid}`, { throwIfNoEntry: false })?.uid;
}

/** The user's name as dsh reports it: the number if the user has no name. */
async function nameOf(owner: number | undefined): Promise<string | undefined> {
  if (owner === undefined) return undefined;
  const { execa } = await import('execa');
  const { failed, stdout } = await execa({ reject: false, cleanup: false })`id -nu ${owner}`;
  return failed ? String(owner) : cleanText(stdout, LABEL_USER_MAX);
}
