/** The sort orders for nodes in `dshctl status` and `dshctl top`. */
import type { NodeStatus } from '../../core/wire/node-status.ts';

/** The values of `--sort`, in the order in which `top` cycles through them. */
export const sortFields = ['name', 'load', 'free', 'jobs', 'age', 'cost'] as const;

/** A field by which nodes can be sorted. */
export type SortField = (typeof sortFields)[number];

type Comparator = (a: NodeStatus, b: NodeStatus) => number;

/** Returns a comparator that sorts by `field`, and then by name. */
export function compareBy(field: SortField): Comparator {
  return (a, b) => comparators[field](a, b) || compareNames(a, b);
}

/**
 * The comparator for each field. The most interesting nodes come first: highest load, least free
 * memory, most jobs.
 */
const comparators: Readonly<Record<SortField, Comparator>> = {
  name: compareNames,
  load: (a, b) => loadPerCpu(b) - loadPerCpu(a),
  free: (a, b) => a.freeBytes - b.freeBytes,
  jobs: (a, b) => b.jobs - a.jobs,
  age: (a, b) => b.ageSeconds - a.ageSeconds,
  cost: (a, b) => (a.cost ?? Infinity) - (b.cost ?? Infinity),
};

/**
 * Compares names in natural order, so that `h2` precedes `h10`. This avoids `Intl.Collator`,
 * because creating one would take a tenth of the run time of `dshctl status`.
 */
export function compareNames(a: { readonly name: string }, b: { readonly name: string }): number {
  const first = sortKey(a.name);
  const second = sortKey(b.name);
  if (first === second) return 0;
  return first < second ? -1 : 1;
}

function sortKey(name: string): string {
  return name.toLowerCase().replaceAll(/\d+/g, (digits) => digits.padStart(20, '0'));
}

/** Returns the node's load per CPU, or 0 if that is unknown. Reserved CPUs count even if idle. */
export function loadPerCpu({ load, reservedCpus = 0, cpus }: NodeStatus): number {
  return cpus > 0 ? Math.max(load, reservedCpus) / cpus : 0;
}
