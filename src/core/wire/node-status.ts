/** The schema of a node's status, as the daemon reports it on its control socket and over HTTP. */
import * as v from 'valibot';
import { gpuSchema } from '../gpus.ts';
import { exactOptionalField, type Infer, nonNegative, unsigned } from '../schema.ts';

/**
 * A node's metrics and cost: one row of the ranked node list, or one line of the text that dshd
 * serves over TCP (`status-line.ts`).
 */
export type NodeStatus = Infer<typeof nodeStatusSchema>;

/** Whether a node can take jobs. */
export type NodeState = NodeStatus['state'];

/** How packets reach a peer: by UDP, through an ssh tunnel, or not at all. */
export type Route = NonNullable<NodeStatus['route']>;

/** All values of `NodeState`. */
export const nodeStates = [
  'ok',
  'low-memory',
  'draining',
  'submit-only',
  'cannot-mount',
  'down',
  'unknown',
  'unreachable',
] as const;

/** The states in which a node's daemon is down or unreachable. */
export const downStates: ReadonlySet<NodeState> = new Set(['down', 'unknown', 'unreachable']);

/** The schema of a node's cost under the current policy. */
export const costSchema = v.pipe(
  v.nullable(v.number()),
  v.description('Cost of one more job; null if the node cannot be chosen.'),
);

/** The schema of a cost's breakdown into named terms. */
export const costTermsSchema = v.pipe(
  v.record(v.string(), v.number()),
  v.description('Terms of the cost, named by the policy.'),
);

/** The totals of one user's foreign jobs on one node. */
export type ForeignJobs = Infer<typeof foreignJobsSchema>;

/** The JSON representation of `ForeignJobs`. */
export const foreignJobsSchema = v.pipe(
  v.object({
    uid: v.pipe(unsigned, v.description('User ID on that node.')),
    user: v.string(),
    jobs: unsigned,
    cpus: v.pipe(nonNegative, v.description('Dedicated CPUs.')),
    memoryBytes: v.pipe(nonNegative, v.description('Reserved memory.')),
  }),
  v.description("What one user's jobs from another cluster or an unreachable caller hold."),
  v.metadata({ ref: 'ForeignJobs' }),
);

/** The schema of `NodeStatus`. */
export const nodeStatusSchema = v.pipe(
  v.object({
    name: v.pipe(v.string(), v.description('Name in the cluster file.')),
    state: v.pipe(
      v.picklist(nodeStates),
      v.description(
        'low-memory, draining: chosen only as a last resort. down: its load report is too old. ' +
          'unknown: no load report. unreachable: the remote shell could not connect. ' +
          'submit-only: it has cpus=0. cannot-mount: it takes only commands that need no mount.',
      ),
    ),
    destination: v.pipe(v.string(), v.description('The ssh destination.')),
    hostname: exactOptionalField(v.string(), 'The host name, if it is known to differ.'),
    load: v.pipe(nonNegative, v.description('Runnable processes, plus jobs about to start.')),
    loadavg: v.pipe(nonNegative, v.description('One-minute load average, plus reservations.')),
    cpus: v.pipe(nonNegative, v.description('CPUs that jobs may use; 0 if unknown.')),
    usedCpus: exactOptionalField(nonNegative, 'The load without reservations.'),
    reservedCpus: exactOptionalField(nonNegative, 'CPUs that jobs requested.'),
    freeBytes: v.pipe(v.number(), v.description('Memory for jobs; negative if overcommitted.')),
    totalBytes: v.pipe(nonNegative, v.description('Total memory.')),
    jobs: v.pipe(unsigned, v.description('Running dsh jobs.')),
    loadWeight: v.pipe(nonNegative, v.description('As set in the cluster file.')),
    memoryWeight: v.pipe(nonNegative, v.description('As set in the cluster file.')),
    ageSeconds: v.pipe(nonNegative, v.description('Time since the metrics were measured.')),
    rttMs: exactOptionalField(nonNegative, 'Round-trip time to the node. Missing if it is not up.'),
    isWarm: exactOptionalField(
      v.boolean(),
      'Whether the user can start a command there without a login or a mount. ' +
        'Missing if the request is not for a particular user.',
    ),
    mount: exactOptionalField(
      v.picklist(['yes', 'root-only', 'no']),
      "Whether the node can mount callers' files. Missing if unknown.",
    ),
    cost: costSchema,
    terms: v.exactOptional(costTermsSchema),
    self: v.pipe(v.boolean(), v.description('True for the node whose daemon responds.')),
    route: exactOptionalField(
      v.picklist(['udp', 'ssh', 'none']),
      'How packets reach the node. Missing for the local node, or if tunnels are unused.',
    ),
    version: exactOptionalField(v.string(), 'Version of its dshd, if known.'),
    gpus: exactOptionalField(v.array(gpuSchema), 'Missing if it has none.'),
    foreignJobs: exactOptionalField(v.array(foreignJobsSchema), 'Missing if it has none.'),
    note: v.pipe(
      v.string(),
      v.description('Why it is excluded or is a last resort. May be empty.'),
    ),
  }),
  v.description('A node as this daemon sees it now.'),
  v.metadata({ ref: 'NodeStatus' }),
);
