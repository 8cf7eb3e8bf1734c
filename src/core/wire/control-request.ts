/**
 * Validates the requests of the control protocol (`control.ts`). Any local user can send them, so
 * they are untrusted.
 */
import * as v from 'valibot';
import { grantedGpuSchema } from '../gpus.ts';
import { type Infer, parseJson, unsigned, validate } from '../schema.ts';
import { cleanText } from '../text/clean-text.ts';
import { buildProfileSchema } from './build-profile.ts';
import { jobReportSchema } from './control-report.ts';
import {
  cpusSchema,
  mountNeedSchema,
  LABEL_COMMAND_MAX,
  LABEL_OUTCOME_MAX,
  LABEL_USER_MAX,
  type JobConstraints,
  constraintsSchema,
  WARM_NODES_MAX,
} from './constraints.ts';

/** A valid request, or the reason why it was rejected. */
export type DecodedRequest =
  | { readonly ok: true; readonly request: ControlRequest }
  | { readonly ok: false; readonly reason: string; readonly id?: number };

/**
 * Decodes one request line. If the request is rejected but has a valid `id`, the result includes
 * that `id`, so that the error response can refer to the request.
 */
export function decodeControlRequest(line: string): DecodedRequest {
  const value = parseJson(line);
  if (value === undefined) return { ok: false, reason: 'not a line of JSON' };
  const result = validate(requestSchema, value);
  if (result.ok) return { ok: true, request: result.value };
  const reason = `malformed request: ${result.reason}`;
  return v.is(objectWithId, value) ? { ok: false, reason, id: value.id } : { ok: false, reason };
}

/** A request from a client to the daemon. */
export type ControlRequest =
  | Infer<typeof requestSchema>
  /**
   * An internal request, which dshd creates when someone asks for the best node on TCP port 8282.
   * The control socket does not accept it.
   */
  | { readonly op: 'best'; readonly id: number; readonly constraints: JobConstraints };

/**
 * Who started a job and what it runs. The client supplies these values, except for `user` and
 * `clientUid`, which dshd takes from the kernel (`dshd/sockets/peer-user.ts`).
 */
export type JobLabel = Infer<typeof labelSchema>;

/** A request ID. The client chooses it, and the response repeats it. */
const id = unsigned;
const job = unsigned;
const objectWithId = v.object({ id });

/** A process ID. On Linux, they go up to 2^22. */
const pid = ignoreIfInvalid(v.pipe(unsigned, v.minValue(1), v.maxValue(2 ** 22)));

const labelSchema = v.object({
  user: v.fallback(displayText(LABEL_USER_MAX), ''),
  /** The command line, or as much of it as the job's owner chooses to show. May be empty. */
  command: v.fallback(displayText(LABEL_COMMAND_MAX), ''),
  /**
   * The process ID of the job's client, which runs on the same node as the daemon. The client may
   * since have replaced itself with the command (exec).
   */
  clientPid: pid,
  /** When that process started, in clock ticks since boot. This tells it from a later one. */
  clientStartTicks: ignoreIfInvalid(unsigned),
  /** The user ID of the connection on which the job was requested. */
  clientUid: ignoreIfInvalid(unsigned),
  /** The ID of a detached job, such as `41_4`. */
  detached: ignoreIfInvalid(displayText(LABEL_USER_MAX)),
  /** Marks one of dsh's own commands, which no job list shows. */
  isInternal: ignoreIfInvalid(v.boolean()),
});

/**
 * A job's optional label. Arrays are rejected explicitly, because `v.object` accepts one as an
 * object without fields.
 */
const label = ignoreIfInvalid(
  v.pipe(
    v.unknown(),
    v.check((input) => !Array.isArray(input)),
    labelSchema,
  ),
);

/**
 * The remote nodes on which the client can start a command without a login or a mount. If it is
 * missing, the client cannot tell, and no node is penalized for being cold.
 */
const warmNodes = v.optional(v.pipe(v.array(v.string()), v.maxLength(WARM_NODES_MAX)));

const publishedText = displayText(LABEL_COMMAND_MAX);
const publishedJob = v.object({
  ...v.omit(v.object(jobReportSchema.entries), ['clientPid', 'clientStartTicks', 'clientUid'])
    .entries,
  id: v.pipe(publishedText, v.regex(/^(?:.+:)?\d/)),
  node: publishedText,
  command: publishedText,
  name: v.optional(publishedText),
  reason: v.optional(publishedText),
  outcome: v.optional(displayText(LABEL_OUTCOME_MAX)),
});

