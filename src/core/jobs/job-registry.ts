/**
 * The registry of running and recently finished jobs that this daemon placed. It is for display
 * only and costs one object per job. Reservations are in `../load/reservation-table.ts`.
 */
import type { JobReport } from '../wire/control-report.ts';
import type { JobLabel } from '../wire/control-request.ts';

/** The jobs that `dshctl jobs` lists. */
export interface JobRegistry {
  /** Running and pending jobs, by job ID. */
  readonly unfinished: Map<number, RegisteredJob>;
  /** A ring buffer. The next job to finish replaces the oldest one, at `nextIndex`. */
  readonly finished: RegisteredJob[];
  nextIndex: number;
}

/** How many finished jobs the registry retains. */
export const FINISHED_JOBS_MAX = 1000;

interface RegisteredJob {
  readonly job: number;
  readonly node: string;
  readonly label: JobLabel;
  readonly cpus: number;
  readonly placedMs: number;
  startedMs: number | undefined;
  /** When the current outage began. Undefined while the job is connected. */
  disconnectedMs: number | undefined;
  finishedMs: number | undefined;
  /** The process ID on the job's node. */
  pid: number | undefined;
  outcome: string | undefined;
}

/** Returns an empty registry. */
export function createJobRegistry(): JobRegistry {
  return { unfinished: new Map(), finished: [], nextIndex: 0 };
}

/** Adds a placed or pending job, replacing any entry with the same ID. */
export function registerJob(
  { unfinished }: JobRegistry,
  placed: Pick<RegisteredJob, 'job' | 'node' | 'cpus' | 'placedMs'>,
  label: JobLabel = noLabel,
): void {
  unfinished.set(placed.job, {
    job: placed.job,
    node: placed.node,
    label,
    cpus: placed.cpus,
    placedMs: placed.placedMs,
    startedMs: undefined,
    disconnectedMs: undefined,
    finishedMs: undefined,
    pid: undefined,
    outcome: undefined,
  });
}

/** Records a job's process ID and, on the first call, its start time. Ignores unknown jobs. */
export function registerStart(
  { unfinished }: JobRegistry,
  job: number,
  pid: number | undefined,
  nowMs: number,
): void {
  const entry = unfinished.get(job);
  if (!entry) return;
  entry.startedMs ??= nowMs;
  entry.pid = pid;
}

/** Records when a job was disconnected, or with undefined, that it is connected again. */
export function registerConnection(
  { unfinished }: JobRegistry,
  job: number,
  disconnectedMs: number | undefined,
): void {
  const entry = unfinished.get(job);
  if (entry) entry.disconnectedMs = disconnectedMs;
}

/** Moves a job to the list of finished jobs and records its outcome. Ignores unknown jobs. */
export function registerFinish(
  registry: JobRegistry,
  job: number,
  outcome: string | undefined,
  nowMs: number,
): void {
  const entry = registry.unfinished.get(job);
  if (!entry) return;
  registry.unfinished.delete(job);
  entry.disconnectedMs = undefined;
  entry.finishedMs = nowMs;
  entry.outcome = outcome;
  registry.finished[registry.nextIndex] = entry;
  registry.nextIndex = (registry.nextIndex + 1) % FINISHED_JOBS_MAX;
}

/** Returns the running and pending jobs followed by the finished ones, each group newest first. */
export function listJobs(
  { unfinished, finished, nextIndex }: JobRegistry,
  nowMs: number,
): JobReport[] {
  const live = [...unfinished.values()].toReversed();
  const past = [...finished.slice(nextIndex), ...finished.slice(0, nextIndex)].toReversed();
  return [...live, ...past].map((entry) => toJobReport(entry, nowMs));
}

const noLabel: JobLabel = { user: '', command: '' };

function toJobReport(entry: RegisteredJob, nowMs: number): JobReport {
  const { job, node, label, cpus, placedMs, startedMs, disconnectedMs, finishedMs, outcome, pid } =
    entry;
  const secondsAgo = (ms: number): number => (nowMs - ms) / 1000;
  return {
    job,
    node,
    ...label,
    cpus,
    placedSecondsAgo: secondsAgo(placedMs),
    ...(startedMs === undefined ? {} : { startedSecondsAgo: secondsAgo(startedMs) }),
    ...(disconnectedMs === undefined ? {} : { disconnectedSecondsAgo: secondsAgo(disconnectedMs) }),
    ...(finishedMs === undefined ? {} : { finishedSecondsAgo: secondsAgo(finishedMs) }),
    ...(outcome === undefined ? {} : { outcome }),
    ...(pid === undefined ? {} : { pid }),
  };
}
