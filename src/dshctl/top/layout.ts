/** Decides how many nodes, GPUs and jobs `dshctl top` shows, and which GPUs. */
import type { GpuRow } from '../../core/jobs/job-gpus.ts';

/** A number of rows for each table, without headings. */
export interface RowCounts {
  readonly nodes: number;
  readonly gpus: number;
  readonly jobs: number;
}

/** The blank line and the heading above a panel. */
export const PANEL_HEADER_ROWS = 2;
/** The rows of a panel before its first item, including the column titles. */
const PANEL_OVERHEAD_ROWS = PANEL_HEADER_ROWS + 1;
const PANEL_SHARE = 0.4;

/**
 * Divides the rows below the header between the node table and the panels that follow it, which
 * list GPUs and jobs. A table may get more rows than it wants.
 */
export function divideRows(wanted: RowCounts, bodyRows: number): RowCounts {
  if (wanted.gpus > 0 && wanted.jobs > 0) {
    return divideEqually(wanted, bodyRows - 1 - 2 * PANEL_OVERHEAD_ROWS);
  }
  // A single panel gets up to two fifths of the rows, or more if there are few nodes.
  const itemCount = wanted.gpus + wanted.jobs;
  const panelRows = Math.min(
    itemCount + PANEL_OVERHEAD_ROWS,
    Math.max(Math.floor(bodyRows * PANEL_SHARE), bodyRows - wanted.nodes - 1),
  );
  const nodes = Math.max(1, bodyRows - 1 - (itemCount > 0 ? panelRows : PANEL_HEADER_ROWS));
  const items = Math.max(1, panelRows - PANEL_OVERHEAD_ROWS);
  return { nodes, gpus: wanted.gpus && items, jobs: wanted.jobs && items };
}

/** Gives each table a third of the rows, and what one does not need to the others. */
function divideEqually(wanted: RowCounts, rows: number): RowCounts {
  const counts = { ...wanted };
  const tables = (['nodes', 'jobs', 'gpus'] as const).toSorted((a, b) => wanted[a] - wanted[b]);
  let rowsLeft = rows;
  for (const [index, table] of tables.entries()) {
    const share = Math.floor(rowsLeft / (tables.length - index));
    counts[table] = Math.max(1, Math.min(wanted[table], share));
    rowsLeft -= counts[table];
  }
  return counts;
}

/**
 * Returns at most `count` GPUs, in their order. It prefers those of the selected node, and then
 * those that are not free, because the node table counts the free ones.
 */
export function chooseShownGpus(
  gpus: readonly GpuRow[],
  count: number,
  selected: string | undefined,
): GpuRow[] {
  const rank = ({ node, state }: GpuRow): number =>
    (node === selected ? 0 : 2) + (state === 'free' ? 1 : 0);
  const shown = new Set(gpus.toSorted((a, b) => rank(a) - rank(b)).slice(0, count));
  return gpus.filter((gpu) => shown.has(gpu));
}
