/**
 * Hands runs to `dsh --detach` when they may start, and notes what becomes of them. dsh chooses the nodes. One such
 * process runs for a spool while there is work. All its state is in files, so the next command can replace it.
 */
import { existsSync, watch } from 'node:fs';
import { findRuns, hasEnded, isLive, type Job, type JobRun, listRuns } from './job.ts';
import { answerAll, type Request, requestFolder } from './scheduler-requests.ts';
import { findObstacles, isPostponed, parseDependency, type Queue } from './scheduling-rules.ts';
import { changeRun, lookAfter, startRun } from './run-control.ts';
import { addJob, readSpool, removeJob, removeOld, saveRun, toQueue } from './spool.ts';

/** For clocks, and for what no event tells, such as a request over NFS. */
const LOOK_MS = 1000;
const IDLE_MS = 5000;
/** Each run that waits for a node costs two small processes. So only so many with the same needs do. */
const WAITING_MAX = 16;

let wake = (): void => {};

export async function runScheduler(): Promise<never> {
  process.umask(0o077);
  removeOld(readSpool());
  const { all } = readSpool();
  watch(requestFolder, () => wake());
  // The log is on the same disk.
  process.stderr.on('error', () => {});
  for (let busyMs = performance.now(); performance.now() < busyMs + IDLE_MS; ) {
    const woken = new Promise<void>((resolve) => (wake = resolve));
    const timer = setTimeout(wake, LOOK_MS);
    // After an error it goes on, since the disk may have room again later.
    const isBusy = (await takeTurn(all).catch(logProblem)) ?? existsSync(requestFolder);
    if (isBusy) busyMs = performance.now();
    await woken;
    clearTimeout(timer);
  }
  process.exit(0);
}

/** Returns whether something has happened, or will without another request. */
async function takeTurn(all: Job[]): Promise<boolean> {
  const live = listRuns(toQueue(all).jobs).filter(({ run }) => isLive(run));
  for (const each of live) {
    try {
      lookAfter(each);
    } catch (error) {
      logProblem(error as Error);
    }
  }
  const wasAsked = await answerAll((request) => serve(all, request));
  const queue = toQueue(all);
  const nowMs = Date.now();
  const next = findNext(queue);
  if (next) {
    await startRun(next, () => wake());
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

let lastProblem = '';

function logProblem({ message }: Error): undefined {
  if (message !== lastProblem) process.stderr.write(`${message}\n`);
  lastProblem = message;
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
        changeRun({ job, run }, 'cancel');
    }
  }
  return undefined;
}

async function serve(all: Job[], request: Request): Promise<number> {
  if (request.type === 'submit') return submit(all, request);
  if (request.type === 'look') return 0;
  const { findJob } = toQueue(all);
  const numbers = request.type === 'change' ? request.numbers : [request.id];
  for (const { job, run } of numbers.flatMap((number) => findRuns(String(number), findJob))) {
    if (request.type === 'change') changeRun({ job, run }, request.change);
    else if (hasEnded(run)) continue;
    else if (request.type === 'started')
      saveRun(job, { ...run, state: 'RUNNING', node: request.node, startedMs: Date.now() });
    else {
      const state = run.ending?.state ?? (request.status === 0 ? 'COMPLETED' : 'FAILED');
      saveRun(job, { ...run, state, endedMs: Date.now(), exitCode: `${request.status}:0` });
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
  const next = job.caller ? listRuns([job])[0] : findNext(toQueue(all));
  if (next) await startRun(next, () => wake());
  const { reason } = job.runs[0]!;
  if (reason === undefined) return job.id;
  removeJob(all.pop()!);
  throw new Error(reason);
}
