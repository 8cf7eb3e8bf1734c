/** Formats the node table of `dshctl status` and `dshctl top`. */
import { tallyGpus } from '../../core/jobs/job-gpus.ts';
import { describeForeignJobs } from '../../core/load/foreign-jobs.ts';
import { type Color, formatTable, type TextColumn } from '../../core/text/text-table.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import {
  formatCount,
  formatCpus,
  formatDuration,
  formatRtt,
  formatSize,
} from '../../core/text/quantity.ts';
import { compareNames, loadPerCpu } from './node-order.ts';
import type { Screen } from '../screen.ts';

/** Columns to insert between the `resv` and `age` columns. `top` adds GPUs and the load history. */
type ExtraColumns = readonly TextColumn<NodeStatus>[];

/** Formats the node table, one string per line. On a terminal, the table includes a load bar. */
export function formatNodes(
  nodes: readonly NodeStatus[],
  screen: Screen,
  extraColumns: ExtraColumns = [],
): string[] {
  const columns = screen.isTerminal ? [nameColumn, barColumn(screen)] : [nameColumn];
  return formatTable(
    [...columns, ...metricColumns, ...extraColumns, ...trailingColumns],
    nodes,
    screen,
  );
}

/**
 * Returns one line with the free GPUs if the cluster has any GPUs, the number of nodes that are
 * eligible for jobs, and the total load, CPUs, free memory and jobs of those nodes.
 */
export function summarizeNodes(nodes: readonly NodeStatus[]): string {
  const eligible = nodes.filter(({ cost }) => cost !== null);
  const sum = (read: (node: NodeStatus) => number): number =>
    eligible.reduce((total, node) => total + read(node), 0);
  const load = sum((node) => node.load).toFixed(1);
  const free = formatSize(sum(({ freeBytes }) => freeBytes));
  const cpus = formatCpus(sum((node) => node.cpus));
  const jobs = sum((node) => node.jobs);
  const gpus = tallyGpus(nodes);
  const gpuSummary =
    gpus.total > 0 ? `${gpus.free} of ${formatCount(gpus.total, 'GPU')} free, ` : '';
  return `${gpuSummary}${eligible.length} of ${nodes.length} nodes usable, load ${load} on ${cpus} cpus, ${free} free, ${formatCount(jobs, 'job')}`;
}

/** Returns one line for each node and user with foreign jobs, optionally for only one user. */
export function formatForeignJobs(nodes: readonly NodeStatus[], user?: string): string[] {
  return nodes
    .toSorted(compareNames)
    .flatMap(({ name, foreignJobs = [] }) =>
      foreignJobs
        .filter((jobs) => user === undefined || jobs.user === user)
        .map((jobs) => describeForeignJobs(name, jobs)),
    );
}

const BAR_WIDTH = 10;
const BUSY_LOAD_PER_CPU = 0.7;
const LOW_MEMORY_SHARE = 0.05;

const nodeColors: { readonly [S in NodeStatus['state']]: Color } = {
  ok: 'green',
  'low-memory': 'yellow',
  draining: 'yellow',
  'submit-only': 'dim',
  'cannot-mount': 'red',
  down: 'red',
  unknown: 'dim',
  unreachable: 'red',
};

const nameColumn: TextColumn<NodeStatus> = {
  title: 'node',
  text: ({ name, self }) => (self ? `${name}*` : name),
  color: ({ self }) => (self ? 'bold' : undefined),
};

function barColumn({ bar }: Screen): TextColumn<NodeStatus> {
  return {
    title: 'busy',
    dropPriority: 4,
    text(node) {
      if (!hasMetrics(node)) return '';
      const filledWidth = Math.round(Math.min(1, loadPerCpu(node)) * BAR_WIDTH);
      return bar.full.repeat(filledWidth) + bar.empty.repeat(BAR_WIDTH - filledWidth);
    },
    color: loadColor,
  };
}

const metricColumns: readonly TextColumn<NodeStatus>[] = [
  {
    title: 'state',
    text: ({ state }) => state,
    color: (node) => nodeColors[node.state],
  },
  metricColumn('load', (node) => node.load.toFixed(2), { color: loadColor }),
  metricColumn('cpus', ({ cpus }) => formatCpus(cpus), { dropPriority: 2 }),
  metricColumn('free', ({ freeBytes }) => formatSize(freeBytes), { color: memoryColor }),
  metricColumn('jobs', ({ jobs }) => String(jobs)),
  metricColumn('used', ({ usedCpus }) => usedCpus?.toFixed(1) ?? '-', { dropPriority: 2 }),
  metricColumn('resv', ({ reservedCpus = 0 }) => formatCpus(reservedCpus), { dropPriority: 2 }),
];

const trailingColumns: readonly TextColumn<NodeStatus>[] = [
  metricColumn('age', ({ ageSeconds }) => formatDuration(ageSeconds * 1000), { dropPriority: 7 }),
  metricColumn('rtt', ({ rttMs }) => (rttMs === undefined ? '-' : formatRtt(rttMs)), {
    dropPriority: 6,
  }),
  { title: 'warm', dropPriority: 6, text: warmText },
  { title: 'mount', dropPriority: 10, text: ({ mount }) => mount ?? '-' },
  metricColumn('cost', ({ cost }) => cost?.toFixed(3) ?? '-', { dropPriority: 8 }),
  {
    title: 'via',
    dropPriority: 5,
    text: ({ route = 'none' }) => (route === 'none' ? '-' : route),
  },
  { title: 'version', dropPriority: 9, text: ({ version }) => version ?? '-' },
  { title: 'note', dropPriority: 1, text: ({ note }) => note },
];

function metricColumn(
  title: string,
  text: (node: NodeStatus) => string,
  style: Pick<TextColumn<NodeStatus>, 'dropPriority' | 'color'> = {},
): TextColumn<NodeStatus> {
  return { title, isNumber: true, text: (node) => (hasMetrics(node) ? text(node) : '-'), ...style };
}

/**
 * Returns whether a node has ever sent a load report. Until then, its metrics are placeholder
 * zeros.
 */
function hasMetrics({ state }: NodeStatus): boolean {
  return state !== 'unknown';
}

function loadColor(node: NodeStatus): Color | undefined {
  if (!hasMetrics(node)) return undefined;
  const loadRatio = loadPerCpu(node);
  if (loadRatio > 1) return 'red';
  return loadRatio > BUSY_LOAD_PER_CPU ? 'yellow' : 'green';
}

function memoryColor(node: NodeStatus): Color | undefined {
  if (!hasMetrics(node)) return undefined;
  return node.freeBytes / node.totalBytes < LOW_MEMORY_SHARE ? 'red' : undefined;
}

function warmText({ isWarm }: NodeStatus): string {
  if (isWarm === undefined) return '-';
  return isWarm ? 'yes' : 'no';
}
