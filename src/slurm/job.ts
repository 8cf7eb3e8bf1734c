/**
 * The data model of batch jobs. A _run_ is one execution of a job's script: an ordinary job has one
 * run, and a job array has one per index. The _scheduler_ (`scheduler.ts`) is a background process
 * that _dispatches_ each run: it passes the run to dsh, which queues it for a node. A requeued run
 * is dispatched again, as a new _attempt_.
 *
 * These schemas define the format of the spool (`spool.ts`), the directory that stores the jobs.
 * The spool outlives an upgrade of dsh, so renaming a field makes existing spools unreadable.
 */
import { constants } from 'node:os';
import * as v from 'valibot';
import { type Infer, unsigned } from '../core/schema.ts';
import { resourcesSchema } from './resources.ts';
import { parseIndices } from './value-formats.ts';

/** A job as the user submitted it. */
export type Submission = Infer<typeof submissionSchema>;
/** The files for a job's stdin, stdout and stderr. */
export type Streams = Submission['streams'];
/** A signal, and which of a job's processes receive it. */
export type Signal = Infer<typeof signalSchema>;
/** The state of one run of a job. */
export type Run = Infer<typeof runSchema>;

/** Validates a `Signal`. */
export const signalSchema = v.object({
  signal: v.picklist(Object.keys(constants.signals) as NodeJS.Signals[]),
  /** The recipients: the batch script's shell, the steps that srun started, or all processes. */
  target: v.picklist(['script', 'steps', 'all']),
});

/** Validates a `Submission`. */
export const submissionSchema = v.object({
  /** The job name, from --job-name. */
  name: v.string(),
  partition: v.string(),
  comment: v.string(),
  /**
   * The script's path, followed by its arguments. Empty if the script came from stdin or --wrap.
   */
  command: v.array(v.string()),
  directory: v.string(),
  umask: unsigned,
  /** Filename patterns, such as `slurm-%j.out`. */
  streams: v.object({
    input: v.optional(v.string()),
    output: v.optional(v.string()),
    error: v.optional(v.string()),
    isAppended: v.boolean(),
  }),
  /** The value of --export. */
  exported: v.string(),
  resources: resourcesSchema,
  /** The time limit, or 0 for none. */
  limitSeconds: v.number(),
  /** From --signal: the signal to send `seconds` before the time limit. */
  warning: v.optional(v.object({ ...signalSchema.entries, seconds: v.number() })),
  /** The job array. At most `concurrencyLimit` of its runs execute at once; 0 means no limit. */
  array: v.optional(v.object({ indices: v.array(unsigned), concurrencyLimit: v.number() })),
  /** The value of --dependency. */
  dependency: v.string(),
  /** From --kill-on-invalid-dep: cancel the job if its dependency is unsatisfiable. */
  isCanceledIfUnsatisfiable: v.boolean(),
  /** From --requeue: run the job again if its node fails. */
  isRequeuedIfLost: v.boolean(),
  isHeld: v.boolean(),
  /** From --begin: the earliest start time, in milliseconds since the epoch, or 0 for none. */
  beginMs: v.number(),
  /**
   * The srun process that submitted the job. This field is set only for a _foreground job_, which
   * comes from srun rather than sbatch. The scheduler does not invoke dsh for such a job; srun
   * does.
   */
  foregroundSrun: v.optional(v.object({ pid: unsigned, startTicks: v.string() })),
});

/**
 * Validates an environment. Avoids `v.record`, which drops variables named `constructor` or
 * `prototype`.
 */
export const environmentSchema = v.custom<NodeJS.ProcessEnv>(
  (input) =>
    input instanceof Object && Object.values(input).every((each) => typeof each === 'string'),
  'expected environment variables',
);

/** A job in the spool, with the current state of its runs. */
export interface Job extends Submission {
  readonly id: number;
  readonly submittedMs: number;
  readonly runs: Run[];
}

