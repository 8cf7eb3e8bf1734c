/** Formats a placement decision as text. */
import { formatTable, type OutputTarget } from '../text/text-table.ts';
import type { DecisionReport } from '../wire/control-report.ts';
import { shortlistColumns, summarizeDecision } from './explain.ts';

/**
 * Returns the lines that `dsh -vv` and `dshctl jobs JOB` print: a summary, then a table of the
 * shortlisted nodes.
 */
export function formatDecision(
  report: DecisionReport,
  output?: OutputTarget,
  jobId?: string,
): string[] {
  return [
    ...summarizeDecision(report, jobId),
    ...formatTable(shortlistColumns, report.shortlist, output),
  ];
}
