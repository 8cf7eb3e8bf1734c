/** Computes a node's free CPUs, memory and GPUs, and fits resource requests into them. */
import type { DaemonState } from '../daemon-state.ts';
import {
  type Gpu,
  type GrantedGpu,
  hasNoExternalUse,
  MEBIBYTE,
  type LocalGpu,
  shareableBytes,
} from '../gpus.ts';
import { localReport } from '../load/local-load.ts';
import { countDedicatedCpus } from '../load/reservation-table.ts';
import type { ResourceRequest } from './resource-request.ts';
import { getCapacity } from '../jobs/reservations.ts';

/**
 * A node may run this many more processes than it has CPUs. That keeps the CPUs busy while a
 * process starts or waits for I/O, as with `make -j$(($(nproc) + 1))`.
 */
const OVERSUBSCRIBED_CPUS = 1;

/** What the local node can still offer. */
export interface FreeResources {
  /** How many more processes the node can run, counting OVERSUBSCRIBED_CPUS as extra CPUs. */
  cpus: number;
  /** The node's actual CPUs, minus those that are dedicated to jobs. */
  undedicatedCpus: number;
  memoryBytes: number;
  /** Smallest first, so that large GPUs remain for the jobs that need them. */
  gpus: readonly LocalGpu[];
  /**
   * The GPUs that are _closed_: they accept no new _fractional jobs_, which are jobs that reserve
   * only a fractional GPU.
   */
  readonly closedGpuIds: Set<string>;
}

/**
 * Returns a scratch copy of the local node's free resources, for `tryFit` and `subtractRequest`.
 */
export function getFreeResources(state: DaemonState, nowMs: number): FreeResources {
  const { cpus, load, freeBytes, totalBytes } = localReport(state, nowMs);
  return {
    cpus: Math.ceil(cpus) + OVERSUBSCRIBED_CPUS - load,
    undedicatedCpus: Math.ceil(cpus) - countDedicatedCpus(state.reservations),
    memoryBytes: freeBytes,
    gpus: localGpus(state)
      .map((gpu) => fillInUnifiedMemorySize(gpu, totalBytes))
      .toSorted((a, b) => a.totalBytes - b.totalBytes || a.index - b.index),
    closedGpuIds: new Set(),
  };
}

/**
 * Returns a node's GPUs as they were reported. A GPU with unified memory has `totalBytes` 0;
 * `listNodeGpus` fills in its size.
 */
export function listReportedGpus(state: DaemonState, nodeIndex: number): readonly Gpu[] {
  if (nodeIndex === state.selfIndex) return localGpus(state);
  return state.gpus.get(state.roster.nodes[nodeIndex]!.id) ?? [];
}

/**
 * Returns all of a node's GPUs. A GPU with unified memory uses the node's main memory, so its
 * `totalBytes` is set to the size of that memory.
 */
export function listNodeGpus(state: DaemonState, nodeIndex: number): readonly Gpu[] {
  const { totalBytes } = getCapacity(state, nodeIndex);
  return listReportedGpus(state, nodeIndex).map((gpu) => fillInUnifiedMemorySize(gpu, totalBytes));
}

function fillInUnifiedMemorySize<AnyGpu extends Gpu>(gpu: AnyGpu, nodeMemoryBytes: number): AnyGpu {
  return gpu.totalBytes > 0 ? gpu : { ...gpu, totalBytes: nodeMemoryBytes };
}

/**
 * Returns the local GPUs as last sampled, plus the allocations that the sample may not show yet.
 *
 * A job holds a kernel lock on each of its GPUs. For a job that started before the last sample, the
 * sampled lock is authoritative, because the kernel releases the lock when the job exits,
 * regardless of this daemon's state.
 *
 * A finished job's GPUs stay allocated until the next sample. This is because the job may have
 * failed on finding its GPU locked by another dsh cluster on this node, and only the next sample
 * would show that lock.
 */
export function localGpus({
  measurement,
  reservations,
  estimate,
}: DaemonState): readonly LocalGpu[] {
  const { gpus = [] } = measurement;
  if (reservations.withGpus.size === 0) return gpus;
  const unsampled = [...reservations.withGpus].filter(
    ({ startedMs = Infinity, isFinished }) => isFinished || startedMs >= estimate.sampledMs,
  );
  return unsampled.flatMap((entry) => entry.gpus ?? []).reduce(applyGrant, gpus);
}

/** Returns the GPU list with the given GPU marked as allocated, or with a share of it reserved. */
function applyGrant(gpus: readonly LocalGpu[], { id, share }: GrantedGpu): readonly LocalGpu[] {
  return gpus.map((gpu) => {
    if (gpu.id !== id || !['free', 'shared', 'used'].includes(gpu.state)) return gpu;
    if (!share) return { ...gpu, state: 'allocated' };
    return { ...gpu, state: 'shared', reservedBytes: gpu.reservedBytes + share.bytes };
  });
}

