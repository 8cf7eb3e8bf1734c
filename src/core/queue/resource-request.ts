/** A waiting request: what it needs, as nodes know it. */
import type { Wishes } from '../wire/constraints.ts';

/** What a request needs from one node, all at the same time. */
export interface Need {
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly isHeld?: true;
  readonly gpus: number;
  /** Memory that each of the GPUs must have. */
  readonly gpuMemoryBytes: number;
  /** It takes only that memory of one GPU, beside other jobs. */
  readonly isPart?: true;
}

export interface Ticket {
  /** The number of its dispatcher for the job. */
  readonly job: number;
  readonly need: Need;
  /** A duration, so that no clocks are compared. */
  readonly waitedMs: number;
  /** What this node frees is kept for the request until it has enough. */
  readonly isClaim: boolean;
}

export function needOf({ cpus, memoryBytes, isHeld, wait }: Wishes): Need {
  return {
    cpus,
    memoryBytes,
    gpus: wait?.gpus ?? 0,
    gpuMemoryBytes: wait?.gpuMemoryBytes ?? 0,
    ...(wait?.isPart && { isPart: true }),
    ...(isHeld && { isHeld }),
  };
}

/** Whether several releases may be needed for it. Others get the next thing that is freed. */
export function isLarge({ cpus, memoryBytes, gpus }: Need): boolean {
  return gpus > 1 || cpus > 1 || memoryBytes > 0;
}
