/** The page of one node: its metrics, its history, and the jobs placed on it. */
import { listGpuRows } from '../core/jobs/job-gpus.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import { Badge, Heading, Stats } from './components.tsx';
import { formatBytes, formatCpus, formatFreeGpus, formatLoad, formatSeconds } from './format.ts';
import { GpuSection } from './gpu-section.tsx';
import { HistoryCharts } from './history-charts.tsx';
import { countUsedCpus, type Model } from './model.ts';
import { QueueView } from './queue.tsx';

/** Renders the page of the named node. */
export function NodePage({ self, nodes, jobs, name }: Model & { name: string }) {
  const node = nodes.find((each) => each.name === name);
  if (!node) return <Heading title={`node ${name}`}>{name} is not in the cluster file</Heading>;
  return (
    <>
      <Heading title={`node ${name}`}>
        {name} <Badge state={node.state} />
      </Heading>
      <p class="muted">{node.note}</p>
      {node.state !== 'unknown' && <Stats values={listStats(node)} />}
      <GpuSection gpus={listGpuRows([node], jobs)} />
      <HistoryCharts node={name} />
      <QueueView self={self} jobs={jobs.filter((job) => job.node === name)} />
    </>
  );
}

function listStats(node: NodeStatus) {
  return {
    'GPUs free': formatFreeGpus([node]),
    'CPUs used': `${formatLoad(countUsedCpus(node))} of ${formatCpus(node.cpus)}`,
    'CPUs reserved': formatCpus(node.reservedCpus ?? 0),
    load: formatLoad(node.load),
    'load average': formatLoad(node.loadavg),
    'memory free': `${formatBytes(node.freeBytes)} of ${formatBytes(node.totalBytes)}`,
    'dsh jobs': node.jobs,
    'cost of one more job': node.cost?.toFixed(3) ?? 'not usable',
    weights: `load ${node.loadWeight}, memory ${node.memoryWeight}`,
    'can mount files': node.mount,
    'ssh destination': node.destination,
    'dsh version': node.version,
    'last seen': `${formatSeconds(node.ageSeconds)} ago`,
  };
}
