/** Formats metrics and nodes for display. */
import prettyBytes from 'pretty-bytes';
import type { NodeRow } from './model.ts';

/**
 * Formats a load with two decimals below 10, with one decimal below 1000, and otherwise as an
 * integer.
 */
export function formatLoad(load: number): string {
  return load < 10 ? load.toFixed(2) : load < 1000 ? load.toFixed(1) : formatInteger(load);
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

/** Formats a fraction from 0 to 1 as a percentage. */
export function formatPercent(fraction: number): string {
  return `${Math.round(fraction * 100)} %`;
}

/** Formats a count with a noun, such as `1 job` or `1,000 nodes`. */
export function formatCount(count: number, singular: string): string {
  return `${formatInteger(count)} ${singular}${count === 1 ? '' : 's'}`;
}

/** Describes a node in one line. */
export function describeNode(node: NodeRow): string {
  const { name, state, load, cpus } = node;
  if (state === 'unknown') return `${name}: no load report received`;
  return `${name}: ${state}, load ${formatLoadWithCapacity(load, cpus)}, ${describeMemoryAndJobs(node)}`;
}

/** Describes a node's free memory and job count. */
export function describeMemoryAndJobs({ freeBytes, totalBytes, jobs }: NodeRow): string {
  return `${formatBytes(freeBytes)} of ${formatBytes(totalBytes)} free, ${formatCount(jobs, 'job')}`;
}

/** Formats a load together with its capacity, such as `0.50 of 4 CPUs`. */
export function formatLoadWithCapacity(load: number, cpus: number): string {
  return `${formatLoad(load)} of ${formatCpus(cpus)} ${cpus === 1 ? 'CPU' : 'CPUs'}`;
}
