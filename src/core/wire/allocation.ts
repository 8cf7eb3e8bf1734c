/** What a job holds on its node, as packets and control messages describe it. */
import * as v from 'valibot';
import { type Infer, nonNegative, unsigned } from '../schema.ts';

/** The CPUs and memory that a job reserves on its node. */
export interface Allocation {
  readonly cpus: number;
  readonly memoryBytes: number;
  /**
   * Identifies the resource lock of a queued job. Never 0. Such a job's CPUs are _dedicated_: they count
   * as busy until it finishes, even while it is idle.
   */
  readonly lockId?: number;
}

/** Extracts an `Allocation` from a larger object, such as the constraints of a job. */
export function toAllocation({ cpus, memoryBytes, lockId }: Allocation): Allocation {
  return { cpus, memoryBytes, ...(lockId !== undefined && { lockId }) };
}

/** What a dispatcher tells the agent about the lock that a job must take. */
export type LockGrant = Infer<typeof lockGrantSchema>;

/** The JSON representation of a `LockGrant`. */
export const lockGrantSchema = v.object({
  id: unsigned,
  /** The name of the node's pool (see `poolOf` in `../cluster/cluster.ts`). */
  pool: v.string(),
  /** The node's capacity, or 0 if the job need not check it. */
  totalCpus: nonNegative,
  totalBytes: nonNegative,
});
