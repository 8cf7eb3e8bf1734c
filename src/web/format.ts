/** Formats metrics, nodes and jobs for display. */
import prettyBytes from 'pretty-bytes';
import { tallyGpus } from '../core/jobs/job-gpus.ts';
import { formatPercent, formatSeconds } from '../core/text/quantity.ts';
import type { JobReport } from '../core/wire/control-report.ts';
import { downStates, type NodeStatus } from '../core/wire/node-status.ts';
import { countUsedCpus, isUsable } from './model.ts';

/**
 * Formats a load with two decimals below 10, with one decimal below 1000, and otherwise as an
 * integer.
 */
export function formatLoad(load: number): string {
  if (load < 10) return load.toFixed(2);
  return load < 1000 ? load.toFixed(1) : formatInteger(load);
}

/** Formats a CPU count, with a decimal only if it is fractional, as under a CPU quota. */
export function formatCpus(cpus: number): string {
  return Number.isInteger(cpus) || cpus >= 1000 ? formatInteger(cpus) : cpus.toFixed(1);
}

/** Formats 12345 as 12,345. */
export function formatInteger(value: number): string {
  return Math.round(value).toLocaleString('en');
}

/** Formats a size in binary units, such as `3.1 GiB`. */
export function formatBytes(bytes: number): string {
  return Number.isFinite(bytes) ? prettyBytes(bytes, { binary: true }) : '-';
}

/** Formats a count with a noun, such as `1 job` or `1,000 nodes`. */
export function formatCount(count: number, singular: string): string {
  return `${formatCpus(count)} ${singular}${count === 1 ? '' : 's'}`;
}

export { formatPercent, formatSeconds };

/** Formats the free and total GPUs of the nodes as `3 of 8`. Returns '' if they have none. */
export function formatFreeGpus(nodes: readonly NodeStatus[]): string {
  const { free, total } = tallyGpus(nodes);
  return total > 0 ? `${formatInteger(free)} of ${formatInteger(total)}` : '';
}

/** Describes a node in short phrases. */
export function listNodeFacts(node: NodeStatus): string[] {
  const { state, usedCpus = 0, reservedCpus = 0, cpus, freeBytes, jobs } = node;
  if (downStates.has(state)) return [state];
  const { free, total } = tallyGpus([node]);
  return [
    ...(total > 0 ? [`${free} of ${formatCount(total, 'GPU')} free`] : []),
    `${formatLoad(countUsedCpus(node))} of ${formatCpus(cpus)} CPUs used`,
    ...(usedCpus > cpus ? [`load ${formatLoad(usedCpus)}`] : []),
    `${formatCpus(reservedCpus)} reserved, ${formatCount(jobs, 'job')}`,
    `${formatBytes(freeBytes)} free`,
    state,
  ];
}

/** Returns the totals of the usable nodes, by label. The metrics of other nodes may be stale. */
export function formatClusterTotals(nodes: readonly NodeStatus[]): Record<string, string> {
  const usable = nodes.filter(isUsable);
  const sum = (field: 'reservedCpus' | 'cpus' | 'freeBytes' | 'totalBytes' | 'jobs') =>
    usable.reduce((total, node) => total + (node[field] ?? 0), 0);
  const usedCpus = usable.reduce((total, node) => total + countUsedCpus(node), 0);
  return {
    'GPUs free': formatFreeGpus(nodes),
    'usable nodes': `${formatInteger(usable.length)} of ${formatInteger(nodes.length)}`,
    'CPUs used': `${formatLoad(usedCpus)} of ${formatCpus(sum('cpus'))}`,
    'CPUs reserved': formatCpus(sum('reservedCpus')),
    'memory free': `${formatBytes(sum('freeBytes'))} of ${formatBytes(sum('totalBytes'))}`,
    'running jobs': formatInteger(sum('jobs')),
  };
}

/** Describes a job's outage, pending reason or outcome, if it has one. */
export function describeJobStatus(job: JobReport): string | undefined {
  const { disconnectedSecondsAgo: seconds, reason, outcome } = job;
  if (seconds !== undefined) return `disconnected for ${formatSeconds(seconds)}`;
  return reason ?? outcome?.replace(/^\d+$/, 'exit $&');
}

/** Describes a job's resource request, such as `1 GPU, 4 CPUs`. */
export function formatJobResources({ cpus, gpus }: JobReport): string {
  const cpuCount = formatCount(cpus, 'CPU');
  return gpus ? `${formatCount(gpus, 'GPU')}, ${cpuCount}` : cpuCount;
}
