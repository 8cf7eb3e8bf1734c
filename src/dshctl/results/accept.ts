/** Implements `dshctl accept`. `src/sync/fetch/accept.ts` does the work. */
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printDiagnostic, printLines } from '../../cli/output.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { openProject } from '../../project/copy/identity.ts';
import { readProjectRecord } from '../../project/copy/project-record.ts';
import { findProjectRoot } from '../../project/copy/root.ts';
import { acceptResults } from '../../sync/fetch/accept.ts';

/** Installs the results of a conflict in their project, and returns the exit status. */
export async function accept(directory = findLatestConflict()): Promise<number> {
  let status: number = dshctlStatuses.success;
  const root = await acceptResults(directory, (kind, message) => {
    if (kind === 'failure') status = dshctlStatuses.failure;
    printDiagnostic(message);
  });
  printLines([cleanText(`installed the results in ${root}`, Infinity)]);
  return status;
}

function findLatestConflict(): string {
  const latest = readProjectRecord(openProject(findProjectRoot()).id).conflicts.at(-1);
  if (latest) return latest.directory;
  throw new Error(
    'this project has no unresolved conflict; for an earlier one, pass its directory',
  );
}
