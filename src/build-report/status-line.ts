/** Formats the status line of a running build. */
import { formatDuration } from '../core/text/quantity.ts';
import { addTo, countFinished, formatNode, type Progress } from './progress.ts';

const LEGEND = 'running/done: ';

/**
 * Returns a line of at most `columns` characters, such as
 * `12s, 97 done, 80 pending | running/done: local 2/29, curie 4/31, kepler 4/37`. Nodes keep their
 * order, and those that do not fit are counted at the end.
 */
export function formatProgressLine(progress: Progress, elapsedMs: number, columns: number): string {
  const { active, finishedCounts } = progress;
  const runningCounts = new Map<string, number>();
  let pendingCount = 0;
  for (const { attempt } of active.values()) {
    if (attempt) addTo(runningCounts, attempt.node, 1);
    else pendingCount += 1;
  }

  const elapsed = elapsedMs < 1000 ? '0s' : formatDuration(elapsedMs - (elapsedMs % 1000));
  const totals = `${elapsed}, ${countFinished(progress)} done, ${pendingCount} pending`;
  const cells = [...new Set([...runningCounts.keys(), ...finishedCounts.keys()])]
    .toSorted()
    .map(
      (node) =>
        `${formatNode(node)} ${runningCounts.get(node) ?? 0}/${finishedCounts.get(node) ?? 0}`,
    );

  // Showing every node matters more than the legend.
  const unlabeled = `${totals} | ${cells.join(', ')}`;
  const spareColumns = columns - unlabeled.length;
  if (spareColumns >= 0 && spareColumns < LEGEND.length) return unlabeled;
  for (let count = Math.min(cells.length, columns); count > 0; count -= 1) {
    const rest = count < cells.length ? `, +${cells.length - count}` : '';
    const line = `${totals} | ${LEGEND}${cells.slice(0, count).join(', ')}${rest}`;
    if (line.length <= columns) return line;
  }

  const compact = `${totals}, ${active.size - pendingCount} running`;
  return compact.length <= columns ? compact : totals.slice(0, columns);
}
