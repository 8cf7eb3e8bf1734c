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

/** Created on first use, because loading the collation data would slow down every command. */
let collator: Intl.Collator | undefined;

/** Puts `h2` before `h10`. */
export function compareNames(a: { readonly name: string }, b: { readonly name: string }): number {
  collator ??= new Intl.Collator('en', { numeric: true });
  return collator.compare(a.name, b.name);
}

/** Returns the node's load per CPU, or 0 if that is unknown. */
export function loadShare({ load, cpus }: NodeView): number {
  return cpus > 0 ? load / cpus : 0;
}
