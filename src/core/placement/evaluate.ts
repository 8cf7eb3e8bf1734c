/** Evaluates a node for one more job: computes its cost, or determines why it is excluded. */
import type { Context, DaemonState } from '../state/daemon-state.ts';
import { ageOf, msSinceLastSeen, type ReportTable } from '../state/report-table.ts';
import { usableAgeMs } from '../gossip/peers.ts';
import { estimateRttMs } from '../state/round-trips.ts';
import { localReport } from '../load/local-load.ts';
import { countFreeGpus, hidesGpus } from '../load/free-resources.ts';
import { formatDuration } from '../text/quantity.ts';
import {
  decodeLoadReport,
  encodeLoadReport,
  type LoadReport,
  LOAD_REPORT_BYTES,
} from '../wire/load-report.ts';
import type { JobConstraints } from '../wire/constraints.ts';
import type { BuildActivity } from '../wire/build-profile.ts';
import { addBuildLoad } from './build-load.ts';
import type { Candidate, JobResources } from '../placement-policy.ts';
import {
  type Exclusion,
  exclusionNotes,
  type Evaluation,
  type EvaluationRequest,
  type LastResort,
  lastResortNotes,
  type NodeSelection,
} from '../state/placement-state.ts';
import { findRestriction } from './restrictions.ts';

/**
 * The limits on the memory that a job should leave free. If it would leave less than both, the node
 * is a _last resort_: it is chosen only if every other eligible node is a last resort too.
 */
const FREE_MEMORY_FRACTION_MIN = 0.05;
const FREE_BYTES_MIN = 2 ** 30;

/** The inputs shared by all evaluations of one request at one moment. */
export interface EvaluationContext {
  readonly state: DaemonState;
  readonly constraints: JobConstraints;
  /** The names of the remote nodes that are warm. If undefined, all nodes count as warm. */
  readonly warmNodes: ReadonlySet<string> | undefined;
  /** Whether the request comes from a client of the TCP ports (see `EvaluationRequest`). */
  readonly isClassic: boolean;
  readonly build: BuildActivity | undefined;
  readonly nowMs: number;
  /** The local node's current load report. */
  readonly local: LoadReport;
  /** The resources of jobs that were sent to a node but are not in its report yet, by node ID. */
  readonly virtualLoad: ReadonlyMap<number, VirtualLoadSum>;
  /**
   * The nodes that the client's remote shell (normally ssh) could not reach, by node ID. Each is
   * avoided until its `untilMs`.
   */
  readonly unreachable: ReadonlyMap<number, { readonly untilMs: number }>;
  /**
   * The index of the node on which the job already has a reservation. That reservation is
   * subtracted from the node's load, so that the job does not compete with itself.
   */
  readonly reservedIndex: number | undefined;
}

interface VirtualLoadSum extends JobResources {
  readonly jobs: number;
}

const noLoad: VirtualLoadSum = { jobs: 0, cpus: 0, memoryBytes: 0 };

/** Prepares to evaluate nodes for a client's request at the time `nowMs`. */
export function createEvaluationContext(
  state: DaemonState,
  { client, constraints, warmNodes, profile, isClassic = false }: EvaluationRequest,
  nowMs: number,
  reservedIndex?: number,
): EvaluationContext {
  return {
    state,
    constraints,
    warmNodes: warmNodes && new Set(warmNodes),
    isClassic,
    build: profile,
    nowMs,
    // Round the local metrics as the wire format rounds those of remote nodes. Without this, the
    // rounding error would decide every tie between the local node and a remote one.
    local: decodeLoadReport(encodeLoadReport(localReport(state, nowMs)), 0),
    virtualLoad: sumVirtualLoads(state, nowMs),
    unreachable: state.clients.get(client)?.unreachable ?? new Map(),
    reservedIndex,
  };
}

/**
 * Returns a node's cost under the current policy, with any reason to exclude it or to use it only
 * as a last resort.
 */
