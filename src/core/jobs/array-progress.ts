/** Summarizes job arrays, for dshctl and the web page. */
import type { JobReport } from '../wire/control-report.ts';
import { hasUserPrefix } from './job-state.ts';

type ArrayRow = Pick<JobReport, 'id' | 'progress'> & { user?: string; from?: string };

/**
 * Returns one line with the progress of each array that has a row. The first row counts, because a
 * daemon may still have older ones from before a rerun.
 */
export function describeArrays(rows: readonly ArrayRow[]): string[] {
  const lines = new Map<string, string>();
  for (const { id, user, from, progress } of rows) {
    const owner = hasUserPrefix({ id }) ? '' : [user, from].filter(Boolean).join('@');
    const arrayId = id.replace(/_[^_]*$/, '');
    const title = owner ? `array ${arrayId} of ${owner}` : `array ${arrayId}`;
    if (!progress || lines.has(title)) continue;
    const counts = Object.entries({ succeeded: 0, running: 0, pending: 0, failed: 0, ...progress });
    const summary = counts.map(([state, count]) => `${count} ${state}`).join(', ');
    lines.set(title, `${title}: ${summary}`);
  }
  return [...lines.values()];
}
