/**
 * The protocol of the job service's Unix socket, and of a batch job's channel to the service.
 * The C client uses `job-frames.ts` instead.
 *
 * A request is one line of JSON, with an `op` and a unique `key`. A client that loses its connection
 * repeats the request with the same key, and the service applies it only once.
 *
 * A response is the line `KEY STATUS BODY`. If STATUS is 0, BODY is JSON.
 * Otherwise STATUS is an exit status of dsh, and BODY is an error message.
 *
 * Batch jobs outlive upgrades, and submissions are stored, so new fields must be optional.
 */
import * as v from 'valibot';
import { type Infer, unsigned } from '../schema.ts';
import { constraintsSchema } from './constraints.ts';

/** A request to the job service, without its key. */
export type JobServiceRequest<Op = string> = Extract<
  Infer<typeof requestSchema>,
  { readonly op: Op }
>;
/** The part of a job that the service schedules by, and that clients may list. */
export type Submission = Infer<typeof submissionSchema>;
/** The part of a job that only its supervisor gets. Its strings hold one byte per character. */
export type Launch = Infer<typeof launchSchema>;
/** A signal, and which processes of a batch job receive it. */
export type JobSignal = Infer<typeof signalSchema>;
/** What to do with a task. */
export type Change = JobServiceRequest<'change'>['change'];
/** How an attempt has ended. */
export interface AttemptResult {
  /** The kind of ending. `unknown` means that the supervisor has died, as in a reboot. */
  readonly kind: 'exited' | 'killed' | 'lost' | 'timed-out' | 'not-started' | 'unknown';
  /** The exit status as a shell reports it. */
  readonly status: number;
  readonly message?: string | undefined;
  /** Set if the command has not started, and never can. */
  readonly isFinal?: boolean;
  /** Set if the outcome is unknown, but whatever the command has written is still on its node. */
  readonly hasResults?: boolean;
}

/** The maximum length of a request line, which may contain a batch script. */
export const JOB_REQUEST_BYTES_MAX = 32 * 1024 * 1024;

const bytes = v.pipe(v.string(), v.excludes('\0'));
const ids = v.array(v.string());
/** The keys of a process and its ancestors, in that order (`src/clients/jobs/submitters.ts`). */
const lineage = v.pipe(v.array(v.pipe(v.string(), v.maxLength(80))), v.maxLength(10_000));
const caller = v.object({ pid: unsigned, pidNamespace: unsigned });

const signalSchema = v.object({
  signal: v.pipe(unsigned, v.minValue(1), v.maxValue(31)),
  /**
   * The processes that get the signal: the batch script's shell, the steps that srun has started,
   * or all. `command` is the script, or the step of a job that has none.
   */
  target: v.picklist(['script', 'steps', 'all', 'command']),
});

const submissionSchema = v.object({
  name: v.optional(v.string()),
  /** The start of the command line. Like `directory`, it is for display only. */
  command: v.string(),
  directory: v.string(),
  constraints: constraintsSchema,
  remoteShell: v.string(),
  /** The indices of a job array, such as `0-99%8`. */
  array: v.optional(v.string()),
  /** The conditions for starting, such as `afterok:17`. May be empty. */
  dependency: v.string(),
  /** The state of a task whose dependency cannot be satisfied. */
  ifUnsatisfiable: v.picklist(['pending', 'canceled', 'failed']),
  /** How often a lost task is requeued. */
  retries: unsigned,
  /** Whether the job was handed over with `--detach=NODE`. */
  hasSnapshot: v.optional(v.boolean()),
  /** The lowest ID to give the job. A recreated node would repeat those that the caller still uses. */
  minimumId: v.optional(unsigned),
  isHeld: v.optional(v.boolean()),
  /** The earliest start, in milliseconds since 1970. */
  beginMs: v.optional(v.number()),
  /** The settings of a batch job. Present if the command is the runner in `native/client/batch`. */
  batch: v.optional(
    v.object({
      /** The time limit, or 0 for none. */
      limitSeconds: unsigned,
      /** The signal to send `seconds` before the time limit. */
      warning: v.optional(v.object({ ...signalSchema.entries, seconds: unsigned })),
      /** The srun process whose exit cancels the job. */
      owner: v.optional(v.object({ pid: unsigned, startTicks: v.string() })),
      /** The job's Slurm options, which only `src/slurm` interprets. */
      options: v.unknown(),
    }),
  ),
});

const launchSchema = v.object({
  /** The arguments of dsh itself. Empty for a batch job. */
  arguments: v.array(bytes),
  /** The job's environment, as `NAME=value` entries. */
  environment: v.array(bytes),
  directory: bytes,
  umask: unsigned,
  nice: v.pipe(v.number(), v.integer()),
  /** The soft and hard value of each resource limit, in the kernel's order; -1 means unlimited. */
  limits: v.array(v.tuple([v.number(), v.number()])),
  script: v.optional(v.string()),
  /** Whether input was redirected to the submitter. Reading stdin then fails in the job. */
  hasWithheldInput: v.optional(v.boolean()),
  /** Whether the environment has been erased, so that the job cannot run again. */
  isErased: v.optional(v.boolean()),
});

