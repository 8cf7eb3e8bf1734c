/**
 * The registry of running and recently finished jobs that this daemon placed. It is for display
 * only and costs one object per job. Reservations are in `../state/reservation-table.ts`.
 */
import type { JobReport } from '../wire/control-report.ts';
import type { JobLabel } from '../wire/control-request.ts';
import { completeReport } from './job-state.ts';

/** The placements, from which `../daemon/job-list.ts` builds the job list. */
export interface JobRegistry {
  /** Running and pending jobs, by job ID. */
  readonly unfinished: Map<number, RegisteredJob>;
  /** The recently finished jobs, oldest first. */
  readonly finished: RegisteredJob[];
}

/** How many finished jobs the registry retains. */
export const FINISHED_JOBS_MAX = 1000;

interface RegisteredJob {
  readonly job: number;
  /**
   * The job's ID, if it cannot be derived: the job has taken over the reservation of `job`, or
   * has its ID from an earlier daemon.
   */
  readonly id?: string;
  readonly node: string;
  readonly label: JobLabel;
  readonly cpus: number;
  readonly gpus?: number | undefined;
  readonly gpuIndexes?: readonly number[] | undefined;
  readonly placedMs: number;
  startedMs?: number | undefined;
  /** When the current outage began. Undefined while the job is connected. */
  disconnectedMs?: number | undefined;
  finishedMs?: number | undefined;
  /** The process ID on the job's node. */
  pid?: number | undefined;
  outcome?: string | undefined;
}

/** Returns an empty registry. */
export function createJobRegistry(): JobRegistry {
  return { unfinished: new Map(), finished: [] };
}

/** Adds a placed or pending job, replacing any entry with the same ID but keeping its GPUs. */
export function registerJob(
  { unfinished }: JobRegistry,
  placed: Pick<RegisteredJob, 'job' | 'id' | 'node' | 'cpus' | 'gpus' | 'gpuIndexes' | 'placedMs'>,
  label: JobLabel = noLabel,
): void {
  if (label.isInternal) return;
  const previous = unfinished.get(placed.job);
  const gpuIndexes = placed.gpuIndexes ?? previous?.gpuIndexes;
  const gpus = gpuIndexes?.length || placed.gpus || previous?.gpus;
  unfinished.set(placed.job, { label, ...placed, gpus, gpuIndexes });
}

/** Lists a resumed job under the number that an earlier daemon gave it, unless that is not free. */
export function restoreJobId(registry: JobRegistry, job: number, firstJob: number): void {
  const entry = registry.unfinished.get(job);
  const id = `f${firstJob}`;
  // A daemon that has lost its state counts from 1 again, and any client may send any number.
  const isFree = firstJob < job && listPlacements(registry, 0).every((each) => each.id !== id);
  if (entry && isFree) registry.unfinished.set(job, { ...entry, id });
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
  registry.finished.push(entry);
  if (registry.finished.length > FINISHED_JOBS_MAX) registry.finished.shift();
}

/** Returns the running and pending jobs followed by the finished ones, each group newest first. */
export function listPlacements({ unfinished, finished }: JobRegistry, nowMs: number): JobReport[] {
  return [...finished, ...unfinished.values()]
    .toReversed()
    .map((entry) => toJobReport(entry, nowMs));
}

const noLabel: JobLabel = { user: '', command: '' };

function toJobReport(entry: RegisteredJob, nowMs: number): JobReport {
  const { job, node, cpus, gpus, gpuIndexes, placedMs, outcome, pid } = entry;
  const { detached, ...label } = entry.label;
  const secondsAgo = (ms: number | undefined) => (ms === undefined ? ms : (nowMs - ms) / 1000);
  return completeReport({
    ...(entry.id && { id: entry.id }),
    ...(detached && /^\d/.test(detached) && { id: detached }),
    job,
    node,
    ...label,
    cpus,
    gpus,
    gpuIndexes,
    placedSecondsAgo: (nowMs - placedMs) / 1000,
    startedSecondsAgo: secondsAgo(entry.startedMs),
    disconnectedSecondsAgo: secondsAgo(entry.disconnectedMs),
    finishedSecondsAgo: secondsAgo(entry.finishedMs),
    outcome,
    pid,
  });
}
