/** The text form of a placement decision. It is apart from `explain.ts`, so that dshd loads no table library. */
import { formatTable, type Sheet } from '../text/text-table.ts';
import type { DecisionReport } from '../wire/control-report.ts';
import { comparedColumns, describeChoice } from './explain.ts';

/** Returns what `dsh -vv` and `dshctl jobs JOB` print: sentences, and a table of the compared nodes. */
export function explainChoice(report: DecisionReport, sheet?: Sheet): string[] {
  return [...describeChoice(report), ...formatTable(comparedColumns, report.shortlist, sheet)];
}
