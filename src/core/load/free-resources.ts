/** Computes a node's free CPUs, memory and GPUs, and fits resource requests into them. */
import type { DaemonState } from '../state/daemon-state.ts';
import {
  type Gpu,
  type GrantedGpu,
  hasNoExternalUse,
  MEBIBYTE,
  type LocalGpu,
  shareableBytes,
} from '../gpus.ts';
import { localReport, runnableLoad } from './local-load.ts';
import { countDedicatedCpus } from '../state/reservation-table.ts';
import { addCpus, type JobConstraints } from '../wire/constraints.ts';
import {
  HAS_GPUS,
  LOAD_REPORT_BYTES,
  readCpus,
  readFlags,
  readTotalBytes,
} from '../wire/load-report.ts';
import type { ResourceRequest } from '../wire/resource-request.ts';

/** How much load from outside the queue is ignored, so that one busy process blocks no job. */
const TOLERATED_LOAD = 1;
/**
 * The extra cost of sharing a GPU with programs outside dsh. It exceeds the memory of any GPU, so
 * it outweighs every difference in free memory.
 */
const EXTERNAL_USE_PENALTY_BYTES = 2 ** 50;

/** What the local node can still offer. */
export interface FreeResources {
  /** The CPUs that are neither dedicated to jobs nor busy. */
  cpus: number;
  memoryBytes: number;
  /** The node's GPUs, smallest first, so that large GPUs remain for the jobs that need them. */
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
  const { cpus, freeBytes, totalBytes } = localReport(state, nowMs);
  const busyCpus = Math.round(runnableLoad(state)) - TOLERATED_LOAD;
  const free: FreeResources = {
    cpus: addCpus(Math.ceil(cpus), -Math.max(busyCpus, countDedicatedCpus(state.reservations))),
    memoryBytes: freeBytes,
    gpus: localGpus(state)
      .map((gpu) => fillInUnifiedMemorySize(gpu, totalBytes))
      .toSorted((a, b) => a.totalBytes - b.totalBytes || a.index - b.index),
    closedGpuIds: new Set(),
  };
  for (const { resources, gpus } of state.queue.offers) subtractRequest(free, resources, gpus);
  return free;
}

/**
 * Returns a node's CPUs and memory. Capacity does not change while a node is down, so this uses the
 * node's last report, however old.
 */
export function getCapacity(
  { measurement, roster, selfIndex, table }: DaemonState,
  nodeIndex: number,
): { readonly totalCpus: number; readonly totalBytes: number } {
  const at = nodeIndex * LOAD_REPORT_BYTES;
  const isSelf = nodeIndex === selfIndex;
  const measuredCpus = isSelf ? measurement.cpus : readCpus(table.reports, at);
  return {
    totalCpus: roster.nodes[nodeIndex]!.cpus ?? measuredCpus,
    totalBytes: isSelf ? measurement.totalBytes : readTotalBytes(table.reports, at),
  };
}

/** Returns whether a node has GPUs. Its load report says so even before their list has arrived. */
export function hasGpus(
  { measurement, selfIndex, table }: DaemonState,
  nodeIndex: number,
): boolean {
  if (nodeIndex === selfIndex) return (measurement.gpus ?? []).length > 0;
  return (readFlags(table.reports, nodeIndex * LOAD_REPORT_BYTES) & HAS_GPUS) !== 0;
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

/** Returns `Candidate.freeGpus`. A fractional job that fits on a shared GPU takes no free one, and gets 0. */
export function countFreeGpus(
  state: DaemonState,
  nodeIndex: number,
  { wait }: JobConstraints,
): number {
  if (!wait?.gpus) return 0;
  const gpus = listNodeGpus(state, nodeIndex);
  const hasShare = (gpu: Gpu): boolean =>
    gpu.state === 'shared' && shareableBytes(gpu) >= wait.gpuMemoryBytes;
  if (wait.isFractional && gpus.some(hasShare)) return 0;
  return gpus.filter((gpu) => gpu.state === 'free').length;
}

/** Returns `Candidate.hidesGpus`. */
export function hidesGpus(
  state: DaemonState,
  nodeIndex: number,
  { wait }: JobConstraints,
): boolean {
  if (wait?.gpus || !hasGpus(state, nodeIndex)) return false;
  const gpus = listReportedGpus(state, nodeIndex);
  return gpus.length > 0 && gpus.every((gpu) => gpu.state !== 'free');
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
export function applyGrant<AnyGpu extends Gpu & { readonly id?: string }>(
  gpus: readonly AnyGpu[],
  { id, index, share }: GrantedGpu,
): readonly AnyGpu[] {
  return gpus.map((gpu) => {
    // Remote nodes report no IDs.
    const isGranted = gpu.id === undefined ? gpu.index === index : gpu.id === id;
    if (!isGranted || !['free', 'shared', 'used'].includes(gpu.state)) return gpu;
    if (!share) return { ...gpu, state: 'allocated' };
    return { ...gpu, state: 'shared', reservedBytes: gpu.reservedBytes + share.bytes };
  });
}

/**
 * Returns the GPUs that a request would get (an empty list if it needs none), or undefined if the
 * request does not fit.
 */
export function tryFit(
  free: FreeResources,
  resources: ResourceRequest,
): readonly GrantedGpu[] | undefined {
  if (!resources.skipsCpuWait && resources.cpus > Math.max(0, free.cpus)) return undefined;
  if (resources.memoryBytes > Math.max(0, free.memoryBytes)) return undefined;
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
  // A job that still lacks its GPUs may wait for days, during which others can use the CPUs.
  if (granted.length === resources.gpus || resources.isExclusive) {
    free.cpus = addCpus(free.cpus, -resources.cpus);
  }
  free.memoryBytes -= resources.memoryBytes;
  // GPU jobs need not wait for CPUs, so they could otherwise starve an exclusive job.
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
  for (const { id } of listEmptiestSharedGpus(free.gpus, resources).slice(0, count)) {
    free.closedGpuIds.add(id);
  }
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
  const [best] = gpus
    .filter((gpu) => !closedGpuIds.has(gpu.id) && shareableBytes(gpu) >= bytes)
    .toSorted((a, b) => gpuShareCost(a) - gpuShareCost(b));
  if (!best) return [];
  const { index, kind, id, totalBytes } = best;
  const capacityBytes = totalBytes - (totalBytes % MEBIBYTE);
  return [{ index, kind, id, share: { bytes, capacityBytes } }];
}

/**
 * Ranks a GPU for a new fractional job; lower is better. The fullest GPU wins (best fit), so that
 * other GPUs stay completely free. A GPU that is in use outside dsh comes last, because the future
 * memory use of the other program is unknown.
 */
function gpuShareCost(gpu: Gpu): number {
  return shareableBytes(gpu) + (hasNoExternalUse(gpu) ? 0 : EXTERNAL_USE_PENALTY_BYTES);
}
