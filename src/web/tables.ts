/** The node, GPU and job tables. */
import type { Gpu } from '../core/gpus.ts';
import { formatDuration, formatRtt } from '../core/text/quantity.ts';
import { h, section, setAttribute } from './dom.ts';
import { formatBytes, formatCpus, formatLoad, formatPercent } from './format.ts';
import { compareNames, type JobRow, type NodeRow } from './model.ts';
import { jobHref, nodeHref } from './route.ts';
import { type Column, createTable, type Table } from './sortable-table.ts';

/** Creates the sortable table of nodes. */
export function createNodeTable(): Table<NodeRow> {
  return createTable({
    caption: 'Nodes; select a column header to sort',
    columns: nodeColumns,
    keyOf: ({ name }) => name,
    decorateRow: (row, { state }) => setAttribute(row, 'data-state', state),
  });
}

const nodeColumns: readonly Column<NodeRow>[] = [
  {
    title: 'name',
    text: ({ name }) => name,
    link: ({ name }) => ({ href: nodeHref(name) }),
    compare: (a, b) => compareNames(a.name, b.name),
  },
  {
    title: 'state',
    text: ({ state }) => state,
    compare: (a, b) => compareNames(a.state, b.state) || compareNames(a.name, b.name),
  },
  metricColumn('load', ({ load }) => load, formatLoad),
  metricColumn('CPUs', ({ cpus }) => cpus, formatCpus),
  metricColumn('free', ({ freeBytes }) => freeBytes, formatBytes),
  metricColumn('memory', ({ totalBytes }) => totalBytes, formatBytes),
  metricColumn('jobs', ({ jobs }) => jobs, String),
  metricColumn(
    'RTT',
    ({ rttMs }) => rttMs ?? Infinity,
    (rttMs) => (Number.isFinite(rttMs) ? formatRtt(rttMs) : '–'),
  ),
  metricColumn(
    'cost',
    ({ cost }) => cost ?? Infinity,
    (cost) => (Number.isFinite(cost) ? cost.toFixed(3) : '–'),
  ),
];

function metricColumn(
  title: string,
  value: (node: NodeRow) => number,
  format: (value: number) => string,
): Column<NodeRow> {
  return {
    title,
    isNumber: true,
    text: (node) => (node.state === 'unknown' ? '–' : format(value(node))),
    compare: (a, b) => value(a) - value(b) || compareNames(a.name, b.name),
  };
}

interface GpuRow extends Gpu {
  readonly node: string;
}

/** Creates the GPU section, which is hidden while no node has a GPU. */
export function createGpuSection(): {
  readonly root: HTMLElement;
  update(nodes: Iterable<NodeRow>): void;
} {
  const table = createTable({ caption: 'GPUs by node', columns: gpuColumns, keyOf: gpuLabel });
  const root = section('GPUs', 'gpus', table.root);
  return {
    root,
    update(nodes) {
      const rows = [...nodes].flatMap(({ name, gpus = [] }) =>
        gpus.map((gpu) => ({ ...gpu, node: name })),
      );
      setAttribute(root, 'hidden', rows.length === 0);
      table.update(rows);
    },
  };
}

const gpuLabel = ({ node, index }: GpuRow): string => `${node}:${index}`;

const gpuColumns: readonly Column<GpuRow>[] = [
  { title: 'GPU', text: gpuLabel, link: ({ node }) => ({ href: nodeHref(node) }) },
  { title: 'model', text: ({ model }) => model },
  { title: 'state', text: ({ state }) => state },
  { title: 'user', text: ({ user }) => user || '–' },
  {
    title: 'memory in use',
    isNumber: true,
    text: ({ usedBytes, totalBytes }) =>
      `${formatBytes(usedBytes)} ${totalBytes === 0 ? 'shared' : `of ${formatBytes(totalBytes)}`}`,
  },
  {
    title: 'busy',
    isNumber: true,
    text: ({ utilization }) => (utilization === undefined ? '–' : formatPercent(utilization)),
  },
];

const JOB_ROWS_MAX = 50;

/** Creates the table of the most recent jobs, newest first. `self` is the local node's name. */
export function createJobTable(self: string): Table<JobRow> {
  const table = createTable({
    caption: 'Jobs, newest first',
    columns: jobColumns,
    keyOf: ({ job }) => job,
    decorateRow: (row, { finishedMs }) => setAttribute(row, 'data-live', finishedMs === undefined),
  });
  const emptyNotice = h('p', { class: 'muted' }, `No recent jobs from ${self}.`);
  return {
    root: h('div', {}, emptyNotice, table.root),
    update(jobs, nowMs) {
      setAttribute(emptyNotice, 'hidden', jobs.length > 0);
      setAttribute(table.root, 'hidden', jobs.length === 0);
      table.update(jobs.slice(-JOB_ROWS_MAX).toReversed(), nowMs);
    },
  };
}

const jobColumns: readonly Column<JobRow>[] = [
  {
    title: 'job',
    text: ({ job }) => String(job),
    link: ({ job }) => ({ href: jobHref(job), 'aria-label': `job ${job}: explain placement` }),
  },
  { title: 'command', class: 'command', text: ({ command }) => command },
  { title: 'user', text: ({ user }) => user },
  {
    title: 'node',
    text: ({ node }) => node || 'pending',
    link: ({ node }) => (node === '' ? undefined : { href: nodeHref(node) }),
  },
  {
    title: 'placed',
    isNumber: true,
    text: ({ placedMs }, nowMs) => `${formatDuration(nowMs - placedMs)} ago`,
  },
  {
    title: 'elapsed',
    isNumber: true,
    text: (job, nowMs) => formatDuration(jobDurationMs(job, nowMs)),
  },
  { title: 'outcome', text: describeJobStatus },
];

/** Returns a job's outcome if it has finished, and otherwise its state. */
export function describeJobStatus(job: JobRow, nowMs: number): string {
  const { node, outcome, startedMs, disconnectedMs, finishedMs } = job;
  if (finishedMs !== undefined) {
    if (outcome === undefined) return 'finished';
    return /^\d+$/.test(outcome) ? `exit ${outcome}` : outcome;
  }
  if (disconnectedMs !== undefined)
    return `disconnected for ${formatDuration(Math.max(0, nowMs - disconnectedMs))}`;
  if (startedMs !== undefined) return 'running';
  return node === '' ? 'pending' : 'placed';
}

/** Returns how long a job has run, counted from its placement if it has not started. */
export function jobDurationMs({ startedMs, placedMs, finishedMs }: JobRow, nowMs: number): number {
  return Math.max(0, (finishedMs ?? nowMs) - (startedMs ?? placedMs));
}
