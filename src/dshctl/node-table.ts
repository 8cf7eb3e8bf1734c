/** The tables of nodes and GPUs that `status` prints and `top` redraws. */
import { type Gpu, spareBytes } from '../core/gpus.ts';
import { type Color, formatTable, type TextColumn } from '../core/text/text-table.ts';
import type { NodeView } from '../core/wire/control.ts';
import { countText, formatCpus, formatDuration, formatSize } from '../core/text/quantity.ts';
import { compareNames, loadShare } from './node-order.ts';
import type { Screen } from './screen.ts';

/** Extra columns between jobs and age; `top` shows the load history there. */
type MoreColumns = readonly TextColumn<NodeView>[];

export function formatNodes(
  nodes: readonly NodeView[],
  screen: Screen,
  more: MoreColumns = [],
): string[] {
  const columns = screen.isTerminal ? [nameColumn, barColumn(screen)] : [nameColumn];
  return formatTable([...columns, ...figureColumns, ...more, ...lastColumns], nodes, screen);
}

/** One line: how many nodes there are, how many are usable, and their totals. */
export function summarize(nodes: readonly NodeView[]): string {
  const usable = nodes.filter(({ cost }) => cost !== null);
  const sum = (read: (node: NodeView) => number): number =>
    usable.reduce((total, node) => total + read(node), 0);
  const load = sum((node) => node.load).toFixed(1);
  const free = formatSize(sum(({ freeBytes }) => freeBytes));
  const cpus = formatCpus(sum((node) => node.cpus));
  const jobs = sum((node) => node.jobs);
  return `${usable.length} of ${nodes.length} nodes usable, load ${load} on ${cpus} cpus, ${free} free, ${countText(jobs, 'job')}`;
}

const BAR_WIDTH = 10;

const nodeColors: { readonly [S in NodeView['state']]: Color } = {
  ok: 'green',
  'low-memory': 'yellow',
  draining: 'yellow',
  silent: 'red',
  unknown: 'dim',
  unreachable: 'red',
};

const nameColumn: TextColumn<NodeView> = {
  title: 'node',
  isNumber: false,
  text: ({ name, self }) => (self ? `${name}*` : name),
  color: ({ self }) => (self ? 'bold' : undefined),
};

function barColumn({ bar }: Screen): TextColumn<NodeView> {
  return {
    title: 'load',
    isNumber: false,
    rank: 3,
    text(node) {
      if (!isHeard(node)) return '';
      const full = Math.round(Math.min(1, loadShare(node)) * BAR_WIDTH);
      return bar.full.repeat(full) + bar.empty.repeat(BAR_WIDTH - full);
    },
    color: loadColor,
  };
}

const figureColumns: readonly TextColumn<NodeView>[] = [
  {
    title: 'state',
    isNumber: false,
    text: ({ state }) => state,
    color: (node) => nodeColors[node.state],
  },
  figure('load', (node) => node.load.toFixed(2), undefined, loadColor),
  figure('cpus', ({ cpus }) => formatCpus(cpus), 4),
  figure(
    'free',
    ({ freeBytes }) => formatSize(freeBytes),
    undefined,
    (node) => (isHeard(node) && node.freeBytes < node.totalBytes / 20 ? 'red' : undefined),
  ),
  figure('jobs', ({ jobs }) => String(jobs)),
];

const lastColumns: readonly TextColumn<NodeView>[] = [
  figure('age', ({ ageSeconds }) => formatDuration(ageSeconds * 1000), 6),
  figure('cost', ({ cost }) => cost?.toFixed(2) ?? '-', 8),
  {
    title: 'via',
    isNumber: false,
    rank: 5,
    text: ({ route = 'none' }) => (route === 'none' ? '-' : route),
  },
  { title: 'version', isNumber: false, rank: 9, text: ({ version }) => version ?? '-' },
  { title: 'note', isNumber: false, rank: 2, text: ({ note }) => note },
];

function figure(
  title: string,
  text: (node: NodeView) => string,
  rank?: number,
  color?: (node: NodeView) => Color | undefined,
): TextColumn<NodeView> {
  return {
    title,
    isNumber: true,
    text: (node) => (isHeard(node) ? text(node) : '-'),
    ...(rank !== undefined && { rank }),
    ...(color && { color }),
  };
}

/** If nothing is known of a node, its metrics are meaningless zeros. */
function isHeard({ state }: NodeView): boolean {
  return state !== 'unknown';
}

function loadColor(node: NodeView): Color | undefined {
  if (!isHeard(node)) return undefined;
  const share = loadShare(node);
  return share > 1 ? 'red' : share > 0.7 ? 'yellow' : 'green';
}

/** No lines if no node has a GPU. */
export function formatGpus(nodes: readonly NodeView[], screen: Screen): string[] {
  const rows = nodes
    .toSorted(compareNames)
    .flatMap(({ name, gpus = [] }) => gpus.map((gpu) => ({ node: name, ...gpu })));
  return formatTable(gpuColumns, rows, screen);
}

type GpuRow = Gpu & { readonly node: string };

const gpuColors: { readonly [S in Gpu['state']]: Color } = {
  free: 'green',
  taken: 'cyan',
  shared: 'cyan',
  used: 'yellow',
  unusable: 'red',
  silent: 'red',
};

const gpuColumns: readonly TextColumn<GpuRow>[] = [
  { title: 'gpu', isNumber: false, text: ({ node, index }) => `${node}:${index}` },
  {
    title: 'state',
    isNumber: false,
    text: ({ state }) => state,
    color: ({ state }) => gpuColors[state],
  },
  { title: 'memory', isNumber: true, text: ({ totalBytes }) => formatMemory(totalBytes) },
  { title: 'used', isNumber: true, text: ({ usedBytes }) => formatSize(usedBytes) },
  {
    title: 'left',
    isNumber: true,
    text: (gpu) => (gpu.totalBytes === 0 ? '-' : formatSize(spareBytes(gpu))),
  },
  {
    title: 'busy',
    isNumber: true,
    text: ({ busyShare }) => (busyShare === undefined ? '-' : `${Math.round(100 * busyShare)}%`),
  },
  { title: 'user', isNumber: false, text: ({ user }) => user || '-' },
  { title: 'model', isNumber: false, text: ({ model }) => model },
];

function formatMemory(bytes: number): string {
  return bytes === 0 ? "host's" : formatSize(bytes);
}
