/** The node and GPU tables. */
import { formatGpuName, type Gpu } from '../core/gpus.ts';
import { formatRtt } from '../core/text/quantity.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import { NodeLink, Section } from './components.tsx';
import { formatBytes, formatCpus, formatLoad, formatPercent, formatSeconds } from './format.ts';
import { compareNaturally, type Model } from './model.ts';
import { type Column, SortableTable } from './sortable-table.tsx';

/** The sortable table of nodes. */
export function NodeTable({ nodes }: Pick<Model, 'nodes'>) {
  const caption = 'Nodes; select a column header to sort';
  return (
    <SortableTable
      caption={caption}
      columns={nodeColumns}
      items={nodes}
      keyOf={({ name }) => name}
    />
  );
}

const nodeColumns: readonly Column<NodeStatus>[] = [
  {
    title: 'name',
    render: ({ name }) => <NodeLink name={name} />,
    compare: (a, b) => compareNaturally(a.name, b.name),
  },
  {
    title: 'state',
    render: (node) => node.state,
    compare: (a, b) => compareNaturally(a.state, b.state),
  },
  metricColumn('load', ({ load }) => load, formatLoad),
  metricColumn('CPUs', ({ cpus }) => cpus, formatCpus),
  metricColumn('used', ({ usedCpus }) => usedCpus, formatLoad),
  metricColumn('reserved', ({ reservedCpus }) => reservedCpus, formatCpus),
  metricColumn('free', ({ freeBytes }) => freeBytes, formatBytes),
  metricColumn('memory', ({ totalBytes }) => totalBytes, formatBytes),
  metricColumn('jobs', ({ jobs }) => jobs, String),
  metricColumn('RTT', ({ rttMs }) => rttMs, formatRtt),
  metricColumn(
    'cost',
    ({ cost }) => cost,
    (cost) => cost.toFixed(3),
  ),
];

function metricColumn(
  title: string,
  read: (node: NodeStatus) => number | null | undefined,
  format: (value: number) => string,
): Column<NodeStatus> {
  const value = (node: NodeStatus) => (node.state === 'unknown' ? null : read(node)) ?? Infinity;
  return {
    title,
    class: 'number',
    render: (node) => (Number.isFinite(value(node)) ? format(value(node)) : '–'),
    compare: (a, b) => value(a) - value(b),
  };
}

/** The GPUs and their holders, or nothing if no node has a GPU. */
export function GpuSection({ nodes }: Pick<Model, 'nodes'>) {
  const rows = nodes.flatMap(({ name, gpus = [] }) =>
    gpus.map((gpu) => ({ ...gpu, node: name, label: formatGpuName(name, gpu.index) })),
  );
  if (rows.length === 0) return null;
  return (
    <Section name="gpus" title="GPUs">
      <SortableTable
        caption="GPUs by node"
        columns={gpuColumns}
        items={rows}
        keyOf={(gpu) => gpu.label}
      />
    </Section>
  );
}

const gpuColumns: readonly Column<Gpu & { node: string; label: string }>[] = [
  { title: 'GPU', render: ({ node, label }) => <NodeLink name={node}>{label}</NodeLink> },
  { title: 'model', class: 'optional', render: ({ model }) => model },
  { title: 'state', render: ({ state }) => state },
  {
    title: 'held by',
    render: ({ user, heldSeconds }) =>
      user + (heldSeconds ? ` for ${formatSeconds(heldSeconds)}` : ''),
  },
  {
    title: 'memory in use',
    class: 'number',
    render: ({ usedBytes, totalBytes }) =>
      `${formatBytes(usedBytes)} ${totalBytes === 0 ? 'shared' : `of ${formatBytes(totalBytes)}`}`,
  },
  {
    title: 'busy',
    class: 'number',
    render: ({ utilization }) => (utilization === undefined ? '–' : formatPercent(utilization)),
  },
];
