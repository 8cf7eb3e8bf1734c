/**
 * Links jobs to the GPUs that they hold, for every view of the job list and the GPU table. A job
 * has the indexes of its GPUs, and its node reports their state.
 */
import { formatGpuName, type Gpu } from '../gpus.ts';
import type { JobReport } from '../wire/control-report.ts';
import { downStates, type NodeState, type NodeStatus } from '../wire/node-status.ts';

/** One GPU of the cluster, as the GPU tables show it. It has no `utilization` while its node is down. */
export interface GpuRow extends Gpu {
  readonly node: string;
  readonly nodeState: NodeState;
  /** The GPU's name, such as `h2/gpu3`. */
  readonly name: string;
  /** The listed jobs that hold the GPU. Those that were submitted from other nodes are unknown. */
  readonly jobs: readonly JobReport[];
}

/** What these functions need to know about a node. */
type GpuNode = Pick<NodeStatus, 'name' | 'state' | 'gpus'>;

/** Returns the GPUs of the nodes, in order, each with those of `jobs` that hold it. */
export function listGpuRows(nodes: readonly GpuNode[], jobs: readonly JobReport[]): GpuRow[] {
  const gpuJobs = jobs.filter(isHoldingGpus);
  return nodes.flatMap(({ name: node, state: nodeState, gpus = [] }) => {
    const nodeJobs = gpuJobs.filter((job) => job.node === node);
    return gpus.map(({ utilization, ...gpu }) => ({
      ...gpu,
      node,
      nodeState,
      ...(utilization !== undefined && !downStates.has(nodeState) && { utilization }),
      name: formatGpuName(node, gpu.index),
      jobs: nodeJobs.filter(({ gpuIndexes }) => gpuIndexes!.includes(gpu.index)),
    }));
  });
}

/** Returns a GPU's state for display. That of its node replaces it if it would mislead. */
export function describeGpuState({ state, nodeState }: GpuRow): Gpu['state'] | NodeState {
  const takesNoJobs = nodeState === 'submit-only' || nodeState === 'cannot-mount';
  return downStates.has(nodeState) || (takesNoJobs && state === 'free') ? nodeState : state;
}

/** Counts the free GPUs of the usable nodes, and the GPUs of all nodes. */
export function tallyGpus(nodes: readonly NodeStatus[]): { free: number; total: number } {
  const usable = nodes.filter(({ cost }) => cost !== null).flatMap(({ gpus = [] }) => gpus);
  return {
    free: usable.filter(({ state }) => state === 'free').length,
    total: nodes.reduce((sum, { gpus = [] }) => sum + gpus.length, 0),
  };
}

/** Returns the GPUs that a job holds. */
export function listJobGpus(job: JobReport, nodes: readonly GpuNode[]): GpuRow[] {
  const node = isHoldingGpus(job) && nodes.find(({ name }) => name === job.node);
  if (!node) return [];
  return listGpuRows([node], [job]).filter(({ jobs }) => jobs.length > 0);
}

/** Returns the job with `gpuUtilization`, which is the mean of its GPUs, if that is known. */
export function withGpuUtilization<Job extends JobReport>(
  job: Job,
  nodes: readonly GpuNode[],
): Job {
  if (!job.gpuIndexes) return job;
  const values = listJobGpus(job, nodes).flatMap(({ utilization }) => utilization ?? []);
  const sum = values.reduce((total, value) => total + value, 0);
  return { ...job, gpuUtilization: values.length > 0 ? sum / values.length : undefined };
}

/** Returns whether a job is known to hold GPUs. A disconnected one may have finished long ago. */
export function isHoldingGpus({ state, gpuIndexes, disconnectedSecondsAgo }: JobReport): boolean {
  return state === 'running' && gpuIndexes !== undefined && disconnectedSecondsAgo === undefined;
}