export function evaluateNode(evaluationContext: EvaluationContext, nodeIndex: number): Evaluation {
  const { state, nowMs, constraints, local, build } = evaluationContext;
  const isSelf = nodeIndex === state.selfIndex;
  const report = isSelf ? local : readReport(state.table, nodeIndex);
  const ageMs = isSelf ? nowMs - state.estimate.sampledMs : ageOf(state.table, nodeIndex, nowMs);
  const candidate = toCandidate(evaluationContext, nodeIndex, report, ageMs);
  const node = build ? addBuildLoad(candidate, build) : candidate;
  const exclusion = findExclusion(evaluationContext, nodeIndex, node);
  const lastResort = findLastResort(evaluationContext, nodeIndex, node, report);
  if (exclusion !== undefined) return { nodeIndex, node, cost: Infinity, exclusion, lastResort };

  const { policy } = state;
  const cost =
    evaluationContext.isClassic && policy.classicCost
      ? policy.classicCost(node, constraints)
      : policy.cost(node, constraints);
  if (Number.isFinite(cost)) return { nodeIndex, node, cost, exclusion, lastResort };
  return { nodeIndex, node, cost: Infinity, exclusion: 'policy', lastResort };
}

/** Returns a function that evaluates a node for a selection's job, without the job's own load. */
export function createEvaluator(
  { state, nowMs }: Context,
  { request, reservation }: NodeSelection,
): (nodeIndex: number) => Evaluation {
  const evaluationContext = createEvaluationContext(state, request, nowMs, reservation?.nodeIndex);
  return (nodeIndex) => evaluateNode(evaluationContext, nodeIndex);
}

/** Returns a remote node's load report, or zeros if there is none. */
export function readReport({ reports, known }: ReportTable, nodeIndex: number): LoadReport {
  return known[nodeIndex] === 1
    ? decodeLoadReport(reports, nodeIndex * LOAD_REPORT_BYTES)
    : emptyReport;
}

const emptyReport: LoadReport = {
  ...decodeLoadReport(new Uint8Array(LOAD_REPORT_BYTES), 0),
  cpus: 0,
};

/** Returns whether the node has a free CPU for the job. */
export function hasFreeCpu(
  { node, cost, lastResort }: Evaluation,
  { cpus }: JobResources,
): boolean {
  return (
    cost < Infinity && lastResort === undefined && node.load + cpus <= Math.max(node.cpus, cpus)
  );
}

/** Describes why a node is excluded or a last resort. Returns an empty string if it is neither. */
export function describeExclusion(
  { state, nowMs, unreachable }: EvaluationContext,
  { nodeIndex, exclusion, lastResort }: Evaluation,
): string {
  if (exclusion === 'never-seen' || exclusion === 'stale') {
    const ageMs = msSinceLastSeen(state.table, nodeIndex, nowMs);
    return ageMs === Infinity ? 'never seen' : `last seen ${formatDuration(ageMs)} ago`;
  }
  if (exclusion !== 'unreachable') return summarizeExclusion(exclusion, lastResort);
  const { untilMs } = unreachable.get(state.roster.nodes[nodeIndex]!.id)!;
  return `${exclusionNotes.unreachable}, retrying in ${formatDuration(untilMs - nowMs)}`;
}

/**
 * Describes why a node is excluded or a last resort. Unlike `describeExclusion`, it omits details
 * such as "last seen 5s ago", so that the text can apply to a group of nodes.
 */
export function summarizeExclusion(
  exclusion: Exclusion | undefined,
  lastResort: LastResort | undefined,
): string {
  if (exclusion !== undefined) return exclusionNotes[exclusion];
  return lastResort === undefined ? '' : lastResortNotes[lastResort];
}

/**
 * Returns why the user's options rule out a node: `-x` excludes it, or `-H` selects only other
 * nodes. Returns undefined if the options allow the node.
 */
export function findUserExclusion(
  { exclude, only }: JobConstraints,
  name: string,
): Exclusion | undefined {
  if (exclude.length > 0 && exclude.includes(name)) return 'excluded';
  return only.length > 0 && !only.includes(name) ? 'not-named' : undefined;
}

/**
 * Sums the virtual loads by node ID. It also drops the outdated ones, of which a stream of short
 * jobs leaves hundreds between two ticks.
 */
