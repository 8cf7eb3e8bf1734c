/**
 * Hands runs to `dsh --detach` when they may start, and notes what becomes of them. dsh chooses the nodes. One such
 * process runs for a spool while there is work. All its state is in files, so the next command can replace it.
 */
import { readFileSync, watch } from 'node:fs';
import {
  type DetachedJob,
  dismiss,
  readDetachedJob,
  signalDetached,
  startDetached,
  watchEnd,
} from '../node/detached.ts';
import { printLine } from '../node/print.ts';
import {
  findRuns,
  hasEnded,
  isLive,
  type Job,
  type JobRun,
  listRuns,
  nameOf,
  type Run,
  type State,
} from './job.ts';
import { answerAll, type Change, ownProgram, type Request, requestFolder } from './requests.ts';
import { listDshOptions } from './resources.ts';
import {
  findDue,
  findObstacles,
  followRun,
  isPostponed,
  parseDependency,
  type Queue,
  requeue,
} from './rules.ts';
import {
  addJob,
  addSignal,
  readEnvironment,
  readSpool,
  removeJob,
  removeOld,
  saveRun,
  toQueue,
} from './spool.ts';

/** For clocks, and for what no event tells, such as a request over NFS. */
const LOOK_MS = 1000;
const IDLE_MS = 5000;
/** Each run that waits for a node costs two small processes. So only so many with the same needs do. */
const WAITING_MAX = 16;
const RETRY_MS = 30_000;

let wake = (): void => {};

export async function runScheduler(): Promise<never> {
  process.umask(0o077);
  removeOld(readSpool());
  const { all } = readSpool();
  watch(requestFolder, () => wake());
  let lastProblem = '';
  for (let busyMs = performance.now(); performance.now() < busyMs + IDLE_MS; ) {
    const woken = new Promise<void>((resolve) => (wake = resolve));
    const timer = setTimeout(wake, LOOK_MS);
    const isBusy = await takeTurn(all).catch(({ message, code }: NodeJS.ErrnoException) => {
      if (message !== lastProblem) printLine(2, message);
      lastProblem = message;
      // The disk may have room again later. A spool that was removed does not come back.
      return code !== 'ENOENT';
    });
    if (isBusy) busyMs = performance.now();
    await woken;
    clearTimeout(timer);
  }
  process.exit(0);
}

/** Returns whether something has happened, or will without another request. */
async function takeTurn(all: Job[]): Promise<boolean> {
  const live = listRuns(toQueue(all).jobs).filter(({ run }) => isLive(run));
  for (const each of live) follow(each);
  const wasAsked = await answerAll((request) => serve(all, request));
  const queue = toQueue(all);
  const nowMs = Date.now();
  const next = findNext(queue);
  if (next) {
    await start(next);
    // One at a time, so that requests need not wait for a whole array.
    setImmediate(wake);
  }
  return (
    wasAsked ||
    next !== undefined ||
    live.length > 0 ||
    queue.jobs.some((job) => isPostponed(job, nowMs))
  );
}

function follow({ job, run: before }: JobRun): void {
  const detached = findDetached(before);
  const run = followRun({ job, run: before }, detached, detached?.endedMs ?? Date.now());
  if (isLive(run)) {
    if (run !== before) saveRun(job, run);
    const due = findDue({ job, run }, Date.now());
    if (due === 'kill') signalRun(run, 'SIGKILL');
    if (due === 'time-out') end({ job, run }, 'TIMEOUT');
    if (due === 'warn') {
      saveRun(job, { ...run, isWarned: true });
      change({ job, run }, job.warning!);
    }
    return;
  }
  saveRun(job, { ...run, ...(detached && hasEnded(run) && findReason(detached)) });
  // `dshctl repeat --failed` would run it without this scheduler.
  if (detached) dismiss(detached);
}

function findDetached({ detached }: Run): DetachedJob | undefined {
  const found = detached?.name ? readDetachedJob(detached.name) : undefined;
  return found?.calledMs === detached?.calledMs ? found : undefined;
}

/** The script has files of its own, so this output has only messages of dsh. */
function findReason({ folder, state }: DetachedJob): Pick<Run, 'reason'> {
  if (!('status' in state) || state.status === 0) return {};
  const reason = readFileSync(`${folder}/output`, 'utf8').trim().split('\n').at(-1);
  return reason ? { reason } : {};
}

