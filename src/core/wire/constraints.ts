/** A job's resource request and node constraints, and the limits of its label. */
import * as v from 'valibot';
import { type Infer, unsigned } from '../schema.ts';
import { GPUS_MAX } from './gpu-list.ts';

export type Wishes = Infer<typeof wishesSchema>;
export type WaitWishes = Infer<typeof waitSchema>;

/** The least that a packet can state. Jobs without weight could fill a node's memory unseen. */
export const CPUS_MIN = 0.125;
export const CPUS_MAX = 4096;
const NAMES_MAX = 4096;

export const cpusSchema = v.pipe(v.number(), v.minValue(CPUS_MIN), v.maxValue(CPUS_MAX));
const nodeNames = v.pipe(v.array(v.string()), v.maxLength(NAMES_MAX));

const waitSchema = v.object({
  gpus: v.pipe(unsigned, v.maxValue(GPUS_MAX)),
  gpuMemoryBytes: v.pipe(unsigned, v.description('Memory that each GPU must have.')),
  isPart: v.exactOptional(
    v.pipe(v.literal(true), v.description('The job reserves only that memory, on a shared GPU.')),
  ),
  limitMs: v.exactOptional(v.pipe(unsigned, v.description('Timeout; missing if there is none.'))),
  waitedMs: v.pipe(unsigned, v.description('Time already spent pending in earlier attempts.')),
});

export const wishesSchema = v.pipe(
  v.object({
    only: v.pipe(nodeNames, v.description('Use only these nodes; empty means all.')),
    exclude: nodeNames,
    cpus: v.pipe(cpusSchema, v.description('CPUs that the job needs.')),
    memoryBytes: v.pipe(unsigned, v.description('Memory that the job needs.')),
    isHeld: v.exactOptional(
      v.pipe(v.literal(true), v.description('The CPUs stay reserved even while the job is idle.')),
    ),
    wait: v.exactOptional(
      v.pipe(waitSchema, v.description('Present if the job waits until its resources are free.')),
    ),
  }),
  v.metadata({ ref: 'Wishes' }),
);

/** The request of a client that only looks for the best node. */
export const noWishes: Wishes = { only: [], exclude: [], cpus: 1, memoryBytes: 0 };

export const LABEL_USER_MAX = 32;
export const LABEL_COMMAND_MAX = 120;
export const LABEL_OUTCOME_MAX = 24;