/**
 * Returns the GPUs that a request would get (an empty list if it needs none), or undefined if the
 * request does not fit.
 *
 * GPU jobs skip the CPU check unless they are exclusive. They often keep several CPUs busy, and busy
 * CPUs should not leave a GPU idle.
 */
export function tryFit(
  free: FreeResources,
  resources: ResourceRequest,
): readonly GrantedGpu[] | undefined {
  // Round the free CPUs, so that a single process that is always busy cannot block a job that
  // requests all CPUs.
  const cpus = resources.hasDedicatedCpus
    ? Math.min(Math.round(free.cpus), free.undedicatedCpus)
    : free.cpus;
  if ((resources.gpus === 0 || resources.isExclusive) && resources.cpus > cpus) return undefined;
  if (resources.memoryBytes > free.memoryBytes) return undefined;
  const gpus = chooseGpus(free, resources);
  return gpus.length === resources.gpus ? gpus : undefined;
}

/**
 * Subtracts a request from the free resources.
 *
 * @param gpus The result of `tryFit`. Undefined means that the request does not fit yet, in which
 *   case whatever is available is set aside for the request.
 */
export function subtractRequest(
  free: FreeResources,
  resources: ResourceRequest,
  gpus: readonly GrantedGpu[] | undefined,
): void {
  const granted = gpus ?? chooseGpus(free, resources);
  if (resources.gpus === 0) free.cpus -= resources.cpus;
  if (resources.hasDedicatedCpus) free.undedicatedCpus -= resources.cpus;
  free.memoryBytes -= resources.memoryBytes;
  // GPU jobs do not wait for CPUs, so they could otherwise starve an exclusive job.
  free.gpus = resources.isExclusive ? [] : granted.reduce(applyGrant, free.gpus);
  closeSharedGpus(free, resources, resources.gpus - granted.length);
}

/**
 * Closes up to `count` shared GPUs to new fractional jobs, so that the request fits once the
 * current jobs on those GPUs finish.
 */
export function closeSharedGpus(
  free: FreeResources,
  resources: ResourceRequest,
  count: number,
): void {
  for (const { id } of listEmptiestSharedGpus(free.gpus, resources).slice(0, count))
    free.closedGpuIds.add(id);
}

/**
 * Returns the shared GPUs that will be able to hold the request once their jobs finish. The
 * _emptiest_ GPU, which has the least reserved memory, comes first. Once that GPU is closed to new
 * fractional jobs, it can only get emptier. All pending requests therefore choose that same GPU,
 * and the other GPUs stay open.
 */
export function listEmptiestSharedGpus<AnyGpu extends Gpu>(
  gpus: readonly AnyGpu[],
  resources: ResourceRequest,
): AnyGpu[] {
  const isSuitable = (gpu: Gpu): boolean =>
    resources.isFractional
      ? gpu.totalBytes - gpu.externalBytes >= resources.gpuMemoryBytes
      : gpu.totalBytes >= resources.gpuMemoryBytes && hasNoExternalUse(gpu);
  return gpus
    .filter((gpu) => gpu.state === 'shared' && isSuitable(gpu))
    .toSorted((a, b) => a.reservedBytes - b.reservedBytes);
}

/** Picks GPUs for a request. Returns fewer than requested if not enough are available. */
function chooseGpus(
  { gpus, closedGpuIds }: FreeResources,
  resources: ResourceRequest,
): readonly GrantedGpu[] {
  if (!resources.isFractional) {
    return gpus
      .filter(({ state, totalBytes }) => state === 'free' && totalBytes >= resources.gpuMemoryBytes)
      .slice(0, resources.gpus);
  }
  const bytes = Math.max(1, Math.ceil(resources.gpuMemoryBytes / MEBIBYTE)) * MEBIBYTE;
  return gpus
    .filter((gpu) => !closedGpuIds.has(gpu.id) && shareableBytes(gpu) >= bytes)
    .toSorted((a, b) => gpuShareCost(a) - gpuShareCost(b))
    .slice(0, 1)
    .map(({ index, kind, id, totalBytes }) => {
      return {
        index,
        kind,
        id,
        share: { bytes, capacityBytes: totalBytes - (totalBytes % MEBIBYTE) },
      };
    });
}

/**
 * Ranks a GPU for a new fractional job; lower is better. The fullest GPU wins (best fit), so that
 * other GPUs stay completely free. A GPU that is in use outside dsh comes last, because the future
 * memory use of the other program is unknown.
 */
export function gpuShareCost(gpu: Gpu): number {
  return shareableBytes(gpu) + (hasNoExternalUse(gpu) ? 0 : 2 ** 50);
}
