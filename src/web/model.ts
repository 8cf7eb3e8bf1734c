/**
 * The page's data model: the latest state of each node and job, with timestamps on the browser's
 * clock.
 */
import type { NodeStatus, NodeState } from '../core/wire/control.ts';
import type { JobReport } from '../core/wire/control-report.ts';
import type { ClusterUpdate } from '../core/wire/web-api.ts';

/** An immutable snapshot of the cluster. */
export interface Model {
  /** The name of the node whose daemon serves the page. */
  readonly self: string;
  /** Nodes by name, in a stable order, so that each keeps its position in the heat map. */
  readonly nodes: ReadonlyMap<string, NodeRow>;
  /** Jobs by ID, oldest first. */
  readonly jobs: ReadonlyMap<number, JobRow>;
}

/** A node's status, with the time of its last load report on the browser's clock. */
export interface NodeRow extends NodeStatus {
  readonly measuredMs: number;
}

/** A job, with its timestamps on the browser's clock. */
export interface JobRow extends JobReport {
  readonly placedMs: number;
  readonly startedMs?: number;
  readonly disconnectedMs?: number;
  readonly finishedMs?: number;
}

/**
 * The most jobs that the page keeps. The page needs its own limit, because the daemon does not
 * report which old jobs it discards.
 */
const JOBS_MAX = 1000;

/** Returns the model for a snapshot that arrived at `nowMs`. */
export function createModel(snapshot: ClusterUpdate, nowMs: number): Model {
  const nodes = snapshot.nodes.map((node) => toNodeRow(node, nowMs));
  nodes.sort((a, b) => compareNames(a.name, b.name));
  return {
    self: snapshot.self,
    nodes: new Map(nodes.map((node) => [node.name, node])),
    jobs: mergeJobs(new Map(), snapshot.jobs, nowMs),
  };
}

/**
 * Returns the model after an incremental update. Each node or job in the update replaces the one
 * with the same name or ID.
 */
export function updateModel(model: Model, update: ClusterUpdate, nowMs: number): Model {
  const nodes = new Map(model.nodes);
  for (const node of update.nodes) nodes.set(node.name, toNodeRow(node, nowMs));
  return { ...model, nodes, jobs: mergeJobs(model.jobs, update.jobs, nowMs) };
}

/**
 * Cluster-wide totals. `nodes` counts all nodes, and `usable` counts those on which jobs can be
 * placed. The other totals cover only the usable nodes.
 */
export interface Totals {
  readonly nodes: number;
  readonly usable: number;
  readonly load: number;
  readonly cpus: number;
  readonly usedBytes: number;
  readonly totalBytes: number;
  readonly jobs: number;
}

/** Sums the usable nodes only, because the metrics of a node that is down are stale. */
export function computeTotals({ nodes }: Model): Totals {
  const usable = [...nodes.values()].filter(isUsable);
  const sum = (read: (node: NodeRow) => number): number =>
    usable.reduce((total, node) => total + read(node), 0);
  return {
    nodes: nodes.size,
    usable: usable.length,
    load: sum(({ load }) => load),
    cpus: sum(({ cpus }) => cpus),
    usedBytes: sum(({ totalBytes, freeBytes }) => totalBytes - freeBytes),
    totalBytes: sum(({ totalBytes }) => totalBytes),
    jobs: sum(({ jobs }) => jobs),
  };
}

/** Returns whether jobs can be placed on a node. */
export function isUsable({ cost }: NodeStatus): boolean {
  return cost !== null;
}

/** Compares names naturally, so that node-2 precedes node-10. */
export function compareNames(a: string, b: string): number {
  return collator.compare(a, b);
}

const collator = new Intl.Collator('en', { numeric: true });

function toNodeRow(node: NodeStatus, nowMs: number): NodeRow {
  return { ...node, measuredMs: nowMs - node.ageSeconds * 1000 };
}

function mergeJobs(
  known: ReadonlyMap<number, JobRow>,
  reports: readonly JobReport[],
  nowMs: number,
): Map<number, JobRow> {
  const jobs = new Map(known);
  for (const job of reports) jobs.set(job.job, toJobRow(job, nowMs, known.get(job.job)));
  const sorted = [...jobs].toSorted(([a], [b]) => a - b);
  return new Map(sorted.slice(-JOBS_MAX));
}

/**
 * Converts a job report to a row. Timestamps that are already known are retained, because
 * recomputing them would shift them by the message's latency, and the timeline's bars would jitter.
 */
function toJobRow(report: JobReport, nowMs: number, known: JobRow | undefined): JobRow {
  const at = (secondsAgo: number | undefined): number | undefined =>
    secondsAgo === undefined ? undefined : nowMs - secondsAgo * 1000;
  const startedMs = known?.startedMs ?? at(report.startedSecondsAgo);
  const disconnectedMs = at(report.disconnectedSecondsAgo);
  const finishedMs = known?.finishedMs ?? at(report.finishedSecondsAgo);
  return {
    ...report,
    placedMs: known?.placedMs ?? nowMs - report.placedSecondsAgo * 1000,
    ...(startedMs === undefined ? {} : { startedMs }),
    ...(disconnectedMs === undefined ? {} : { disconnectedMs }),
    ...(finishedMs === undefined ? {} : { finishedMs }),
  };
}

/**
 * Returns messages about the nodes whose state changed, for display and for screen readers. Nodes
 * with the same change share one message. That message lists the nodes by name, or only counts them
 * if there are more than NAMES_MAX.
 */
export function describeNodeStateChanges(before: Model, after: Model): readonly string[] {
  const groups = new Map<string, string[]>();
  for (const [name, { state }] of after.nodes) {
    const previous = before.nodes.get(name)?.state;
    if (previous === undefined || previous === state) continue;
    const message = stateMessages[state](previous);
    if (message !== undefined) groups.set(message, [...(groups.get(message) ?? []), name]);
  }
  return [...groups].map(([message, names]) => {
    const subject = names.length <= NAMES_MAX ? names.join(', ') : `${names.length} nodes`;
    return `${subject}: ${message}`;
  });
}

const NAMES_MAX = 3;

type StateMessage = (previous: NodeState) => string | undefined;

const stateMessages: { readonly [State in NodeState]: StateMessage } = {
  ok: (previous) => (isDown(previous) ? 'back up' : 'ok again'),
  'low-memory': () => 'low on memory, used only as a last resort',
  draining: () => 'draining, used only as a last resort',
  'submit-only': () => 'submit-only, takes no jobs',
  'cannot-mount': () => "cannot mount callers' files",
  down: () => 'down, no longer used',
  unreachable: () => 'unreachable',
  // If the node was already down, the page has announced that, so do not repeat the message.
  unknown: (previous) => (previous === 'down' ? undefined : 'down, no longer used'),
};

function isDown(state: NodeState): boolean {
  return state === 'down' || state === 'unknown' || state === 'unreachable';
}
