/**
 * Determines which nodes have the capacity for a resource request, whether or not that capacity is
 * free now.
 */
import type { Context, DaemonState } from '../state/daemon-state.ts';
import { TICK_MS } from '../state/report-table.ts';
import type { Gpu } from '../gpus.ts';
import { byCost } from '../placement/candidates.ts';
import { explainRefusal } from '../placement/responses.ts';
import {
  type Evaluation,
  exclusionNotes,
  type PlacementRequest,
} from '../state/placement-state.ts';
import { findRestriction } from '../placement/restrictions.ts';
import { createEvaluationContext, findUserExclusion, evaluateNode } from '../placement/evaluate.ts';
import type { Result } from '../result.ts';
import type { JobConstraints } from '../wire/constraints.ts';
import { LOAD_REPORT_BYTES, readNodeId } from '../wire/load-report.ts';
import {
  describeResources,
  describeAvailability,
  describeForeignHolders,
} from './pending-reasons.ts';
import {
  getCapacity,
  hasGpus,
  listEmptiestSharedGpus,
  listNodeGpus,
} from '../load/free-resources.ts';
import { getLender, type ResourceRequest, toResourceRequest } from '../wire/resource-request.ts';
import type { PendingJob } from '../state/queue-state.ts';

/** How many ticks a daemon that has just started needs to learn of the cluster's GPUs. */
const GPU_DISCOVERY_TICKS = 3;

/** Returns whether a node is reachable, accepts jobs, and has the capacity for the request. */
export function canServe(
  state: DaemonState,
  { nodeIndex, exclusion, lastResort }: Evaluation,
  resources: ResourceRequest,
): boolean {
  // A drain by an administrator (`state.draining`) blocks all jobs. A drain by the node's user
  // still admits jobs that were submitted on that node, because users drain their node to have it
  // for themselves.
  const isDraining = nodeIndex === state.selfIndex ? state.draining : lastResort === 'draining';
  const isAccepting = exclusion === undefined && !isDraining;
  return isAccepting && hasCapacity(state, nodeIndex, resources);
}

/**
 * Checks whether any node could satisfy the request when idle, even one that is down. The value is
 * false if that depends on nodes that have yet to report their size.
 */
export function checkSatisfiable(context: Context, request: PlacementRequest): Result<boolean> {
  const { state, nowMs } = context;
  const { constraints } = request;
  const resources = toResourceRequest(constraints);
  const { nodes } = state.roster;
  const allowed = [...nodes.keys()].filter(
    (each) => !findUserExclusion(constraints, nodes[each]!.name),
  );
  if (allowed.length === 0) return { ok: false, reason: explainRefusal(context, request) };

  const large = allowed.filter((each) =>
    hasReported(state, each)
      ? hasCapacity(state, each, resources)
      : resources.cpus <= Math.ceil(nodes[each]!.cpus ?? Infinity),
  );
  const usable = large.filter((each) => !findRestriction(state, each, constraints));
  if (resources.gpus > 0 && nowMs - state.startedMs < GPU_DISCOVERY_TICKS * TICK_MS) {
    return { ok: true, value: false };
  }
  if (usable.length > 0) {
    return { ok: true, value: usable.some((each) => hasReported(state, each)) };
  }
  return { ok: false, reason: explainUnsatisfiable(state, constraints, large) };
}

/**
 * Returns the error message for a request that no usable node could satisfy.
 * @param large The nodes that would be large enough, but cannot take the job.
 */
function explainUnsatisfiable(
  state: DaemonState,
  constraints: JobConstraints,
  large: readonly number[],
): string {
  const { nodes } = state.roster;
  const resources = toResourceRequest(constraints);
  const getRestriction = (nodeIndex: number) => findRestriction(state, nodeIndex, constraints);
  const restricted = large.find((each) => getRestriction(each) === 'cannot-mount') ?? large[0];
  if (restricted !== undefined) {
    const note = exclusionNotes[getRestriction(restricted)!];
    return `no usable node has ${describeResources(resources)}; ${nodes[restricted]!.name} ${note}`;
  }
  const subject = constraints.only.length > 0 ? constraints.only.join(' or ') : 'any node';
  return `unsatisfiable request for ${describeResources(resources)}: more than ${subject} has`;
}

/**
 * Returns a job's constraints on a particular node. An exclusive job needs all CPUs. Borrowed CPUs are
 * on the local node, so they count on another only if the local one cannot run the job.
 */