/** The oldest run that may wait for a node now. Cancels those that never will, if their job says so. */
function findNext(queue: Queue): JobRun | undefined {
  const waiting = new Map<string, number>();
  for (const job of queue.jobs) {
    const live = job.runs.filter(isLive);
    const needs = JSON.stringify(job.resources);
    const count =
      (waiting.get(needs) ?? 0) + live.filter(({ state }) => state === 'PENDING').length;
    waiting.set(needs, count);
    if (isPostponed(job, Date.now())) continue;
    if (count >= WAITING_MAX || live.length >= (job.array?.most || Infinity)) continue;
    const obstacleOf = findObstacles(job, queue, Date.now());
    for (const run of job.runs.filter((each) => !hasEnded(each) && !isLive(each))) {
      const obstacle = obstacleOf(run);
      if (obstacle === undefined) return { job, run };
      if (obstacle === 'DependencyNeverSatisfied' && job.isCancelledIfHopeless)
        end({ job, run }, 'CANCELLED');
    }
  }
  return undefined;
}

/** What dsh refuses stays in the queue. The reason may pass, as when no dshd runs yet after a restart. */
async function start({ job, run: before }: JobRun): Promise<void> {
  const run = requeue(before);
  // If this process is killed in between, the run counts as lost. It must not run twice.
  saveRun(job, { ...run, detached: { name: '', calledMs: 0 } });
  const started = await callDsh({ job, run }).catch((error: Error) => error);
  if (started instanceof Error) {
    return saveRun(job, { ...run, reason: started.message, retryMs: Date.now() + RETRY_MS });
  }
  saveRun(job, { ...run, detached: { name: started.name, calledMs: started.calledMs } });
  watchEnd(started, () => wake());
}

async function callDsh(each: JobRun): Promise<DetachedJob> {
  const { resources, directory } = each.job;
  const environment = readEnvironment(each.job);
  const options = await listDshOptions(resources, environment);
  const words = ['-q', '--detach', ...options, ...ownProgram, 'batch', nameOf(each)];
  const started = startDetached(words, directory, environment);
  if (!started.ok) throw new Error(started.reason);
  return readDetachedJob(started.value.split(':').at(-1)!)!;
}

async function serve(all: Job[], request: Request): Promise<number> {
  if (request.type === 'submit') return submit(all, request);
  if (request.type === 'change') {
    const { findJob } = toQueue(all);
    for (const number of request.numbers) {
      for (const each of findRuns(String(number), findJob)) change(each, request.change);
    }
  }
  return 0;
}

/** Starts the job at once if it may, so that sbatch can say if no node will ever have what it needs. */
async function submit(
  all: Job[],
  { submission, script, environment }: Request & { type: 'submit' },
): Promise<number> {
  const { findJob } = toQueue(all);
  for (const { job } of parseDependency(submission.dependency)!) {
    if (job && findRuns(job, findJob).length === 0)
      throw new Error(`--dependency: there is no job ${job}`);
  }
  const job = addJob(submission, script, environment);
  all.push(job);
  const next = findNext(toQueue(all));
  if (next) await start(next);
  const { reason } = job.runs[0]!;
  if (reason === undefined) return job.id;
  removeJob(all.pop()!);
  throw new Error(reason);
}

function change({ job, run }: JobRun, wanted: Change): void {
  if (wanted === 'requeue' && hasEnded(run)) saveRun(job, requeue(run));
  if (hasEnded(run)) return;
  if (wanted === 'cancel') end({ job, run }, 'CANCELLED');
  // A script may ask for this when it gets SIGTERM. That must not undo scancel.
  else if (wanted === 'requeue')
    end({ job, run }, run.ending?.state === 'CANCELLED' ? 'CANCELLED' : 'PENDING');
  else if (wanted === 'release') saveRun(job, { ...run, isHeld: false });
  else if (wanted === 'hold') {
    if (run.state === 'PENDING')
      end({ job, run: { ...run, isHeld: true } }, run.ending?.state ?? 'PENDING');
  } else if (run.state === 'RUNNING') {
    addSignal({ job, run }, wanted);
    signalRun(run, 'SIGCONT');
  }
}

function end({ job, run }: JobRun, state: State): void {
  if (!isLive(run))
    return saveRun(job, state === 'PENDING' ? run : { ...run, state, endedMs: Date.now() });
  saveRun(job, { ...run, ending: { sinceMs: Date.now(), ...run.ending, state } });
  if (!run.ending) signalRun(run, 'SIGTERM');
}

function signalRun(run: Run, signal: NodeJS.Signals): void {
  const detached = findDetached(run);
  if (detached) signalDetached(detached, signal);
}
