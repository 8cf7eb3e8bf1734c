/**
 * The control protocol on the daemon's Unix socket: one JSON object per line, in both directions.
 *
 * Every request (`control-request.ts`) has an `op`. The requests `started`, `reused`, `connection`,
 * `finished`, `unreachable` and `publish` get no response. Every other request carries an `id` and
 * gets one response with the same `id`. Responses may arrive in any order. A `place` request may
 * get `pending` responses before its final one. A malformed line gets an `error` response. Closing
 * the connection releases all jobs that were placed through it.
 *
 * There are two sockets. Any local user may connect to the control socket. The administrator's
 * socket has the same path plus `.admin`. Only root and the user that the daemon runs as can open
 * that socket, which additionally accepts `drain` and `undrain`.
 */
import * as v from 'valibot';
import { type Gpu, grantedGpuSchema } from '../gpus.ts';
import { type Infer, nonNegative, parseJson, unsigned } from '../schema.ts';
import type { DaemonInfo, Counters, DecisionReport, JobReport } from './control-report.ts';
import type { ControlRequest } from './control-request.ts';
import type { NodeStatus } from './node-status.ts';
import { lockGrantSchema } from './allocation.ts';

/** The maximum length of a request line. */
export const CONTROL_REQUEST_BYTES_MAX = 262_144;
/**
 * The maximum length of a response line. It is enough for the node list of the largest allowed
 * cluster, and for the longest job list.
 */
export const CONTROL_REPLY_BYTES_MAX = 48 * 1024 * 1024;

/** The suffix that turns the control socket's path into that of the administrator's socket. */
export const ADMIN_SUFFIX = '.admin';

/** Returns whether only the administrator's socket accepts a request. */
export function isAdministratorRequest(request: ControlRequest) {
  return request.op === 'drain' || request.op === 'undrain';
}

/** Decodes a line that the daemon sent. Returns undefined if it is not a valid response. */
export function decodeControlReply(line: string): ControlReply | undefined {
  const result = v.safeParse(replySchema, parseJson(line), { abortEarly: true });
  return result.success ? result.output : undefined;
}

/** A response from the daemon to a client. */
export type ControlReply = Infer<typeof replySchema>;
/** Where a job was placed. */
export type Placement = Omit<Extract<ControlReply, { op: 'placed' }>, 'op' | 'id'>;

const id = unsigned;

/** An ssh destination. It becomes an argument of ssh, so it must never look like an option. */
const destination = v.pipe(v.string(), v.regex(/^[^-]/));
const objectWithDestination = v.object({ destination });
const anyObject = v.object({});

/**
 * Accepts any object, so that the reports of `control-report.ts` pass through unvalidated. This is
 * safe, because clients already trust the daemon to decide which node runs a command. Skipping
 * validation lets a newer daemon add fields and states, and saves the agent from loading the report
 * schemas.
 */
const isObject = (input: unknown): boolean => v.is(anyObject, input);
/** Accepts a `NodeStatus` after validating only its ssh destination. */
const uncheckedNodeStatus = v.custom<NodeStatus>((input) => v.is(objectWithDestination, input));

const replySchema = v.variant('op', [
  v.object({
    op: v.literal('placed'),
    id,
    job: unsigned,
    node: v.string(),
    destination,
    /** True if the chosen node is the daemon's own. */
    isLocal: v.boolean(),
    /** The reason why no other node is usable, if that is why the job runs locally. */
    isolation: v.exactOptional(v.string()),
    /** The round-trip time to a remote node. */
    rttMs: v.exactOptional(nonNegative),
    /** The node's `nice=` attribute in the cluster file. */
    nice: v.exactOptional(unsigned),
    /** The CPUs that an exclusive job has received. */
    cpus: v.exactOptional(unsigned),
    /** The only GPUs that the job may use. */
    gpus: v.exactOptional(v.array(grantedGpuSchema)),
    /**
     * The state of the node's GPUs, if it has any and the job gets none, so that the job can avoid
     * them.
     */
    nodeGpus: v.exactOptional(v.array(v.custom<Gpu>(isObject))),
    /** The resource lock that the job must take, if any. */
    lock: v.exactOptional(lockGrantSchema),
    /** The best of the nodes that a build could use if the client warmed them up. */
    nodesToWarm: v.exactOptional(v.array(v.string())),
    /** For how long the client may pass the reservation on to further recipe commands. */
    reusableMs: v.exactOptional(unsigned),
  }),
  /**
   * Reports that the job is pending. `placed` or `refused` will follow with the same `id`. The
   * daemon repeats this response whenever the reason changes. The client can withdraw the job by
   * sending `finished`.
   */
  v.object({ op: v.literal('pending'), id, job: unsigned, reason: v.string() }),
  /**
   * Refuses a job. `isSubmitOnly` is set if the local node is submit-only and the request does not
   * exclude it.
   */
  v.object({
    op: v.literal('refused'),
    id,
    reason: v.string(),
    isSubmitOnly: v.exactOptional(v.literal(true)),
  }),
  v.object({ op: v.literal('best'), id, node: uncheckedNodeStatus }),
  v.object({ op: v.literal('nodes'), id, nodes: v.array(uncheckedNodeStatus) }),
  v.object({ op: v.literal('explained'), id, decision: v.custom<DecisionReport>(isObject) }),
  v.object({ op: v.literal('counters'), id, counters: v.custom<Counters>(isObject) }),
  v.object({ op: v.literal('jobs'), id, jobs: v.array(v.custom<JobReport>(isObject)) }),
  v.object({ op: v.literal('about'), id, about: v.custom<DaemonInfo>(isObject) }),
  v.object({ op: v.literal('done'), id }),
  /** Reports an error, with the request's `id` if that was valid. */
  v.object({ op: v.literal('error'), id: v.exactOptional(id), reason: v.string() }),
]);
