/** The tables of nodes, of their GPUs, and of jobs. */
import type { Gpu } from '../core/gpus.ts';
import { formatDuration } from '../core/text/quantity.ts';
import { h, section, setAttribute } from './dom.ts';
import { formatBytes, formatCpus, formatLoad, formatShare } from './format.ts';
import { compareNames, type JobRow, type NodeRow } from './model.ts';
import { jobLink, nodeLink } from './route.ts';
import { type Column, createTable, type Table } from './sortable-table.ts';

export function createNodeTable(): Table<NodeRow> {
  return createTable({
    caption: 'Nodes; press a column title to sort',
    columns: nodeColumns,
    keyOf: ({ name }) => name,
    mark: (row, { state }) => setAttribute(row, 'data-state', state),
  });
}

const nodeColumns: readonly Column<NodeRow>[] = [
  {
    title: 'name',
    text: ({ name }) => name,
    link: ({ name }) => ({ href: nodeLink(name) }),
    compare: (a, b) => compareNames(a.name, b.name),
  },
  {
    title: 'state',
    text: ({ state }) => state,
    compare: (a, b) => compareNames(a.state, b.state) || compareNames(a.name, b.name),
  },
  figure('load', ({ load }) => load, formatLoad),
  figure('CPUs', ({ cpus }) => cpus, formatCpus),
  figure('free', ({ freeBytes }) => freeBytes, formatBytes),
  figure('memory', ({ totalBytes }) => totalBytes, formatBytes),
  figure('jobs', ({ jobs }) => jobs, String),
  figure(
    'cost',
    ({ cost }) => cost ?? Infinity,
    (cost) => (Number.isFinite(cost) ? cost.toFixed(3) : '–'),
  ),
];

function figure(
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

/** Hidden while no node has a GPU. */
export function createGpuSection(): {
  readonly root: HTMLElement;
  update(nodes: Iterable<NodeRow>): void;
} {
  const table = createTable({ caption: 'GPUs by node', columns: gpuColumns, keyOf: nameOf });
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

const nameOf = ({ node, index }: GpuRow): string => `${node}:${index}`;

const gpuColumns: readonly Column<GpuRow>[] = [
  { title: 'GPU', text: nameOf, link: ({ node }) => ({ href: nodeLink(node) }) },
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
    text: ({ busyShare }) => (busyShare === undefined ? '–' : formatShare(busyShare)),
  },
];

const JOBS_MAX = 50;

/** Newest first. */
export function createJobTable(self: string): Table<JobRow> {
  const table = createTable({
    caption: 'Jobs, newest first',
    columns: jobColumns,
    keyOf: ({ job }) => job,
    mark: (row, { endedMs }) => setAttribute(row, 'data-live', endedMs === undefined),
  });
  const none = h('p', { class: 'muted' }, `No recent jobs from ${self}.`);
  return {
    root: h('div', {}, none, table.root),
    update(jobs, nowMs) {
      setAttribute(none, 'hidden', jobs.length > 0);
      setAttribute(table.root, 'hidden', jobs.length === 0);
      table.update(jobs.slice(-JOBS_MAX).toReversed(), nowMs);
    },
  };
}

const jobColumns: readonly Column<JobRow>[] = [
  {
    title: 'job',
    text: ({ job }) => String(job),
    link: ({ job }) => ({ href: jobLink(job), 'aria-label': `job ${job}: why there?` }),
  },
  { title: 'command', class: 'command', text: ({ command }) => command },
  { title: 'user', text: ({ user }) => user },
  {
    title: 'node',
    text: ({ node }) => node || 'waiting',
    link: ({ node }) => (node === '' ? undefined : { href: nodeLink(node) }),
  },
  {
    title: 'placed',
    isNumber: true,
    text: ({ placedMs }, nowMs) => `${formatDuration(nowMs - placedMs)} ago`,
  },
  {
    title: 'took',
    isNumber: true,
    text: (job, nowMs) => formatDuration(jobDurationMs(job, nowMs)),
  },
  { title: 'outcome', text: describeOutcome },
];

/** The job's outcome if it has ended, else its state. */
export function describeOutcome({ node, outcome, startedMs, endedMs }: JobRow): string {
  if (endedMs !== undefined) {
    if (outcome === undefined) return 'ended';
    return /^\d+$/.test(outcome) ? `exit ${outcome}` : outcome;
  }
  if (startedMs !== undefined) return 'running';
  return node === '' ? 'waiting' : 'placed';
}

export function jobDurationMs({ startedMs, placedMs, endedMs }: JobRow, nowMs: number): number {
  return Math.max(0, (endedMs ?? nowMs) - (startedMs ?? placedMs));
}