export function resolveConstraints(
  { state, nowMs }: Context,
  nodeIndex: number,
  request: PlacementRequest,
): JobConstraints {
  const { constraints } = request;
  if (getLender(constraints) && nodeIndex !== state.selfIndex) {
    const self = evaluateNode(createEvaluationContext(state, request, nowMs), state.selfIndex);
    const { skipsCpuWait: _, ...wait } = constraints.wait!;
    if (canServe(state, self, toResourceRequest(constraints))) return { ...constraints, wait };
  }
  if (!constraints.isExclusive) return constraints;
  const { totalCpus } = getCapacity(state, nodeIndex);
  return { ...constraints, cpus: Math.ceil(Math.max(constraints.cpus, totalCpus)) };
}

/** Returns whether a report from the node has arrived since this daemon started. */
function hasReported({ selfIndex, table }: DaemonState, nodeIndex: number): boolean {
  return nodeIndex === selfIndex || readNodeId(table.reports, nodeIndex * LOAD_REPORT_BYTES) !== 0;
}

/** Returns whether the node could meet the request when idle, even if it is down now. */
function hasCapacity(state: DaemonState, nodeIndex: number, resources: ResourceRequest): boolean {
  const { totalCpus, totalBytes } = getCapacity(state, nodeIndex);
  if (resources.cpus > Math.ceil(totalCpus) || resources.memoryBytes > totalBytes) return false;
  const gpus = listNodeGpus(state, nodeIndex);
  // The node's report says that it has GPUs, but its GPU list has not arrived. Assume that the GPUs
  // suffice, because in a large cluster, a node may send the list only after this daemon has
  // announced a pending job to it.
  if (gpus.length === 0 && hasGpus(state, nodeIndex)) return true;
  const isSuitable = (gpu: Gpu): boolean =>
    gpu.state !== 'unusable' && gpu.totalBytes >= resources.gpuMemoryBytes;
  return gpus.filter(isSuitable).length >= resources.gpus;
}

/**
 * What the jobs of one _job class_ have in common. A class consists of all pending jobs with the
 * same client and constraints. Thousands of jobs may be pending, but they fall into few classes.
 */
export interface JobClass {
  /** The nodes that could run these jobs, cheapest first. */
  readonly nodeIndexes: readonly number[];
  /**
   * The part of the pending reason that says where GPUs are free, or which foreign jobs are in the
   * way.
   */
  readonly availability: string;
  /**
   * The index of the node with the _emptiest_ GPU: the one with the least reserved memory among the
   * shared GPUs that are large enough for the job. Set only for single-GPU jobs.
   */
  readonly emptiestGpuNodeIndex?: number | undefined;
}

/**
 * Job classes by `PendingJob.classKey`. The entries are valid only while the daemon handles one
 * event.
 */
export type JobClassCache = Map<string, JobClass>;

/** Returns the class of a pending job, computing each class at most once. */
export function getJobClass(
  context: Context,
  classes: JobClassCache,
  { classKey, request }: PendingJob,
): JobClass {
  const jobClass = classes.get(classKey) ?? computeJobClass(context, request);
  classes.set(classKey, jobClass);
  return jobClass;
}

/** Finds the nodes that could run a request, and summarizes their free GPUs. */
export function computeJobClass(context: Context, request: PlacementRequest): JobClass {
  const { state, nowMs } = context;
  const evaluationContext = createEvaluationContext(state, request, nowMs);
  const resources = toResourceRequest(request.constraints);
  const nodeIndexes = state.roster.nodes
    .map((_, nodeIndex) => evaluateNode(evaluationContext, nodeIndex))
    .filter((evaluation) => canServe(state, evaluation, resources))
    .sort(byCost)
    .map(({ nodeIndex }) => nodeIndex);
  if (resources.gpus === 0 && nodeIndexes.length > 0) {
    return { nodeIndexes, availability: describeForeignHolders(state, nodeIndexes) };
  }

  const gpus = nodeIndexes.flatMap((nodeIndex) =>
    listNodeGpus(state, nodeIndex).map((gpu) => ({ ...gpu, nodeIndex })),
  );
  const emptiestGpuNodeIndex =
    resources.gpus === 1 ? listEmptiestSharedGpus(gpus, resources)[0]?.nodeIndex : undefined;
  return {
    nodeIndexes,
    availability: describeAvailability(context, nodeIndexes, resources),
    emptiestGpuNodeIndex,
  };
}
