/** Formats pending reasons: the text that tells users why a job has not started. */
import type { Context, DaemonState } from '../state/daemon-state.ts';
import { formatGpuName, type Gpu, shareableBytes } from '../gpus.ts';
import { describeForeignJobs, listForeignJobs } from '../load/foreign-jobs.ts';
import { formatCount, formatDuration, formatSize } from '../text/quantity.ts';
import { listNodeGpus } from '../load/free-resources.ts';
import type { ResourceRequest } from '../wire/resource-request.ts';

const LISTED_NODES_MAX = 3;
const LISTED_HOLDERS_MAX = 64;

/**
 * Describes a resource request, as in `2 GPUs of 40GiB`, `8GiB of GPU memory`, `16 CPUs and 64GiB
 * of memory` or `a CPU`.
 */
export function describeResources({
  cpus,
  memoryBytes,
  gpus,
  gpuMemoryBytes,
  isFractional,
  isExclusive,
  skipsCpuWait,
}: ResourceRequest): string {
  const size = gpuMemoryBytes > 0 ? ` of ${formatSize(gpuMemoryBytes)}` : '';
  const gpu = isFractional
    ? `${formatSize(gpuMemoryBytes)} of GPU memory`
    : `${formatCount(gpus, 'GPU')}${size}`;
  const parts = [
    ...(gpus > 0 ? [gpu] : []),
    ...(isExclusive ? ['all CPUs of a node'] : []),
    ...(cpus === 1 && !skipsCpuWait && !isExclusive ? ['a CPU'] : []),
    ...(cpus !== 1 && cpus > 0 ? [`${cpus} CPUs`] : []),
    ...(memoryBytes > 0 ? [`${formatSize(memoryBytes)} of memory`] : []),
  ];
  return parts.join(' and ') || 'a node';
}

/** Describes the free GPUs of the given nodes, as a suffix for a pending reason. */
export function describeAvailability(
  { state }: Context,
  nodeIndexes: readonly number[],
  resources: ResourceRequest,
): string {
  if (nodeIndexes.length === 0) return ': no suitable node is available';
  const descriptions = nodeIndexes.flatMap((nodeIndex) => {
    const { name } = state.roster.nodes[nodeIndex]!;
    const gpus = listNodeGpus(state, nodeIndex);
    if (gpus.length === 0) return [];
    if (gpus.some((gpu) => gpu.state === 'unresponsive')) {
      return `the GPU driver is not responding on ${name}`;
    }
    if (resources.isFractional) {
      return `${formatSize(Math.max(...gpus.map(shareableBytes)))} free on ${name}`;
    }
    return `${gpus.filter((gpu) => gpu.state === 'free').length} of ${gpus.length} free on ${name}`;
  });
  return descriptions.length === 0 ? '' : `: ${shorten(descriptions, LISTED_NODES_MAX).join(', ')}`;
}

/**
 * Names the foreign jobs that hold CPUs or memory on the given nodes, as a suffix for a pending
 * reason. The user could not find them with `dshctl jobs`.
 */
export function describeForeignHolders(state: DaemonState, nodeIndexes: readonly number[]): string {
  const holders = listForeignHolders(state, nodeIndexes);
  return holders.length === 0 ? '' : `: ${shorten(holders, 1).join(', ')}`;
}

function listForeignHolders(state: DaemonState, nodeIndexes: readonly number[]): string[] {
  return nodeIndexes.flatMap((nodeIndex) => {
    const { name } = state.roster.nodes[nodeIndex]!;
    return listForeignJobs(state, nodeIndex).map((jobs) => describeForeignJobs(name, jobs));
  });
}

/**
 * Lists who is using the requested resources on the given nodes, and for how long. Returns one line
 * per GPU or job.
 */
export function listHolders(
  { state, nowMs }: Context,
  nodeIndexes: readonly number[],
  resources: ResourceRequest,
): readonly string[] {
  const names = nodeIndexes.map((nodeIndex) => state.roster.nodes[nodeIndex]!.name);
  const foreignHolders = listForeignHolders(state, nodeIndexes);
  if (resources.gpus > 0) {
    const gpus = nodeIndexes.flatMap((nodeIndex, at) =>
      listNodeGpus(state, nodeIndex).map(
        (gpu) => `${formatGpuName(names[at]!, gpu.index)} ${describeGpu(gpu)}`,
      ),
    );
    return shorten([...gpus, ...foreignHolders], LISTED_HOLDERS_MAX);
  }
  const jobs = [...state.registry.unfinished.values()]
    .filter(({ node }) => names.includes(node))
    .map(({ label, cpus, node, startedMs = nowMs }) => {
      const elapsed = formatDuration(nowMs - startedMs);
      return `${label.user} has held ${formatCount(cpus, 'CPU')} on ${node} for ${elapsed}: ${label.command}`;
    });
  return [
    ...shorten([...jobs, ...foreignHolders], LISTED_HOLDERS_MAX),
    'run dshctl jobs --all to include jobs from other nodes',
  ];
}

function describeGpu(gpu: Gpu): string {
  const by = gpu.user === '' ? '' : ` by ${gpu.user}`;
  const held = `has been ${gpu.state}${by} for ${formatDuration(gpu.heldSeconds * 1000)}`;
  const available = `${formatSize(shareableBytes(gpu))} of ${formatSize(gpu.totalBytes)} available`;
  return {
    free: `is free; ${available}`,
    allocated: held,
    shared: `${held}; ${available}`,
    used: `is used${by} outside dsh; ${available}`,
    unusable: 'is partitioned (MIG) or needs a reset',
    unresponsive: 'has an unresponsive driver',
  }[gpu.state];
}

function shorten(texts: readonly string[], maxCount: number): readonly string[] {
  return texts.length > maxCount ? [...texts.slice(0, maxCount), '...'] : texts;
}