function sumVirtualLoads(state: DaemonState, nowMs: number): Map<number, VirtualLoadSum> {
  const sums = new Map<number, VirtualLoadSum>();
  for (const [key, { node, cpus, memoryBytes, untilMs, releasedMs }] of state.virtualLoads) {
    const reportedMs = nowMs - ageOf(state.table, state.roster.indexById.get(node) ?? 0, nowMs);
    if (untilMs <= nowMs || reportedMs >= (releasedMs ?? Infinity)) {
      state.virtualLoads.delete(key);
      continue;
    }
    const sign = releasedMs === undefined ? 1 : -1;
    const sum = sums.get(node) ?? noLoad;
    sums.set(node, {
      jobs: sum.jobs + sign,
      cpus: sum.cpus + sign * cpus,
      memoryBytes: sum.memoryBytes + sign * memoryBytes,
    });
  }
  return sums;
}

function toCandidate(
  evaluationContext: EvaluationContext,
  nodeIndex: number,
  report: LoadReport,
  ageMs: number,
): Candidate {
  const { state, virtualLoad, reservedIndex, constraints, warmNodes, nowMs } = evaluationContext;
  const { id, name, tags, speed, loadWeight, memoryWeight, cpus } = state.roster.nodes[nodeIndex]!;
  const self = nodeIndex === state.selfIndex;
  const virtual = virtualLoad.get(id) ?? noLoad;
  const own =
    nodeIndex === reservedIndex
      ? { jobs: 1, cpus: constraints.cpus, memoryBytes: constraints.memoryBytes }
      : noLoad;
  const extraCpus = virtual.cpus - own.cpus;
  const extraBytes = virtual.memoryBytes - own.memoryBytes;
  return {
    name,
    tags,
    // The report may no longer count the job's reservation in full.
    load: Math.max(0, report.load + extraCpus),
    loadavg: Math.max(0, report.loadavg + extraCpus),
    cpus: cpus ?? report.cpus,
    speed,
    freeBytes: Math.min(report.totalBytes, report.freeBytes - extraBytes),
    totalBytes: report.totalBytes,
    freeGpus: countFreeGpus(state, nodeIndex, constraints),
    hidesGpus: !evaluationContext.isClassic && hidesGpus(state, nodeIndex, constraints),
    jobs: Math.max(0, report.jobs + virtual.jobs - own.jobs),
    loadWeight,
    memoryWeight,
    ageMs,
    rttMs: self || evaluationContext.isClassic ? 0 : estimateRttMs(state.roundTrips, id, nowMs),
    isWarm: self || (warmNodes?.has(name) ?? true),
    self,
  };
}

function findExclusion(
  evaluationContext: EvaluationContext,
  nodeIndex: number,
  node: Candidate,
): Exclusion | undefined {
  const { constraints, unreachable, nowMs, state } = evaluationContext;
  if (!node.self && state.table.known[nodeIndex] === 0) return 'never-seen';
  if (!node.self && node.ageMs > usableAgeMs(state)) return 'stale';
  const backoff = unreachable.get(state.roster.nodes[nodeIndex]!.id);
  if (backoff && backoff.untilMs > nowMs) return 'unreachable';
  const userExclusion = findUserExclusion(constraints, node.name);
  if (userExclusion !== undefined) return userExclusion;
  const restriction = findRestriction(state, nodeIndex, constraints);
  if (restriction !== undefined) return restriction;
  // A queued job can wait for the memory.
  return !constraints.wait && constraints.memoryBytes > node.freeBytes
    ? 'too-little-memory'
    : undefined;
}

function findLastResort(
  { state, constraints }: EvaluationContext,
  nodeIndex: number,
  { freeBytes, totalBytes }: Candidate,
  { draining, hasMemoryPressure }: LoadReport,
): LastResort | undefined {
  if (state.unresponsive.has(nodeIndex)) return 'unresponsive';
  if (draining) return 'draining';
  if (hasMemoryPressure) return 'memory-pressure';
  const freeBytesMin = Math.min(FREE_BYTES_MIN, FREE_MEMORY_FRACTION_MIN * totalBytes);
  return freeBytes - constraints.memoryBytes < freeBytesMin ? 'low-memory' : undefined;
}
