/** Time series of every node's load and memory use over the last hour, at about 4 kB per node. */
import type { DaemonState } from '../state/daemon-state.ts';
import { ageOf } from '../state/report-table.ts';
import { localReport } from '../load/local-load.ts';
import { usableAgeMs } from '../gossip/peers.ts';
import type { HistoryResponse } from '../wire/web-api.ts';
import { LOAD_REPORT_BYTES, decodeLoadReport, type LoadReport } from '../wire/load-report.ts';

/** The time between two points. */
export const HISTORY_STEP_MS = 10_000;
const POINTS_MAX = 3_600_000 / HISTORY_STEP_MS;

/** The series of the cluster, and of each node by name. */
export interface History {
  readonly cluster: Series;
  readonly nodes: Map<string, Series>;
  pointCount: number;
  lastPointMs: number;
}

/** The points of each quantity, with the newest last. A point is NaN if the node was down. */
type Series = Readonly<Record<'load' | 'cpus' | 'memory', Float32Array>>;

/** Returns a history without points. */
export function createHistory(nowMs: number): History {
  return { cluster: createSeries(), nodes: new Map(), pointCount: 0, lastPointMs: nowMs };
}

/** Adds a point to every series. Call this every `HISTORY_STEP_MS`. */
export function sampleHistory(history: History, state: DaemonState, nowMs: number): void {
  const { nodes, indexByName } = state.roster;
  for (const name of history.nodes.keys()) {
    if (!indexByName.has(name)) history.nodes.delete(name);
  }

  const allReports: LoadReport[] = [];
  for (const [nodeIndex, { name, cpus }] of nodes.entries()) {
    const report = readRecentReport(state, nodeIndex, nowMs);
    const reports = report ? [{ ...report, cpus: cpus ?? report.cpus }] : [];
    if (!history.nodes.has(name)) history.nodes.set(name, createSeries());
    addPoint(history.nodes.get(name)!, reports);
    allReports.push(...reports);
  }
  addPoint(history.cluster, allReports);
  history.pointCount = Math.min(history.pointCount + 1, POINTS_MAX);
  history.lastPointMs = nowMs;
}

/**
 * Returns the history of a node, or of the whole cluster if `name` is undefined. A node that has not
 * been sampled has only gaps.
 */
export function getHistory(
  history: History,
  name: string | undefined,
  nowMs: number,
): HistoryResponse {
  const series = name === undefined ? history.cluster : (history.nodes.get(name) ?? createSeries());
  const listPoints = (values: Float32Array): (number | null)[] =>
    Array.from(values.subarray(POINTS_MAX - history.pointCount), (value) =>
      Number.isNaN(value) ? null : value,
    );
  return {
    node: name ?? null,
    stepSeconds: HISTORY_STEP_MS / 1000,
    ageSeconds: (nowMs - history.lastPointMs) / 1000,
    load: listPoints(series.load),
    cpus: listPoints(series.cpus),
    memory: listPoints(series.memory),
  };
}

function createSeries(): Series {
  const createGaps = () => new Float32Array(POINTS_MAX).fill(Number.NaN);
  return { load: createGaps(), cpus: createGaps(), memory: createGaps() };
}

function readRecentReport(
  state: DaemonState,
  nodeIndex: number,
  nowMs: number,
): LoadReport | undefined {
  if (nodeIndex === state.selfIndex) return localReport(state, nowMs);
  if (ageOf(state.table, nodeIndex, nowMs) > usableAgeMs(state)) return undefined;
  return decodeLoadReport(state.table.reports, nodeIndex * LOAD_REPORT_BYTES);
}

/** Appends the totals of `reports`, or a gap if there are none. */
function addPoint(series: Series, reports: readonly LoadReport[]): void {
  const sum = (key: 'load' | 'cpus' | 'freeBytes' | 'totalBytes'): number =>
    reports.length === 0 ? Number.NaN : reports.reduce((total, report) => total + report[key], 0);
  append(series.load, sum('load'));
  append(series.cpus, sum('cpus'));
  append(series.memory, 1 - sum('freeBytes') / sum('totalBytes'));
}

/** Drops the oldest value to make room for a new one. */
function append(values: Float32Array, value: number): void {
  values.copyWithin(0, 1);
  values[values.length - 1] = value;
}
