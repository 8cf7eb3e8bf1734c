/** What the scheduler does with one run: it starts, follows, signals and ends it. */
import { randomUUID } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import {
  type DetachedJob,
  dismiss,
  listDetachedJobs,
  readDetachedJob,
  readWords,
  signalDetached,
  startDetached,
  watchEnd,
} from '../system/detached-jobs.ts';
import { killTree, readProcess, signalProcess, type TreeProcess } from '../system/process-tree.ts';
import { hasEnded, isLive, type JobRun, nameOf, type Run, type State } from './job.ts';
import { type Change, ownProgram } from './scheduler-requests.ts';
import { listDshOptions } from './resources.ts';
import { findDue, followRun, GRACE_MS, requeue } from './scheduling-rules.ts';
import { addSignal, readEnvironment, saveRun } from './spool.ts';

const RETRY_MS = 30_000;

/** What dsh refuses stays in the queue. The reason may pass, as when no dshd runs yet after a restart. */
export async function startRun({ job, run: before }: JobRun, onEnd: () => void): Promise<void> {
  const run = { ...requeue(before), token: `${job.id}-${randomUUID()}` };
  // If this process is killed from here on, the next one finds the job of dsh by the token.
  saveRun(job, run);
  if (job.caller) return;
  const started = await callDsh({ job, run }).catch((error: Error) => error);
  if (started instanceof Error) {
    return saveRun(job, {
      ...requeue(run),
      reason: started.message,
      retryMs: Date.now() + RETRY_MS,
    });
  }
  saveRun(job, withDetached(run, started));
  watchEnd(started, onEnd);
}

async function callDsh(each: JobRun): Promise<DetachedJob> {
  const { resources, directory, name } = each.job;
  const environment = { ...readEnvironment(each.job), DSH_SLURM_RUN: each.run.token };
  const options = await listDshOptions(resources, environment);
  // The last word is for those who read `dshctl jobs`.
  const words = ['--detach', ...options, ...ownProgram, 'batch', nameOf(each), name];
  const started = startDetached(words, directory, environment);
  if (!started.ok) throw new Error(started.reason);
  return readDetachedJob(started.value.split(':').at(-1)!)!;
}

function withDetached(run: Run, { name, calledMs }: DetachedJob): Run {
  return { ...run, detached: { name, calledMs } };
}

/** Notes what has become of a live run, and does what its time limit demands. */
export function lookAfter({ job, run: before }: JobRun): void {
  if (!job.caller) followDetached({ job, run: before });
  else if (!isAlive(job.caller))
    saveRun(job, { ...before, state: before.ending?.state ?? 'CANCELLED', endedMs: Date.now() });
  const run = job.runs[before.at]!;
  const due = isLive(run) && findDue({ job, run }, Date.now());
  if (due === 'kill') signalRun({ job, run }, 'SIGKILL');
  if (due === 'time-out') endRun({ job, run }, 'TIMEOUT');
  if (due === 'warn') {
    saveRun(job, { ...run, isWarned: true });
    changeRun({ job, run }, job.warning!);
  }
}

function isAlive({ pid, startTicks }: TreeProcess): boolean {
  return readProcess(String(pid))[0]?.startTicks === startTicks;
}

function followDetached({ job, run: before }: JobRun): void {
  const detached = findDetached(before);
  if (!before.detached && detached) return saveRun(job, withDetached(before, detached));
  const run = followRun({ job, run: before }, detached, detached?.endedMs ?? Date.now());
  if (run === before) return;
  // The processes of a lost run may need this long to end.
  const pause = run.restarts > before.restarts &&
    !before.ending && { retryMs: Date.now() + GRACE_MS };
  saveRun(job, { ...run, ...pause, ...(detached && hasEnded(run) && findReason(detached)) });
  // `dshctl rerun --failed` would run it without the scheduler.
  if (detached && !isLive(run)) dismiss(detached);
}

function findDetached({ detached, token }: Run): DetachedJob | undefined {
  if (!detached)
    return listDetachedJobs().find((job) =>
      readWords(job, 'environment').includes(`DSH_SLURM_RUN=${token}`),
    );
  const found = readDetachedJob(detached.name);
  return found?.calledMs === detached.calledMs ? found : undefined;
}

/** The script has files of its own, so this output has only messages of dsh. Those from before its start do not count. */
function findReason({ folder, state, startedMs = 0 }: DetachedJob): Pick<Run, 'reason'> {
  const path = `${folder}/output`;
  const { mtimeMs = 0 } = statSync(path, { throwIfNoEntry: false }) ?? {};
  if (!('status' in state) || state.status === 0 || mtimeMs <= startedMs) return {};
  const reason = readFileSync(path, 'utf8').trim().split('\n').at(-1);
  return reason ? { reason } : {};
}

export function changeRun({ job, run }: JobRun, wanted: Change): void {
  if (job.caller && (wanted === 'requeue' || wanted === 'hold')) {
    throw new Error(`cannot ${wanted} job ${job.id}, which is no batch job`);
  }
  if (wanted === 'requeue' && hasEnded(run)) saveRun(job, requeue(run));
  if (hasEnded(run)) return;
  switch (wanted) {
    case 'cancel':
      return endRun({ job, run }, 'CANCELLED');
    case 'requeue':
      // A script may ask for this when it gets SIGTERM. That must not undo scancel.
      return endRun({ job, run }, run.ending?.state === 'CANCELLED' ? 'CANCELLED' : 'PENDING');
    case 'hold':
      if (isLive(run) && findDetached(run)?.node) return;
      return endRun({ job, run: { ...run, isHeld: true } }, run.ending?.state ?? 'PENDING');
    case 'release':
      return saveRun(job, { ...run, isHeld: false });
    default:
      if (job.caller) return signalRun({ job, run }, wanted.signal);
      if (!isLive(run) || !findDetached(run)?.node) return;
      addSignal({ job, run }, wanted);
      signalRun({ job, run }, 'SIGCONT');
  }
}

function endRun({ job, run }: JobRun, state: State): void {
  if (!isLive(run))
    return saveRun(job, state === 'PENDING' ? run : { ...run, state, endedMs: Date.now() });
  try {
    saveRun(job, { ...run, ending: { sinceMs: Date.now(), ...run.ending, state } });
  } finally {
    if (!run.ending) interruptRun({ job, run });
  }
}

/** Ends a live run, also if the spool's disk is full. Unless the spool says otherwise, it then counts as cancelled. */
export function interruptRun(each: JobRun): void {
  const detached = each.run.detached && findDetached(each.run);
  try {
    if (detached) dismiss(detached);
  } finally {
    signalRun(each, 'SIGTERM');
  }
}

function signalRun({ job: { caller }, run }: JobRun, signal: NodeJS.Signals): void {
  if (!caller) {
    const detached = findDetached(run);
    if (detached) signalDetached(detached, signal);
  } else if (signal !== 'SIGKILL') signalProcess(caller, signal);
  else if (isAlive(caller)) killTree(caller.pid);
}
