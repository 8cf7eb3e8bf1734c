/** The results of the `links` benchmark: one cell for each link, workload and way to run it. */
import { type WorkloadName, workloads } from '../../lab/workloads.ts';
import type { ResultRow } from '../result-row.ts';

/** The link profiles, from the best to the worst in every respect. */
export const LINKS = ['lan', 'wifi', 'vpn'] as const;

/** The names of the standard workloads. */
export const WORKLOADS = Object.keys(workloads) as WorkloadName[];

/** A way to run a workload. `cold` and `warm` use `dsh -H`, to which the next two add an option. */
export type Method = 'local' | 'cold' | 'warm' | 'node-dir' | 'sync' | 'rsync' | 'sshfs';

/** What was measured. */
export interface Cell {
  readonly link: (typeof LINKS)[number];
  readonly workload: string;
  readonly method: Method;
}

/** A cell's time in seconds. After a `timeout`, that is the limit; after a `failure`, 0. */
export interface CellRow extends ResultRow, Cell {
  readonly outcome: 'success' | 'timeout' | 'failure';
}

/** Returns a cell's result. If there are several, the last one counts, so runs can be merged. */
export function findCell(rows: readonly ResultRow[], cell: Cell): CellRow | undefined {
  return (rows as readonly CellRow[]).findLast(
    ({ link, workload, method }) =>
      link === cell.link && workload === cell.workload && method === cell.method,
  );
}

/** Formats a result in seconds, without the unit. */
export function formatCell(row: CellRow): string {
  if (row.outcome === 'failure') return 'failed';
  if (row.outcome === 'timeout') return `>${row.value}`;
  if (row.value < 0.1) return row.value.toFixed(3);
  return row.value.toFixed(row.value < 10 ? 2 : 1);
}
