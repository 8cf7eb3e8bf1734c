/**
 * Runs a batch job's script on its node, and delivers signals to the script, to its steps or to
 * both.
 *
 * A _run_ is one execution of the script; a job array has one per index. The _scheduler_ is the
 * background process on the submitting node that starts the runs (`scheduler.ts`). The _spool_ is
 * the directory of job records (`spool.ts`).
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeSync } from 'node:fs';
import { constants, hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { listProcessTree, signalProcess, type ProcessIdentity } from '../system/process-tree.ts';
import { findRuns, type JobRun, rawJobId, type Signal } from './job.ts';
import { KILL_GRACE_MS } from './scheduling-rules.ts';
import { readJob, readSignals, spoolDirectory } from './spool.ts';
import {
  applyExport,
  openStreams,
  jobIdentityEnvironment,
  taskEnvironment,
} from './environment.ts';
import { formatTimestamp } from './value-formats.ts';

const LEFTOVER_GRACE_MS = 2000;
const POLL_INTERVAL_MS = 100;

/**
 * Executes the batch script for a run ID such as `17` or `17_3`, and returns the script's exit
 * status. The scheduler starts this internal command through `dsh --detach`.
 */
export async function runBatchScript([runId = '']: readonly string[]): Promise<number> {
  const [jobRun] = findRuns(runId, readJob);
  if (!jobRun) throw new Error(`no such job ${runId} in ${spoolDirectory}`);
  // Cleaning up after the job kills all descendants of this process's parent. If the parent were
  // not dsh, those descendants would include unrelated processes.
  if (!readFileSync(`/proc/${parentPid}/comm`, 'latin1').startsWith('dsh'))
    throw new Error('this internal command must be started by dsh');
  const { job, run } = jobRun;
  const env = {
    ...applyExport(process.env, job.exported),
    ...jobIdentityEnvironment(jobRun),
    ...taskEnvironment(0),
  };
  process.umask(job.umask);
  const stdio = openStreams(
    { ...job.streams, isAppended: job.streams.isAppended || run.restarts > 0 },
    env,
  );
  let isTerminating = false;
  let deliveredSignalCount = 0;
  process.on('SIGTERM', () => {
    isTerminating = true;
    deliverSignal({ signal: 'SIGTERM', target: 'all' }, script.pid);
    setTimeout(
      () => deliverSignal({ signal: 'SIGKILL', target: 'all' }, undefined),
      KILL_GRACE_MS,
    ).unref();
    try {
      writeSync(stdio[2], formatCancellationNotice(jobRun));
    } catch {
      // Ignore the error. A crash caused by a full disk would cut short the grace period in which
      // the script may write a checkpoint.
    }
  });
  // SIGCONT means that the scheduler has queued a signal in the spool, for this process to deliver.
  // The scheduler uses SIGCONT because that signal is harmless even if this process has not
  // installed its handlers yet.
  process.on('SIGCONT', () => {
    const signals = readSignals(jobRun);
    for (const signal of signals.slice(deliveredSignalCount)) deliverSignal(signal, script.pid);
    deliveredSignalCount = signals.length;
  });
  // The script gets its own session, so that it receives no signal meant for this process.
  const script = spawn(`${spoolDirectory}/${job.id}/script`, job.command.slice(1), {
    env,
    stdio,
    detached: true,
  });
  // If this process is killed, the guard shell reads EOF and kills the script's process group.
  guardShell = spawn('/bin/sh', ['-c', `read _; kill -KILL -${script.pid}`], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  const [status, signal] = (await once(script, 'exit').catch(({ code }: NodeJS.ErrnoException) => {
    writeSync(stdio[2], `dsh: cannot run the script: ${code}; check its #! line\n`);
    return [1, null];
  })) as [number | null, NodeJS.Signals | null];
  await terminateLeftovers(isTerminating);
  guardShell.kill('SIGKILL');
  process.removeAllListeners('SIGTERM');
  // If a signal killed the script, die of the same signal. Only the signals listed below are safe
  // to raise: others would start the Node.js debugger or dump core.
  if (signal && /KILL|TERM|INT|HUP|USR2/.test(signal)) process.kill(process.pid, signal);
  return status ?? 128 + constants.signals[signal!];
}

function deliverSignal({ signal, target }: Signal, scriptPid: number | undefined): void {
  for (const candidate of listJobProcesses()) {
    const isTarget =
      target === 'all' ||
      (target === 'script' ? candidate.pid === scriptPid : belongsToStep(candidate));
    if (isTarget) signalProcess(candidate, signal);
  }
}

/** The PID of this process's parent, a dsh process that adopts the job's orphaned processes. */
const parentPid = process.ppid;
/** A shell that kills the script if this process is killed. */
let guardShell: ChildProcess | undefined;

function listJobProcesses(): readonly ProcessIdentity[] {
  return listProcessTree(process.ppid === parentPid ? parentPid : process.pid).filter(
    ({ pid }) => ![parentPid, process.pid, guardShell?.pid].includes(pid),
  );
}

function belongsToStep({ pid }: ProcessIdentity): boolean {
  try {
    return readFileSync(`/proc/${pid}/environ`).includes('SLURM_STEP_ID=');
  } catch {
    return false;
  }
}

function formatCancellationNotice(jobRun: JobRun): string {
  const state = readJob(jobRun.job.id)?.runs[jobRun.run.position]?.termination?.state;
  const cause =
    state === 'TIMEOUT' ? ' DUE TO TIME LIMIT' : state === 'PENDING' ? ' DUE TO JOB REQUEUE' : '';
  return `dsh: *** JOB ${rawJobId(jobRun)} ON ${hostname()} CANCELLED AT ${formatTimestamp(Date.now())}${cause} ***\n`;
}

/**
 * Terminates the processes that remain after the script has exited.
 *
 * @param isTerminating Whether those processes have already received SIGTERM and may be writing a
 *   checkpoint.
 */
async function terminateLeftovers(isTerminating: boolean): Promise<void> {
  if (!isTerminating) deliverSignal({ signal: 'SIGTERM', target: 'all' }, undefined);
  for (
    let remainingMs = isTerminating ? KILL_GRACE_MS : LEFTOVER_GRACE_MS;
    listJobProcesses().length > 0;
    remainingMs -= POLL_INTERVAL_MS
  ) {
    if (remainingMs <= 0) return deliverSignal({ signal: 'SIGKILL', target: 'all' }, undefined);
    await sleep(POLL_INTERVAL_MS);
  }
}
