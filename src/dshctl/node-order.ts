/** The orders in which `status` and `top` list nodes. */
import type { NodeView } from '../core/wire/control.ts';

export const sortFields = ['name', 'load', 'free', 'jobs', 'age', 'cost'] as const;

export type SortField = (typeof sortFields)[number];

type Comparator = (a: NodeView, b: NodeView) => number;

/** Returns a comparator that sorts by `field`, and then by name. */
export function compareBy(field: SortField): Comparator {
  return (a, b) => comparators[field](a, b) || compareNames(a, b);
}

/** The nodes of most interest come first: highest load, least free memory, most jobs. */
const comparators: Readonly<Record<SortField, Comparator>> = {
  name: compareNames,
  load: (a, b) => loadShare(b) - loadShare(a),
  free: (a, b) => a.freeBytes - b.freeBytes,
  jobs: (a, b) => b.jobs - a.jobs,
  age: (a, b) => b.ageSeconds - a.ageSeconds,
  cost: (a, b) => (a.cost ?? Infinity) - (b.cost ?? Infinity),
};

/** Puts `h2` before `h10`. Creating an `Intl.Collator` would take a tenth of the run time of `status`. */
export function compareNames(a: { readonly name: string }, b: { readonly name: string }): number {
  const [first, second] = [sortKey(a.name), sortKey(b.name)];
  return first < second ? -1 : Number(first > second);
}

function sortKey(name: string): string {
  return name.toLowerCase().replaceAll(/\d+/g, (digits) => digits.padStart(20, '0'));
}

/** Returns the node's load per CPU, or 0 if that is unknown. */
export function loadShare({ load, cpus }: NodeView): number {
  return cpus > 0 ? load / cpus : 0;
}