/**
 * The schema of a request on the control socket. The variants are tried in order, so the requests
 * that every job makes come first.
 */
const requestSchema = v.variant('op', [
  v.object({
    op: v.literal('place'),
    id,
    constraints: v.pipe(constraintsSchema, v.transform(dropInapplicableFractionalFlag)),
    label,
    /**
     * Whether the next ordinary request with the same `label.user` and `label.detached` takes the
     * job over.
     */
    isProvisional: v.exactOptional(v.literal(true)),
    warmNodes,
    profile: ignoreIfInvalid(buildProfileSchema),
  }),
  /**
   * Reports that a job has finished. `outcome` is as in `JobReport`. `pid` is present if the client
   * sent no `started` request.
   */
  v.object({
    op: v.literal('finished'),
    job,
    outcome: ignoreIfInvalid(v.pipe(displayText(LABEL_OUTCOME_MAX), v.nonEmpty())),
    pid,
    /** Keeps the reservation for a `reused` request. Another `finished` releases it. */
    keepsReservation: v.optional(v.literal(true)),
    /** Releases a provisional placement only for this task, because it may have passed on to the next. */
    detached: v.optional(v.string()),
  }),
  /** Makes a new command take over the reservation of `job`. It is reported under that number. */
  v.object({ op: v.literal('reused'), job, label }),
  /** Reports that a job has started. `pid` is the command's process ID on its node. */
  v.object({ op: v.literal('started'), job, pid }),
  /**
   * Reports that the job did not start because its node is unreachable. For a while, the daemon
   * avoids that node when it places jobs that were requested over the same control connection.
   */
  v.object({ op: v.literal('unreachable'), job }),
  /**
   * Reports that the connection to the job's node has been down for `disconnectedMs`. Without that
   * field, the connection is restored.
   */
  v.object({ op: v.literal('connection'), job, disconnectedMs: v.optional(unsigned) }),
  /**
   * Registers a job that is already running, after the daemon has restarted. The response is
   * `placed`, with a new job ID. This is unrelated to `dshctl resume`, which sends `undrain`.
   */
  v.object({
    op: v.literal('resume'),
    id,
    node: v.string(),
    cpus: cpusSchema,
    memoryBytes: unsigned,
    /** The ID of the resource lock that the job holds. */
    lockId: v.exactOptional(v.pipe(unsigned, v.minValue(1), v.maxValue(2 ** 32 - 1))),
    /** The job's GPUs, which count toward its user's fair share. */
    gpus: v.optional(v.array(grantedGpuSchema)),
    /** The number that users know the job by, from the daemon that placed it. */
    firstJob: v.optional(unsigned),
    /** How long the job has been running. */
    runMs: unsigned,
    pid,
    label,
  }),
  /**
   * Removes the detached jobs with the IDs in `removed` from the job list, and then adds or replaces
   * `jobs`. Invalid jobs are skipped. Unfinished jobs stay listed until the connection closes.
   */
  v.object({
    op: v.literal('publish'),
    user: displayText(LABEL_USER_MAX),
    jobs: v.pipe(
      v.array(ignoreIfInvalid(publishedJob)),
      v.transform((jobs) => jobs.filter((each) => each !== undefined)),
    ),
    removed: v.array(publishedText),
  }),
  /** Asks how the node was chosen for a job that this daemon placed recently. */
  v.object({ op: v.literal('explain'), id, job }),
  v.object({ op: v.literal('nodes'), id, warmNodes, mount: mountNeedSchema }),
  v.object({ op: v.literal('jobs'), id }),
  v.object({ op: v.literal('counters'), id }),
  v.object({ op: v.literal('about'), id }),
  v.object({ op: v.literal('drain'), id }),
  v.object({ op: v.literal('undrain'), id }),
]);

/**
 * Makes a field optional and discards an invalid value. A job must not fail because of a
 * display-only field.
 */
function ignoreIfInvalid<Schema extends v.GenericSchema>(schema: Schema) {
  return v.fallback(v.optional(schema), () => undefined);
}

/** Returns a schema for a string that is truncated and stripped of control characters. */
function displayText(charactersMax: number) {
  return v.pipe(
    v.string(),
    v.transform((text) => cleanText(text, charactersMax)),
  );
}

/** Drops `isFractional` unless the job requests exactly one GPU. */
function dropInapplicableFractionalFlag(
  constraints: v.InferOutput<typeof constraintsSchema>,
): JobConstraints {
  if (constraints.wait?.gpus !== 1) delete constraints.wait?.isFractional;
  return constraints;
}
