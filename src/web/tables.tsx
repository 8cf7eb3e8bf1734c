/** The node table. */
import { tallyGpus } from '../core/jobs/job-gpus.ts';
import { formatRtt } from '../core/text/quantity.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import { NodeLink } from './components.tsx';
import { formatBytes, formatCpus, formatFreeGpus, formatLoad } from './format.ts';
import { compareNaturally, countUsedCpus, type Model } from './model.ts';
import { type Column, SortableTable } from './sortable-table.tsx';

/** Renders the sortable table of nodes. */
export function NodeTable({ nodes }: Pick<Model, 'nodes'>) {
  const caption = 'Nodes; select a column header to sort';
  const hasGpus = nodes.some(({ gpus }) => gpus);
  const hasMetrics = nodes.some(({ state }) => state !== 'unknown');
  const columns = hasMetrics ? nodeColumns : labelColumns;
  return (
    <SortableTable
      caption={caption}
      columns={columns.filter((column) => hasGpus || column !== gpuColumn)}
      items={nodes}
      keyOf={({ name }) => name}
    />
  );
}

const gpuColumn: Column<NodeStatus> = {
  title: 'GPUs free',
  class: 'number',
  render: (node) => formatFreeGpus([node]) || '–',
  compare: (a, b) => tallyGpus([a]).free - tallyGpus([b]).free,
};

const labelColumns: readonly Column<NodeStatus>[] = [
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
];

const nodeColumns: readonly Column<NodeStatus>[] = [
  ...labelColumns,
  gpuColumn,
  metricColumn('load', ({ load }) => load, formatLoad),
  metricColumn('CPUs', ({ cpus }) => cpus, formatCpus),
  metricColumn('used', countUsedCpus, formatLoad),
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
