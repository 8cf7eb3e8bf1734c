/**
 * Computes the colors, positions and keyboard navigation of the heat map and the job timeline.
 * Nothing in this module needs a browser.
 */
import type { NodeStatus } from '../core/wire/control.ts';
import { compareNames, isUsable, type JobRow } from './model.ts';

/** The metric by which the heat map is colored. */
export type HeatMetric = 'load' | 'memory';

/** The number of heat map colors, which are the CSS variables `--heat-0` to `--heat-9`. */
export const HEAT_LEVELS = 10;

/**
 * Returns a node's heat level, which is the index of its color, or undefined if no job can be
 * placed on the node. Level 0 is idle, and levels 1 to 8 are the utilization in eighths. Level 9
 * means that the load exceeds the number of CPUs, or that almost no memory is free.
 */
export function heatLevelOf(node: NodeStatus, metric: HeatMetric): number | undefined {
  if (!isUsable(node)) return undefined;
  const utilization = metric === 'load' ? loadPerCpu(node) : memoryUtilization(node);
  if (utilization < IDLE_UTILIZATION) return 0;
  const limit = metric === 'load' ? 1 : FULL_MEMORY_UTILIZATION;
  return utilization > limit
    ? HEAT_LEVELS - 1
    : Math.max(1, Math.ceil((utilization / limit) * (HEAT_LEVELS - 2)));
}

function loadPerCpu({ load, cpus }: NodeStatus): number {
  return cpus > 0 ? load / cpus : 0;
}

/** Returns the fraction of a node's memory that is in use, or 0 if its size is unknown. */
export function memoryUtilization({ freeBytes, totalBytes }: NodeStatus): number {
  return totalBytes > 0 ? 1 - freeBytes / totalBytes : 0;
}

/**
 * The heat map's cells are big enough to show node names if the cluster has at most this many
 * nodes.
 */
export const LABELED_NODES_MAX = 64;

const IDLE_UTILIZATION = 0.02;
/** Above this memory use, a node is chosen only as a last resort (core/placement/evaluate.ts). */
const FULL_MEMORY_UTILIZATION = 0.95;

/**
 * Returns the cell that a navigation key reaches from cell `from`, in a grid of `count` cells and
 * `columns` columns. Returns undefined for other keys.
 */
export function moveInGrid(
  key: string,
  from: number,
  count: number,
  columns: number,
): number | undefined {
  const steps: Readonly<Record<string, number>> = {
    ArrowLeft: -1,
    ArrowRight: 1,
    ArrowUp: -columns,
    ArrowDown: columns,
  };
  if (key === 'Home') return 0;
  if (key === 'End') return count - 1;
  const step = steps[key];
  if (step === undefined) return undefined;
  const to = from + step;
  return to >= 0 && to < count ? to : from;
}

const TIME_WINDOWS_MS = [1, 2, 3, 5, 10].map((minutes) => minutes * 60_000);
const TIME_WINDOW_MS_MAX = TIME_WINDOWS_MS.at(-1)!;
const ROWS_MAX = 24;
const LANES_MAX = 8;

/** The timeline row of one node. */
export interface TimelineRow {
  readonly node: string;
  /**
   * The number of lanes, the horizontal strips within the row. Jobs that overlap in time get
   * separate lanes.
   */
  readonly lanes: number;
  readonly bars: readonly Bar[];
}

interface Bar {
  readonly job: JobRow;
  readonly lane: number;
  /** The start and end of the bar, as fractions of the time window. */
  readonly from: number;
  readonly to: number;
}

interface TimelineLayout {
  readonly rows: readonly TimelineRow[];
  /** The time span shown: the shortest of `TIME_WINDOWS_MS` that contains all jobs. */
  readonly windowMs: number;
  /** The number of nodes that did not get a row. */
  readonly omittedNodes: number;
}

/** Lays out the jobs of the last ten minutes as bars, in one row per node. */
export function layOutJobs(jobs: Iterable<JobRow>, nowMs: number): TimelineLayout {
  const byNode = new Map<string, JobRow[]>();
  let oldestMs = nowMs;
  for (const job of jobs) {
    if ((job.finishedMs ?? nowMs) < nowMs - TIME_WINDOW_MS_MAX) continue;
    oldestMs = Math.min(oldestMs, job.placedMs);
    byNode.set(job.node, [...(byNode.get(job.node) ?? []), job]);
  }
  // Select the nodes with the newest jobs, and sort those nodes by name.
  const newest = [...byNode].toSorted(([, a], [, b]) => lastPlacedMs(b) - lastPlacedMs(a));
  const visible = newest.slice(0, ROWS_MAX).toSorted(([a], [b]) => compareNames(a, b));
  const windowMs = TIME_WINDOWS_MS.find((ms) => nowMs - oldestMs <= ms) ?? TIME_WINDOW_MS_MAX;
  const rows = visible.map(([node, list]) => layOutRow(node, list, nowMs, windowMs));
  return { rows, windowMs, omittedNodes: newest.length - rows.length };
}

/** The number of user colors, which are the CSS variables `--user-0` and so on. */
export const USER_COLORS = 6;

/** Returns a user's color index, which is a hash of the name and so is stable across visits. */
export function userColorIndex(user: string): number {
  let hash = 0;
  for (const letter of user) hash = (hash * 31 + letter.codePointAt(0)!) % 65_521;
  return hash % USER_COLORS;
}

function lastPlacedMs(jobs: readonly JobRow[]): number {
  return Math.max(...jobs.map(({ placedMs }) => placedMs));
}

function layOutRow(
  node: string,
  jobs: readonly JobRow[],
  nowMs: number,
  windowMs: number,
): TimelineRow {
  const laneEndsMs: number[] = [];
  const positionOf = (ms: number): number => Math.max(0, 1 - (nowMs - ms) / windowMs);
  const bars = jobs.map((job) => {
    const endMs = job.finishedMs ?? nowMs;
    const freeLane = laneEndsMs.findIndex((ms) => ms <= job.placedMs);
    // When all lanes are occupied, bars overlap.
    const lane = freeLane >= 0 ? freeLane : Math.min(laneEndsMs.length, LANES_MAX - 1);
    laneEndsMs[lane] = Math.max(endMs, laneEndsMs[lane] ?? -Infinity);
    return { job, lane, from: positionOf(job.placedMs), to: positionOf(endMs) };
  });
  return { node, lanes: Math.max(1, laneEndsMs.length), bars };
}
