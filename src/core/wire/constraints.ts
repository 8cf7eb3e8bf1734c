/**
 * Defines a job's constraints: its allowed nodes and its resource request. Also defines the size
 * limits of a job's _label_: the user name and command line that `dshctl jobs` shows for the job.
 */
import * as v from 'valibot';
import { exactOptionalField, type Infer, unsigned } from '../schema.ts';
import { GPUS_MAX } from './gpu-list.ts';

/** The conditions that a node must meet to run a job. */
export type JobConstraints = Infer<typeof constraintsSchema>;
/**
 * The `wait` field of a job that may be queued. It holds both the job's GPU request and how long
 * the job may stay pending.
 */
export type QueueOptions = Infer<typeof queueOptionsSchema>;

/**
 * The smallest CPU request that a packet can encode. A request for 0 CPUs is not allowed, because
 * jobs that add no load could fill a node's memory unnoticed.
 */
export const CPUS_MIN = 0.125;
/** The largest CPU request. */
export const CPUS_MAX = 4096;
const NODE_NAMES_MAX = 4096;
/** The most warm nodes that a request lists. Any others count as cold. */
export const WARM_NODES_MAX = 200;

/** The schema of a CPU request, which may be fractional. */
export const cpusSchema = v.pipe(v.number(), v.minValue(CPUS_MIN), v.maxValue(CPUS_MAX));
const nodeNames = v.pipe(v.array(v.string()), v.maxLength(NODE_NAMES_MAX));

const queueOptionsSchema = v.object({
  gpus: v.pipe(unsigned, v.maxValue(GPUS_MAX)),
  gpuMemoryBytes: v.pipe(unsigned, v.description('Memory that each GPU must have.')),
  isFractional: exactOptionalField(
    v.literal(true),
    'The job shares a GPU and reserves gpuMemoryBytes.',
  ),
  limitMs: exactOptionalField(unsigned, 'Longest time to stay pending; missing if unlimited.'),
  waitedMs: v.pipe(unsigned, v.description('Time already spent pending in earlier attempts.')),
});

/** The schema of the kind of mount that a job needs on a remote node. */
export const mountNeedSchema = exactOptionalField(
  v.picklist(['optional', 'as-root']),
  'optional: the job may work without a mount. as-root: the caller is root. Missing if the node must mount for an ordinary user.',
);

/** The schema of `JobConstraints`. */
export const constraintsSchema = v.pipe(
  v.object({
    only: v.pipe(nodeNames, v.description('Use only these nodes; empty means all.')),
    exclude: nodeNames,
    cpus: v.pipe(cpusSchema, v.description('CPUs that the job needs.')),
    memoryBytes: v.pipe(unsigned, v.description('Memory that the job needs.')),
    hasDedicatedCpus: exactOptionalField(
      v.literal(true),
      'The CPUs stay reserved even while the job is idle.',
    ),
    isExclusive: exactOptionalField(v.literal(true), 'The queued job needs all CPUs of its node.'),
    mount: mountNeedSchema,
    wait: exactOptionalField(
      queueOptionsSchema,
      'Present if the job may be queued. Also holds its GPU request.',
    ),
  }),
  v.metadata({ ref: 'JobConstraints' }),
);

/**
 * Converts the options of dsh. GPU memory without a number of GPUs means a fractional GPU, and a
 * `limitMs` of 0 means no limit.
 */
export function toQueueOptions(
  gpus: number,
  gpuMemoryBytes: number,
  limitMs: number,
): Omit<QueueOptions, 'waitedMs'> {
  return {
    gpus,
    gpuMemoryBytes,
    ...(gpus === 0 && gpuMemoryBytes > 0 && { gpus: 1, isFractional: true }),
    ...(limitMs > 0 && { limitMs }),
  };
}

/** One CPU on any node. Used to rank nodes when there is no particular job. */
export const defaultConstraints: JobConstraints = {
  only: [],
  exclude: [],
  cpus: 1,
  memoryBytes: 0,
};

/** The same for the clients of TCP ports 8181 and 8282, which mount nothing. */
export const classicConstraints: JobConstraints = { ...defaultConstraints, mount: 'optional' };

/** The maximum length of the user name in a job's label. Longer values are truncated. */
export const LABEL_USER_MAX = 32;
/** The maximum length of the command line in a job's label. */
export const LABEL_COMMAND_MAX = 120;
/** The maximum length of a job's outcome, such as an exit status or `timed out`. */
export const LABEL_OUTCOME_MAX = 24;
