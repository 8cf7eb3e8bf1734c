/** A batch job, as it was submitted, and what has become of it. A job has one run, or one for each index of its array. */
import { constants } from 'node:os';
import * as v from 'valibot';
import { type Infer, unsigned } from '../core/schema.ts';
import { resourcesSchema } from './resources.ts';
import { parseIndices } from './value-formats.ts';

export type Submission = Infer<typeof submissionSchema>;
export type Streams = Submission['streams'];
export type Signal = Infer<typeof signalSchema>;
export type Run = Infer<typeof runSchema>;

export const signalSchema = v.object({
  signal: v.picklist(Object.keys(constants.signals) as NodeJS.Signals[]),
  /** The script's shell, what srun has started, or all processes. */
  target: v.picklist(['script', 'steps', 'all']),
});

export const submissionSchema = v.object({
  name: v.string(),
  partition: v.string(),
  comment: v.string(),
  /** The path of the script, and its arguments. */
  command: v.array(v.string()),
  directory: v.string(),
  umask: unsigned,
  /** Patterns of file names. */
  streams: v.object({
    input: v.optional(v.string()),
    output: v.optional(v.string()),
    error: v.optional(v.string()),
    isAppended: v.boolean(),
  }),
  /** As --export. */
  exported: v.string(),
  resources: resourcesSchema,
  /** 0: none. */
  limitSeconds: v.number(),
  /** The signal is sent this many seconds before the limit. */
  warning: v.optional(v.object({ ...signalSchema.entries, seconds: v.number() })),
  /** `most` of them run at a time; 0: all. */
  array: v.optional(v.object({ indices: v.array(unsigned), most: v.number() })),
  /** As --dependency. */
  dependency: v.string(),
  isCancelledIfHopeless: v.boolean(),
  isRequeuedIfLost: v.boolean(),
  isHeld: v.boolean(),
  beginMs: v.number(),
  /** The srun of a job in the foreground, which calls dsh itself. */
  caller: v.optional(v.object({ pid: unsigned, startTicks: v.string() })),
});

/** Not `v.record`, which drops variables named `constructor` or `prototype`. */
export const environmentSchema = v.custom<NodeJS.ProcessEnv>(
  (input) =>
    input instanceof Object && Object.values(input).every((each) => typeof each === 'string'),
  'expected environment variables',
);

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

const stateSchema = v.picklist(Object.keys(stateCodes) as State[]);

export const runSchema = v.object({
  /** Its position in the job. */
  at: unsigned,
  state: stateSchema,
  restarts: unsigned,
  isHeld: v.exactOptional(v.boolean()),
  /** DSH_SLURM_RUN, from the moment it waits for a node: the job's id, a dash and a random text. */
  token: v.exactOptional(v.string()),
  /** Its job of dsh. The time tells it from a later one of that name. */
  detached: v.exactOptional(v.object({ name: v.string(), calledMs: v.number() })),
  node: v.exactOptional(v.string()),
  startedMs: v.exactOptional(v.number()),
  endedMs: v.exactOptional(v.number()),
  /** `STATUS:SIGNAL`. */
  exitCode: v.exactOptional(v.string()),
  /** Why the script could not run. */
  reason: v.exactOptional(v.string()),
  /** dsh has refused it, and is asked again at this time. */
  retryMs: v.exactOptional(v.number()),
  isWarned: v.exactOptional(v.boolean()),
  /** It was asked to end, and will then have that state. */
  ending: v.exactOptional(v.object({ state: stateSchema, sinceMs: v.number() })),
});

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
