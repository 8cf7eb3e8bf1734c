/** Implements `dshctl fetch`. `src/project` decides what to install. */
import { mkdirSync } from 'node:fs';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printDiagnostic, printLines, reportError } from '../../cli/output.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { type AccessCheck, loadAccessCheck } from '../../export-policy/path-access.ts';
import {
  type HandoverRecord,
  listChanges,
  openRecord,
  recordFetch,
} from '../../handover/caller/records.ts';
import { type HandoverSession, withSession } from '../../handover/caller/session.ts';
import { installResults } from '../../project/install.ts';
import type { InstallStep } from '../../project/install-plan.ts';
import { findRealPath } from '../../project/listing.ts';
import {
  collectListings,
  createStaging,
  locateStaging,
  removeStaging,
  type Staging,
  stageResults,
} from '../../project/staging.ts';

/** Copies a job's new and changed files into its project, or else `into`. Returns the exit status. */
export async function fetchResults(id: string, into: string | undefined): Promise<number> {
  const record = openRecord(id);
  if (into !== undefined) mkdirSync(into, { recursive: true });
  const target = findRealPath(into ?? record.root);
  if (!target) throw new Error(`the project ${record.root} is gone; use --into DIR`);

  const policy = await loadAccessCheck(target);
  const staging = locateStaging(target, id);
  removeStaging(staging);
  try {
    return await withSession(record, printDiagnostic, (session) =>
      download(session, record, staging, policy),
    );
  } finally {
    removeStaging(staging);
  }
}

async function download(
  session: HandoverSession,
  record: HandoverRecord,
  staging: Staging,
  policy: AccessCheck,
): Promise<number> {
  const { changes, baseDigests } = await listChanges(session, record, staging.target);
  if (changes.length === 0) printDiagnostic(`${record.id} has no new files in its project`);
  const isProject = staging.target === record.root;
  const results = { remoteRoot: record.directory, changes, baseDigests, isProject };

  createStaging(staging);
  let status: number = dshctlStatuses.success;
  try {
    await stageResults(session.peer, staging, results);
  } catch (error) {
    // The files that have arrived are complete, so the next fetch need not repeat them.
    status = reportError(error);
  }

  // A file that is installed but not recorded would later look like a local edit.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => {});
  const steps = installResults(staging, collectListings(staging, results, policy));
  try {
    recordFetch(record, staging.target, steps);
  } finally {
    for (const step of steps) printStep(step);
  }
  return steps.some(({ action }) => action === 'report') ? dshctlStatuses.failure : status;
}

function printStep(step: InstallStep): void {
  const { name, kind } = step.entry;
  if (step.action === 'report') printDiagnostic(`skipped ${name}: ${step.reason}`);
  if (step.action === 'install' && kind !== 'directory') printLines([cleanText(name, Infinity)]);
}
