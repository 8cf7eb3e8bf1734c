/**
 * Time series of every node's load and memory use over the last hour, sampled from the nodes' load
 * reports.
 *
 * A point is the mean of several ticks and takes six bytes per node. Large clusters get fewer
 * points with more ticks each, so the history takes 80 kB for 33 nodes and under 4 MB for 10,000.
 */
import type { Roster } from './cluster/cluster.ts';
import type { DaemonState } from './daemon-state.ts';
import { ageOf, TICK_MS } from './gossip/table.ts';
import { localReport } from './load/local-load.ts';
import { usableAgeMs } from './gossip/peers.ts';
import type { HistoryResponse } from './wire/web-api.ts';
import { LOAD_REPORT_BYTES, decodeLoadReport, type LoadReport } from './wire/load-report.ts';

/** The length of the history: one hour. */
const HISTORY_TICKS = 2400;
const POINTS_MAX = 400;
const POINTS_MIN = 60;
/** The limit on the total number of points, across all nodes. */
const TOTAL_POINTS_MAX = 400_000;

/** Ring buffers of `pointsPerNode` points. Each point is the mean of `ticksPerPoint` ticks. */
export interface History {
  readonly roster: Roster;
  readonly pointsPerNode: number;
  readonly ticksPerPoint: number;
  /**
   * The load, multiplied by LOAD_SCALE, or NO_VALUE if the node was down. The array has one row per
   * point and one column per node.
   */
  readonly load: Uint16Array;
  readonly cpus: Uint16Array;
  /** The fraction of memory in use, multiplied by MEMORY_SCALE. */
  readonly memory: Uint16Array;
  /** Cluster totals. They have no gaps, because the local node always contributes. */
  readonly cluster: Series;
  /** Running sums for the point in progress. */
  sums: Sums;
  /** Points completed since the start. */
  pointCount: number;
  lastPointMs: number;
}

interface Series {
  readonly load: Float32Array;
  readonly cpus: Float32Array;
  readonly memory: Float32Array;
}

interface Sums extends Series {
  ticks: number;
  readonly samples: Uint16Array;
  clusterUsedBytes: number;
  clusterTotalBytes: number;
}

const NO_VALUE = 0xffff;
const LOAD_SCALE = 64;
const CPU_SCALE = 8;
const MEMORY_SCALE = 60_000;

/**
 * Returns a history for `roster`. It inherits the data of `previous`, unless the number of ticks
 * per point has changed.
 */
export function createHistory(roster: Roster, nowMs: number, previous?: History): History {
  const count = roster.nodes.length;
  const targetPoints = Math.min(
    POINTS_MAX,
    Math.max(POINTS_MIN, Math.floor(TOTAL_POINTS_MAX / count)),
  );
  const ticksPerPoint = Math.ceil(HISTORY_TICKS / targetPoints);
  const pointsPerNode = Math.floor(HISTORY_TICKS / ticksPerPoint);
  const canReuse = previous?.pointsPerNode === pointsPerNode;
  const history: History = {
    roster,
    pointsPerNode,
    ticksPerPoint,
    load: new Uint16Array(pointsPerNode * count).fill(NO_VALUE),
    cpus: new Uint16Array(pointsPerNode * count).fill(NO_VALUE),
    memory: new Uint16Array(pointsPerNode * count).fill(NO_VALUE),
    cluster: canReuse ? previous.cluster : createSeries(pointsPerNode),
    sums: createSums(count),
    pointCount: canReuse ? previous.pointCount : 0,
    lastPointMs: canReuse ? previous.lastPointMs : nowMs,
  };
  if (canReuse) copyNodeHistories(history, previous);
  return history;
}

/** Adds the current report of every node to the history. Call this on every tick. */
export function sampleHistory(history: History, state: DaemonState, nowMs: number): void {
  const { sums, roster } = history;
  const { reports } = state.table;
  for (let nodeIndex = 0; nodeIndex < roster.nodes.length; nodeIndex += 1) {
    if (nodeIndex === state.selfIndex || ageOf(state.table, nodeIndex, nowMs) > usableAgeMs(state))
      continue;
    const report = decodeLoadReport(reports, nodeIndex * LOAD_REPORT_BYTES);
    addSample(sums, nodeIndex, report, roster.nodes[nodeIndex]!.cpus);
  }
  addSample(sums, state.selfIndex, localReport(state, nowMs));
  sums.ticks += 1;
  if (sums.ticks === history.ticksPerPoint) addPoint(history, nowMs);
}

