/**
 * Computes the colors, positions and keyboard navigation of the heat map and the job timeline.
 * Nothing in this module needs a browser.
 */
import { elapsedSeconds } from '../core/jobs/job-state.ts';
import type { JobReport } from '../core/wire/control-report.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import { compareNaturally, isUsable } from './model.ts';

/** The metric by which the heat map is colored. A CPU is busy if it is used or reserved. */
export type HeatMetric = 'busy' | 'used' | 'reserved' | 'memory';

/** The number of heat map colors, which are the CSS variables `--heat-0` to `--heat-9`. */
export const HEAT_LEVELS = 10;

/**
 * Returns a node's heat level, which is the index of its color, or undefined if no job can be
 * placed on the node. Level 0 is idle, and levels 1 to 8 are the utilization in eighths. Level 9
 * means that the load exceeds the number of CPUs, or that almost no memory is free.
 */
export function heatLevelOf(node: NodeStatus, metric: HeatMetric): number | undefined {
  if (!isUsable(node)) return undefined;
  const { usedCpus: used = 0, reservedCpus: reserved = 0 } = node;
  const cpus = { used, reserved, busy: Math.max(used, reserved) };
  const utilization =
    metric === 'memory' ? 1 - node.freeBytes / node.totalBytes : cpus[metric] / node.cpus;

  if (!utilization || utilization < IDLE_UTILIZATION) return 0;
  const limit = metric === 'memory' ? FULL_MEMORY_UTILIZATION : 1;
  if (utilization > limit) return HEAT_LEVELS - 1;
  return Math.max(1, Math.ceil((utilization / limit) * (HEAT_LEVELS - 2)));
}

const IDLE_UTILIZATION = 0.02;
/**
 * The memory use above which a node is chosen only as a last resort (core/placement/evaluate.ts).
 */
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

const WINDOWS_SECONDS = [60, 120, 180, 300];
const WINDOW_SECONDS_MAX = 600;
const ROWS_MAX = 24;
const LANES_MAX = 8;

/** A job in the timeline. */
export interface Bar {
  readonly job: JobReport;
  /** The horizontal strip within the node's row. Jobs that overlap in time get separate lanes. */
  readonly lane: number;
  /** The start and end of the bar, as fractions of the time window. */
  readonly from: number;
  readonly to: number;
}

interface TimelineRow {
  readonly node: string;
  readonly lanes: number;
  readonly bars: readonly Bar[];
}

interface TimelineLayout {
  readonly rows: readonly TimelineRow[];
  readonly windowSeconds: number;
  /** The number of nodes that have jobs but no row. */
  readonly omittedNodes: number;
}

/**
 * Lays out the jobs of the last ten minutes as bars, in the shortest time window that contains
 * them. The nodes with the newest jobs get one row each.
 */
export function layOutJobs(allJobs: readonly JobReport[]): TimelineLayout {
  const jobs = allJobs
    .filter((job) => job.node && job.state !== 'pending' && endAge(job) <= WINDOW_SECONDS_MAX)
    .toSorted((a, b) => startAge(b) - startAge(a));
  const oldest = jobs[0] ? startAge(jobs[0]) : 0;
  const windowSeconds = WINDOWS_SECONDS.find((seconds) => oldest <= seconds) ?? WINDOW_SECONDS_MAX;

  const nodes = [...new Set(jobs.map(({ node }) => node).toReversed())];
  const visible = nodes.slice(0, ROWS_MAX).toSorted(compareNaturally);
  const rows = visible.map((node) => layOutRow(node, jobs, windowSeconds));
  return { rows, windowSeconds, omittedNodes: nodes.length - rows.length };
}

const endAge = (job: JobReport): number => job.finishedSecondsAgo ?? 0;
const startAge = (job: JobReport): number => endAge(job) + elapsedSeconds(job);

function layOutRow(node: string, jobs: readonly JobReport[], windowSeconds: number): TimelineRow {
  const laneEnds: number[] = [];
  const bars: Bar[] = [];
  const positionOf = (age: number): number => Math.max(0, 1 - age / windowSeconds);
  for (const job of jobs.filter((each) => each.node === node)) {
    const from = positionOf(startAge(job));
    const to = positionOf(endAge(job));
    const freeLane = laneEnds.findIndex((end) => end <= from);
    // When all lanes are occupied, bars overlap.
    const lane = freeLane >= 0 ? freeLane : Math.min(laneEnds.length, LANES_MAX - 1);
    laneEnds[lane] = Math.max(to, laneEnds[lane] ?? 0);
    bars.push({ job, lane, from, to });
  }
  return { node, lanes: laneEnds.length, bars };
}

/** The number of user colors, which are the CSS variables `--user-0` and so on. */
export const USER_COLORS = 6;

/** Returns a user's color index, which is a hash of the name and so is stable across visits. */
export function userColorIndex(user: string): number {
  let hash = 0;
  for (const letter of user) hash = (hash * 31 + letter.codePointAt(0)!) % 65_521;
  return hash % USER_COLORS;
}