/** Validates the fields that all requests have. */
export const envelopeSchema = v.object({
  key: v.pipe(v.string(), v.regex(/^[\w-]{1,40}$/)),
  /** The `NAME=value` entries that locate the ssh credentials of the client's login. */
  credentials: v.optional(v.array(bytes), []),
  /** The client, if it would start another service should this one exit. */
  caller: v.optional(caller),
});

/** Validates a `JobServiceRequest`. */
export const requestSchema = v.variant('op', [
  /** Adds a job, and responds with its ID. */
  v.object({
    op: v.literal('submit'),
    caller,
    submission: submissionSchema,
    launch: launchSchema,
    submitters: v.optional(lineage),
  }),
  /**
   * Responds with jobs, each with only its selected tasks. By default, these are the unfinished
   * tasks, and the last `limit` that have finished since `sinceMs`.
   */
  v.object({
    op: v.literal('list'),
    ids: v.optional(ids),
    /** Selects the jobs and followed jobs with these names, in addition to those of `ids`. */
    names: v.optional(v.array(v.string())),
    /** Selects the last job and all followed jobs, one of which is the user's latest. */
    isLatest: v.optional(v.boolean()),
    /** Selects the jobs that the first of these which has submitted any has not acknowledged. */
    shells: v.optional(lineage),
    sinceMs: v.optional(v.number()),
    limit: v.optional(unsigned),
    /** Includes the followed jobs, after waiting at most this long for their nodes. */
    pollWaitMs: v.optional(unsigned),
  }),
  /** Follows a job that was handed over to `node` from `directory`, or has been rerun there. */
  v.object({
    op: v.literal('follow'),
    node: v.string(),
    /** The ssh destination of a standalone host, which no daemon knows. */
    destination: v.optional(v.string()),
    /** What that destination has led to at the submission (`src/ssh/host-identity.ts`). */
    identity: v.optional(v.string()),
    id: unsigned,
    ...v.pick(submissionSchema, ['name', 'directory', 'remoteShell']).entries,
    /** When the job was submitted, by the local clock, unlike the time in the node's record. */
    submittedMs: v.optional(v.number()),
    /** The environment with which to reach the node. `callJobService` adds it. */
    environment: v.optional(v.array(bytes)),
    submitters: v.optional(lineage),
  }),
  /** Forgets the unfinished jobs that were handed over to these nodes. */
  v.object({ op: v.literal('unfollow'), nodes: v.array(v.string()) }),
  /** Erases the environments of these jobs and followed jobs from the disk. */
  v.object({ op: v.literal('erase'), ids }),
  /**
   * Lets these jobs use other versions of their copied environments. Each path ends with a version
   * (`src/handover/node/store.ts`).
   */
  v.object({ op: v.literal('upgrade'), ids, environments: v.array(bytes) }),
  /** Deletes finished jobs and their logs. Responds for each ID with the reason of a refusal, or null. */
  v.object({ op: v.literal('delete'), ids }),
  /** Responds as `list` does, but only when all selected tasks have started or finished. */
  v.object({ op: v.literal('wait'), ids, until: v.picklist(['started', 'finished']) }),
  /**
   * Records that the outcomes of these jobs have been reported to the processes of `lineage`. It skips
   * the jobs that none of `shells` has submitted, whose own submitters must still learn of them.
   */
  v.object({ op: v.literal('acknowledge'), ids, shells: lineage, lineage }),
  /** Responds with the IDs of the tasks to which the change has applied. */
  v.object({
    op: v.literal('change'),
    ids,
    change: v.union([
      v.picklist(['cancel', 'requeue', 'rerun', 'rerun-failed', 'resume', 'hold', 'release']),
      /** Sends a signal. With `cancels`, the task also counts as canceled, whenever it exits. */
      v.object({ ...signalSchema.entries, cancels: v.optional(v.boolean()) }),
    ]),
    /** For a change that runs the jobs again, their new submitters. */
    submitters: v.optional(lineage),
  }),
  /** Responds with the channel's own job and task. Valid only on a channel. */
  v.object({ op: v.literal('describe') }),
  /** The requests of a batch job's runner (`src/slurm/attempt-plan.ts`). Valid only on a channel. */
  v.object({ op: v.literal('start'), strings: v.string() }),
  v.object({ op: v.literal('explain'), strings: v.string() }),
]);

/** The key of a response on a channel that carries a `JobSignal`. */
export const SIGNAL_KEY = 'signal';
/** The key of a response on a channel that means that the service has restarted. */
export const RESET_KEY = 'reset';

/** Formats a successful response, with its newline. */
export function encodeResponse(key: string, body: unknown): string {
  return `${key} 0 ${JSON.stringify(body ?? null)}\n`;
}

/** Splits a response line. The key of a malformed line is empty. */
export function decodeResponse(line: string): { key: string; isOk: boolean; body: string } {
  const [prefix = '', key = '', status] = /^(\S+) (\d+) /.exec(line) ?? [];
  return { key, isOk: status === '0', body: line.slice(prefix.length) };
}