/**
 * Returns the history of a node, or of the whole cluster if `name` is undefined. Returns undefined
 * for an unknown node.
 */
export function getHistory(
  history: History,
  name: string | undefined,
  nowMs: number,
): HistoryResponse | undefined {
  const nodeIndex = name === undefined ? undefined : history.roster.indexByName.get(name);
  if (name !== undefined && nodeIndex === undefined) return undefined;
  const available = Math.min(history.pointCount, history.pointsPerNode);
  const readSeries = (kind: keyof Series, scale: number): (number | null)[] =>
    Array.from({ length: available }, (_, index) => {
      const point = (history.pointCount - available + index) % history.pointsPerNode;
      if (nodeIndex === undefined) return round(history.cluster[kind][point]!);
      const value = history[kind][point * history.roster.nodes.length + nodeIndex]!;
      return value === NO_VALUE ? null : round(value / scale);
    });
  return {
    node: name ?? null,
    stepSeconds: (history.ticksPerPoint * TICK_MS) / 1000,
    ageSeconds: (nowMs - history.lastPointMs) / 1000,
    load: readSeries('load', LOAD_SCALE),
    cpus: readSeries('cpus', CPU_SCALE),
    memory: readSeries('memory', MEMORY_SCALE),
  };
}

function createSums(count: number): Sums {
  const samples = new Uint16Array(count);
  return { ticks: 0, samples, ...createSeries(count), clusterUsedBytes: 0, clusterTotalBytes: 0 };
}

function createSeries(length: number): Series {
  return {
    load: new Float32Array(length),
    cpus: new Float32Array(length),
    memory: new Float32Array(length),
  };
}

function copyNodeHistories(history: History, previous: History): void {
  const [width, oldWidth] = [history.roster.nodes.length, previous.roster.nodes.length];
  for (const [nodeIndex, { name }] of history.roster.nodes.entries()) {
    const old = previous.roster.indexByName.get(name);
    if (old === undefined) continue;
    for (let point = 0; point < history.pointsPerNode; point += 1) {
      for (const kind of ['load', 'cpus', 'memory'] as const) {
        history[kind][point * width + nodeIndex] = previous[kind][point * oldWidth + old]!;
      }
    }
  }
}

function addSample(sums: Sums, nodeIndex: number, report: LoadReport, cpus = report.cpus): void {
  const { load, freeBytes, totalBytes } = report;
  const usedBytes = totalBytes - freeBytes;
  sums.samples[nodeIndex]! += 1;
  sums.load[nodeIndex]! += load;
  sums.cpus[nodeIndex]! += cpus;
  sums.memory[nodeIndex]! += totalBytes > 0 ? usedBytes / totalBytes : 0;
  sums.clusterUsedBytes += usedBytes;
  sums.clusterTotalBytes += totalBytes;
}

function addPoint(history: History, nowMs: number): void {
  const { sums, cluster, roster, ticksPerPoint } = history;
  const point = history.pointCount % history.pointsPerNode;
  const row = point * roster.nodes.length;
  const total = { load: 0, cpus: 0 };
  for (let nodeIndex = 0; nodeIndex < roster.nodes.length; nodeIndex += 1) {
    const samples = sums.samples[nodeIndex]!;
    history.load[row + nodeIndex] = encodeMean(sums.load[nodeIndex]!, samples, LOAD_SCALE);
    history.cpus[row + nodeIndex] = encodeMean(sums.cpus[nodeIndex]!, samples, CPU_SCALE);
    history.memory[row + nodeIndex] = encodeMean(sums.memory[nodeIndex]!, samples, MEMORY_SCALE);
    // A node that was up for only half of the ticks contributes half of its load and CPUs.
    total.load += sums.load[nodeIndex]! / ticksPerPoint;
    total.cpus += sums.cpus[nodeIndex]! / ticksPerPoint;
  }
  cluster.load[point] = total.load;
  cluster.cpus[point] = total.cpus;
  cluster.memory[point] =
    sums.clusterTotalBytes > 0 ? sums.clusterUsedBytes / sums.clusterTotalBytes : 0;
  history.sums = createSums(roster.nodes.length);
  history.pointCount += 1;
  history.lastPointMs = nowMs;
}

function encodeMean(sum: number, samples: number, scale: number): number {
  return samples === 0 ? NO_VALUE : Math.min(NO_VALUE - 1, Math.round((sum / samples) * scale));
}

function round(value: number): number {
  return Math.round(value * 1000) / 1000;
}
