/**
 * The protocol on the daemon's Unix socket: one JSON object a line, in both directions.
 *
 * Each request (`control-request.ts`) has an `op`. `started`, `ended` and `unreachable` get no answer. The others carry
 * an `id` and get one line with the same `id`, in any order. `place` may get `waiting` lines first. A malformed line gets an `error`.
 * When a connection closes, its unfinished jobs end: the connection is the lease of its jobs.
 *
 * There are two sockets. Every user of this host may use SOCKET. SOCKET.admin also accepts
 * `drain` and `undrain`; only root and the daemon's own user can open it.
 */
import * as v from 'valibot';
import { gpuSchema, grantedGpuSchema } from '../gpus.ts';
import { type Infer, nonNegative, parseJson, unsigned } from '../schema.ts';
import type { About, Counters, DecisionReport, JobReport } from './control-report.ts';
import type { ControlRequest } from './control-request.ts';

export const CONTROL_REQUEST_BYTES_MAX = 65_536;
/** Enough for a list of more nodes than a cluster file may have. */
export const CONTROL_REPLY_BYTES_MAX = 16 * 1024 * 1024;

/** The suffix of the administrator's socket. */
export const ADMIN_SUFFIX = '.admin';

/** Operations for root and the daemon's own user only. */
export const administratorOps: readonly ControlRequest['op'][] = ['drain', 'undrain'];

/** Decodes a line that the daemon sent. Returns undefined if it is not a valid reply. */
export function decodeControlReply(line: string): ControlReply | undefined {
  const result = v.safeParse(replySchema, parseJson(line), { abortEarly: true });
  return result.success ? result.output : undefined;
}

export type ControlReply = Infer<typeof replySchema>;
/** Where a job was placed. */
export type Placement = Omit<Extract<ControlReply, { op: 'placed' }>, 'op' | 'id'>;
/** One row of the ranked table; also one line of the status port. */
export type NodeView = Infer<typeof nodeViewSchema>;
export type NodeViewState = NodeView['state'];
export type Route = NonNullable<NodeView['route']>;

const id = unsigned;

/** A destination becomes an argument of ssh, which must never take it for an option. */
const destination = v.pipe(v.string(), v.regex(/^[^-]/));
const withDestination = v.object({ destination });
const report = v.object({});

/**
 * Reports are passed on unchanged, because the daemon is trusted: it decides anyway where ssh sends
 * a command. So a newer daemon can add fields and states, and the agent needs no report schemas.
 */
const isReport = (input: unknown): boolean => v.is(report, input);
const nodeReport = v.custom<NodeView>((input) => v.is(withDestination, input));

const replySchema = v.variant('op', [
  v.object({
    op: v.literal('placed'),
    id,
    job: unsigned,
    node: v.string(),
    destination,
    /** The chosen node is the daemon's own. */
    here: v.boolean(),
    /** The node's `nice=` in the cluster file. */
    nice: v.exactOptional(unsigned),
    /** The only GPUs that the job may use. */
    gpus: v.exactOptional(v.array(grantedGpuSchema)),
  }),
  /**
   * The request is pending; `placed` or `refused` follows with the same id. It is repeated when the
   * reason changes. `ended` with this job withdraws the request.
   */
  v.object({ op: v.literal('waiting'), id, job: unsigned, reason: v.string() }),
  v.object({ op: v.literal('refused'), id, reason: v.string() }),
  v.object({ op: v.literal('best'), id, node: nodeReport }),
  v.object({ op: v.literal('nodes'), id, nodes: v.array(nodeReport) }),
  v.object({ op: v.literal('explained'), id, decision: v.custom<DecisionReport>(isReport) }),
  v.object({ op: v.literal('counters'), id, counters: v.custom<Counters>(isReport) }),
  v.object({ op: v.literal('jobs'), id, jobs: v.array(v.custom<JobReport>(isReport)) }),
  v.object({ op: v.literal('about'), id, about: v.custom<About>(isReport) }),
  v.object({ op: v.literal('done'), id }),
  /** Has the request's `id`, if that was valid. */
  v.object({ op: v.literal('error'), id: v.exactOptional(id), reason: v.string() }),
]);

export const nodeViewStates = [
  'ok',
  'low-memory',
  'draining',
  'silent',
  'unknown',
  'unreachable',
] as const;

export const costSchema = v.pipe(
  v.nullable(v.number()),
  v.description('Cost of one more job; null if the node cannot be chosen.'),
);

export const costTermsSchema = v.pipe(
  v.record(v.string(), v.number()),
  v.description('Terms of the cost, named by the policy.'),
);

export const nodeViewSchema = v.pipe(
  v.object({
    name: v.pipe(v.string(), v.description('Its name in the cluster file.')),
    state: v.pipe(
      v.picklist(nodeViewStates),
      v.description(
        'low-memory, draining: chosen only if there is no other node. silent: its metrics are ' +
          'too old. unknown: it has not reported. unreachable: the remote shell could not connect.',
      ),
    ),
    destination: v.pipe(v.string(), v.description('Its ssh destination.')),
    load: v.pipe(nonNegative, v.description('Runnable processes, with jobs about to start.')),
    loadavg: v.pipe(nonNegative, v.description('One-minute load average, with reservations.')),
    cpus: v.pipe(nonNegative, v.description('CPUs that jobs may use; 0 if unknown.')),
    freeBytes: v.pipe(v.number(), v.description('Memory for jobs; negative if overcommitted.')),
    totalBytes: v.pipe(nonNegative, v.description('Total memory.')),
    jobs: v.pipe(unsigned, v.description('Running dsh jobs.')),
    loadWeight: v.pipe(nonNegative, v.description('As set in the cluster file.')),
    memoryWeight: v.pipe(nonNegative, v.description('As set in the cluster file.')),
    ageSeconds: v.pipe(nonNegative, v.description('Time since the metrics were measured.')),
    cost: costSchema,
    terms: v.exactOptional(costTermsSchema),
    self: v.pipe(v.boolean(), v.description('True for the node whose daemon responds.')),
    route: v.exactOptional(
      v.pipe(
        v.picklist(['udp', 'ssh', 'none']),
        v.description('How packets reach it. Missing for this node, and if only UDP is possible.'),
      ),
    ),
    version: v.exactOptional(v.pipe(v.string(), v.description('Version of its dshd, if known.'))),
    gpus: v.exactOptional(v.pipe(v.array(gpuSchema), v.description('Missing if it has none.'))),
    note: v.pipe(v.string(), v.description('Why it is unusable or chosen last; otherwise empty.')),
  }),
  v.description('A node as this daemon sees it now.'),
  v.metadata({ ref: 'NodeView' }),
);
