/** Formats numbers for display. */
import prettyBytes from 'pretty-bytes';
import type { NodeRow } from './model.ts';

export function formatLoad(load: number): string {
  return load < 10 ? load.toFixed(2) : load < 1000 ? load.toFixed(1) : formatWhole(load);
}

/** Shows a fraction only if there is one, as with a CPU quota. */
export function formatCpus(cpus: number): string {
  return Number.isInteger(cpus) || cpus >= 1000 ? formatWhole(cpus) : cpus.toFixed(1);
}

/** Formats 12345 as 12,345. */
export function formatWhole(value: number): string {
  return Math.round(value).toLocaleString('en');
}

export function formatBytes(bytes: number): string {
  return Number.isFinite(bytes) ? prettyBytes(bytes, { binary: true }) : '-';
}

export function formatShare(share: number): string {
  return `${Math.round(share * 100)} %`;
}

export function formatCount(count: number, singular: string): string {
  return `${formatWhole(count)} ${singular}${count === 1 ? '' : 's'}`;
}

/** Describes a node in one line. */
export function describeNode(node: NodeRow): string {
  const { name, state, load, cpus } = node;
  if (state === 'unknown') return `${name}: dshd has heard nothing from it`;
  return `${name}: ${state}, load ${formatLoadOf(load, cpus)}, ${describeRest(node)}`;
}

export function describeRest({ freeBytes, totalBytes, jobs }: NodeRow): string {
  return `${formatBytes(freeBytes)} of ${formatBytes(totalBytes)} free, ${formatCount(jobs, 'job')}`;
}

export function formatLoadOf(load: number, cpus: number): string {
  return `${formatLoad(load)} of ${formatCpus(cpus)} ${cpus === 1 ? 'CPU' : 'CPUs'}`;
}
