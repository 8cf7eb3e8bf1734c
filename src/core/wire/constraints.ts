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

/** The largest CPU request. */
export const CPUS_MAX = 4096;
const PARENT_ID_CHARACTERS_MAX = 64;
const NODE_NAMES_MAX = 4096;
/** The most warm nodes that a request lists. Any others count as cold. */
export const WARM_NODES_MAX = 512;

/** The schema of a CPU request, which may be fractional or 0. */
export const cpusSchema = v.pipe(v.number(), v.minValue(0), v.maxValue(CPUS_MAX));
const nodeNames = v.pipe(v.array(v.string()), v.maxLength(NODE_NAMES_MAX));

const queueOptionsSchema = v.object({
  gpus: v.pipe(unsigned, v.maxValue(GPUS_MAX)),
  gpuMemoryBytes: v.pipe(unsigned, v.description('Memory that each GPU must have.')),
  isFractional: exactOptionalField(
    v.literal(true),
    'The job shares a GPU and reserves gpuMemoryBytes.',
  ),
  skipsCpuWait: exactOptionalField(
    v.literal(true),
    'The job holds its CPUs, but does not wait until they are free.',
  ),
  parent: exactOptionalField(
    v.object({
      id: v.pipe(v.string(), v.maxLength(PARENT_ID_CHARACTERS_MAX)),
      cpus: cpusSchema,
      depth: unsigned,
    }),
    'The queued job that has started this one, and whose CPUs it may borrow.',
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
    isExclusive: exactOptionalField(v.literal(true), 'The queued job needs all CPUs of its node.'),
    mount: mountNeedSchema,
    wait: exactOptionalField(
      queueOptionsSchema,
      'Present if the job is queued, and then holds its CPUs even while idle. Includes its GPU request.',
    ),
  }),
  v.metadata({ ref: 'JobConstraints' }),
);

/**
 * Converts the options of dsh. GPU memory without a number of GPUs means a fractional GPU, and a
 * `limitMs` of 0 means no limit. A GPU job waits for CPUs only if it has requested them, so that
 * the default CPU never leaves a GPU idle.
 */
export function toQueueOptions(
  gpus: number,
  gpuMemoryBytes: number,
  limitMs: number,
  hasCpuRequest: boolean,
): Omit<QueueOptions, 'waitedMs'> {
  const needsGpu = gpus > 0 || gpuMemoryBytes > 0;
  return {
    gpus,
    gpuMemoryBytes,
    ...(gpus === 0 && gpuMemoryBytes > 0 && { gpus: 1, isFractional: true }),
    ...(needsGpu && !hasCpuRequest && { skipsCpuWait: true }),
    ...(limitMs > 0 && { limitMs }),
  };
}

/** Parses DSH_HOLDS_CPUS, which is `DEPTH:MILLICPUS:UNIQUE`. Returns undefined if it is malformed. */
export function parseParent(id = ''): QueueOptions['parent'] {
  const [, depth, millicpus] = /^(\d{1,9}):(\d{1,7}):[\d.]{1,40}$/.exec(id) ?? [];
  if (millicpus === undefined) return undefined;
  const cpus = Number(millicpus) / MILLICPUS_PER_CPU;
  return cpus <= CPUS_MAX ? { id, cpus, depth: Number(depth) } : undefined;
}

/**
 * The scale of CPU requests, which are in thousandths. They are added up as such, because 10 times
 * 0.1 must make 1.
 */
export const MILLICPUS_PER_CPU = 1000;

/** Converts CPUs to a whole number of thousandths. */
export function toMillicpus(cpus: number): number {
  return Math.round(cpus * MILLICPUS_PER_CPU);
}

/** Adds two amounts of CPUs without a rounding error. */
export function addCpus(a: number, b: number): number {
  return (toMillicpus(a) + toMillicpus(b)) / MILLICPUS_PER_CPU;
}

/** The constraints for one CPU on any node. Used to rank nodes when there is no particular job. */
export const defaultConstraints: JobConstraints = {
  only: [],
  exclude: [],
  cpus: 1,
  memoryBytes: 0,
};

/** The default constraints for the clients of TCP ports 8181 and 8282, which mount nothing. */
export const classicConstraints: JobConstraints = { ...defaultConstraints, mount: 'optional' };

/** The maximum length of the user name in a job's label. Longer values are truncated. */
export const LABEL_USER_MAX = 32;
/** The maximum length of the command line in a job's label. */
export const LABEL_COMMAND_MAX = 120;
/** The maximum length of a job's outcome, such as an exit status or `timed out`. */
export const LABEL_OUTCOME_MAX = 24;