/** Slurm's job states and their abbreviations. */
export const stateCodes = {
  PENDING: 'PD',
  RUNNING: 'R',
  COMPLETED: 'CD',
  FAILED: 'F',
  CANCELLED: 'CA',
  TIMEOUT: 'TO',
  NODE_FAIL: 'NF',
} as const;

/** The name of a Slurm job state, such as `PENDING`. */
export type State = keyof typeof stateCodes;

const stateSchema = v.picklist(Object.keys(stateCodes) as State[]);

/** Validates a `Run`. */
export const runSchema = v.object({
  /** The run's position in `Job.runs`. */
  position: unsigned,
  state: stateSchema,
  restarts: unsigned,
  isHeld: v.exactOptional(v.boolean()),
  /**
   * Identifies the current attempt. The token consists of the job ID, a dash and a random string.
   * It is set when the run is dispatched, and passed to the job as DSH_SLURM_RUN.
   */
  token: v.exactOptional(v.string()),
  /**
   * Identifies the `dsh --detach` job that executes the run, by its dsh job ID and submission time.
   * The time distinguishes that job from a later one that reuses the ID.
   */
  detached: v.exactOptional(v.object({ id: v.string(), submittedMs: v.number() })),
  node: v.exactOptional(v.string()),
  startedMs: v.exactOptional(v.number()),
  finishedMs: v.exactOptional(v.number()),
  /** The exit status and the number of the fatal signal, as Slurm prints them: `STATUS:SIGNAL`. */
  exitCode: v.exactOptional(v.string()),
  /** The error message that explains why the script could not run. This is not a pending reason. */
  reason: v.exactOptional(v.string()),
  /**
   * When to dispatch the run again, in milliseconds since the epoch. Set after dsh has rejected the
   * run or the run's node has failed.
   */
  retryMs: v.exactOptional(v.number()),
  /** Whether the --signal warning (`Submission.warning`) has been sent. */
  isWarned: v.exactOptional(v.boolean()),
  /**
   * Set once the run has been told to terminate. `state` is the state that the run enters after it
   * has exited, and `sinceMs` is the time of the request.
   */
  termination: v.exactOptional(v.object({ state: stateSchema, sinceMs: v.number() })),
});

/** A run together with its job. */
export interface JobRun {
  readonly job: Job;
  readonly run: Run;
}

/** Returns all runs of the given jobs, in order. */
export function listRuns(jobs: readonly Job[]): readonly JobRun[] {
  return jobs.flatMap((job) => job.runs.map((run) => ({ job, run })));
}

/** Returns whether a run is in a terminal state. */
export function isFinished({ state }: Run): boolean {
  return state !== 'PENDING' && state !== 'RUNNING';
}

/**
 * Returns whether a run has been dispatched to dsh and has not finished: it is queued for a node,
 * or running.
 */
export function isDispatched(run: Run): boolean {
  return run.token !== undefined && !isFinished(run);
}

/**
 * Returns a run's SLURM_JOB_ID, which sacct calls JobIDRaw. The runs of a job array get the numbers
 * that follow the array's own ID.
 */
export function rawJobId({ job, run }: JobRun): number {
  return job.array ? job.id + 1 + run.position : job.id;
}

/** Returns a run's array index, or undefined if the job is not an array. */
export function arrayIndex({ job, run }: JobRun): number | undefined {
  return job.array?.indices[run.position];
}

/** Returns a run's ID as Slurm prints it: `17`, or `17_3` in a job array. */
export function formatRunId(jobRun: JobRun): string {
  return jobRun.job.array ? `${jobRun.job.id}_${arrayIndex(jobRun)}` : String(jobRun.job.id);
}

/**
 * Returns the runs that an ID such as `17`, `17_3` or `17_[1-5]` selects.
 *
 * @throws If `text` has none of these forms.
 */
export function findRuns(
  text: string,
  findJob: (id: number) => Job | undefined,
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
  return listRuns([job]).filter(
    (jobRun) => ranges === undefined || indices.has(arrayIndex(jobRun)!),
  );
}
