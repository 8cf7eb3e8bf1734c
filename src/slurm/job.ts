/** A batch job, as it was submitted, and what has become of it. A job has one run, or one for each index of its array. */
import type { TreeProcess } from '../node/process-tree.ts';
import type { Resources } from './resources.ts';
import { parseIndices } from './values.ts';

export interface Submission {
  readonly name: string;
  readonly partition: string;
  readonly comment: string;
  /** The path of the script, and its arguments. */
  readonly command: readonly string[];
  readonly directory: string;
  readonly umask: number;
  readonly streams: Streams;
  /** As --export. */
  readonly exported: string;
  readonly resources: Resources;
  /** 0: none. */
  readonly limitSeconds: number;
  /** It is sent so long before the limit. */
  readonly warning: (Signal & { readonly seconds: number }) | undefined;
  /** `most` of them run at a time; 0: all. */
  readonly array: { readonly indices: readonly number[]; readonly most: number } | undefined;
  /** As --dependency. */
  readonly dependency: string;
  readonly isCancelledIfHopeless: boolean;
  readonly isRequeuedIfLost: boolean;
  readonly isHeld: boolean;
  readonly beginMs: number;
  /** The srun of a job in the foreground. That calls dsh itself. */
  readonly caller?: TreeProcess | undefined;
}

/** Patterns of file names. */
export interface Streams {
  readonly input: string | undefined;
  readonly output: string | undefined;
  readonly error: string | undefined;
  readonly isAppended: boolean;
}

export interface Signal {
  readonly signal: NodeJS.Signals;
  /** The script's shell, what srun has started, or all processes. */
  readonly target: 'script' | 'steps' | 'all';
}

export interface Job extends Submission {
  readonly id: number;
  readonly submittedMs: number;
  readonly runs: Run[];
}

export const stateCodes = {
  PENDING: 'PD',
  RUNNING: 'R',
  COMPLETED: 'CD',
  FAILED: 'F',
  CANCELLED: 'CA',
  TIMEOUT: 'TO',
  NODE_FAIL: 'NF',
} as const;

export type State = keyof typeof stateCodes;

export interface Run {
  /** Its position in the job. */
  readonly at: number;
  readonly state: State;
  readonly restarts: number;
  readonly isHeld?: boolean;
  /** DSH_SLURM_RUN, from the moment it waits for a node: the job's id, a dash and a random text. */
  readonly token?: string;
  /** Its job of dsh. The time tells it from a later one of that name. */
  readonly detached?: { readonly name: string; readonly calledMs: number };
  readonly node?: string;
  readonly startedMs?: number;
  readonly endedMs?: number;
  /** `STATUS:SIGNAL`. */
  readonly exitCode?: string;
  /** Why the script could not run. */
  readonly reason?: string;
  /** dsh has refused it, and is asked again at this time. */
  readonly retryMs?: number;
  readonly isWarned?: boolean;
  /** It was asked to end, and will then have that state. */
  readonly ending?: { readonly state: State; readonly sinceMs: number };
}

export interface JobRun {
  readonly job: Job;
  readonly run: Run;
}

export function listRuns(jobs: readonly Job[]): readonly JobRun[] {
  return jobs.flatMap((job) => job.runs.map((run) => ({ job, run })));
}

export function hasEnded({ state }: Run): boolean {
  return state !== 'PENDING' && state !== 'RUNNING';
}

/** It waits for a node, or runs. */
export function isLive(run: Run): boolean {
  return run.token !== undefined && !hasEnded(run);
}

/** SLURM_JOB_ID. The runs of an array have the numbers after that of the whole. */
export function numberOf({ job, run }: JobRun): number {
  return job.array ? job.id + 1 + run.at : job.id;
}

export function indexOf({ job, run }: JobRun): number | undefined {
  return job.array?.indices[run.at];
}

/** `17` or `17_3`. */
export function nameOf(each: JobRun): string {
  return each.job.array ? `${each.job.id}_${indexOf(each)}` : String(each.job.id);
}

/** The runs that `17`, `17_3` or `17_[1-5]` names. Throws if the text is none of these. */
export function findRuns(
  text: string,
  findJob: (number: number) => Job | undefined,
): readonly JobRun[] {
  const [, digits, ranges] = /^(\d{1,15})(?:_\[?([\d,:-]+)(?:%\d+)?\]?|_\*)?$/.exec(text) ?? [];
  if (digits === undefined) throw new Error(`Invalid job id ${text}`);
  const job = findJob(Number(digits));
  if (!job) return [];
  if (job.id !== Number(digits)) {
    const run =
      job.array && ranges === undefined ? job.runs[Number(digits) - job.id - 1] : undefined;
    return run ? [{ job, run }] : [];
  }
  const indices = new Set(parseIndices(ranges ?? ''));
  return listRuns([job]).filter((each) => ranges === undefined || indices.has(indexOf(each)!));
}
