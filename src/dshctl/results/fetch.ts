/** Implements `dshctl fetch`. `src/project/receive/receive.ts` does the work. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { dshctlStatuses, exitError } from '../../cli/exit-status.ts';
import { printDiagnostic, printJson, reportError } from '../../cli/output.ts';
import { formatNames } from '../../core/text/name-list.ts';
import { isWithin } from '../../core/text/path.ts';
import { type AccessCheck, loadAccessCheck } from '../../export-policy/path-access.ts';
import { checkCommits } from '../../handover/caller/commits.ts';
import type { HandoverRecord } from '../../handover/caller/record-format.ts';
import {
  locateTrash,
  readRecord,
  toFileName,
  withRecord,
  writeRecord,
} from '../../handover/caller/records.ts';
import {
  listRemoteTasks,
  REPORT_DIRECTORY_NAME,
  saveReport,
} from '../../handover/caller/report.ts';
import { type JobResults, listResults, loadBase } from '../../handover/caller/results.ts';
import { type HandoverSession, withSession } from '../../handover/caller/session.ts';
import { describeError } from '../../os/system-error.ts';
import { findRemoteChanges, serializeBase } from '../../project/files/base.ts';
import type { Entry } from '../../project/files/entry.ts';
import { InstallError } from '../../project/receive/install.ts';
import {
  groupByReason,
  type InstallStep,
  keepLargerFiles,
  selectEntries,
} from '../../project/receive/install-plan.ts';
import { findRealPath, readLocalEntry } from '../../project/files/listing.ts';
import { describeDeferred, describeShrunk, receiveResults } from '../../project/receive/receive.ts';
import {
  createResultsDirectory,
  hasIgnoreFile,
  IGNORE_FILE_NAME,
  readDirectoryInode,
  RESULTS_PARENT_NAME,
} from '../../project/copy/results-directory.ts';
import { InterruptedError } from '../../project/files/rsync.ts';
import { PROTECTED_REASON } from '../../project/receive/target.ts';
import { findSnapshotName, selectRecordIds } from '../jobs/record-ids.ts';
import { type FetchSummary, formatPath, printSummary, summarize } from './fetch-summary.ts';

const CHOOSE_DIRECTORY = 'choose another directory with --into';

/**
 * Copies each job's results into a directory of their own, and prints its path. A failure does not
 * stop the other jobs. Returns the exit status.
 *
 * @param options.into The parent of those directories, instead of the one that was used before.
 */
export async function fetchResults(
  jobs: readonly string[],
  { into, json = false }: { readonly into?: string; readonly json?: boolean },
): Promise<number> {
  if (into === '') throw exitError('--into: expected a directory', dshctlStatuses.usage);
  const ids = await selectRecordIds(jobs);
  const summaries: FetchSummary[] = [];
  let status: number = dshctlStatuses.success;
  for (const id of new Set(ids.map(findSnapshotName))) {
    try {
      const summary = await withRecord(id, (record) =>
        withSession(record, printDiagnostic, (session) => fetchJob(session, record, into)),
      );
      summaries.push(summary);
      if (!json) printSummary(summary);
      if (!summary.isComplete) status = dshctlStatuses.failure;
    } catch (error) {
      status = reportError(error);
      if (error instanceof InterruptedError) break;
    }
  }
  if (json) printJson({ jobs: summaries });
  return status;
}

/** Fetches one job's results, logs and outcome. Throws on a conflict. */
async function fetchJob(
  session: HandoverSession,
  record: HandoverRecord,
  into: string | undefined,
): Promise<FetchSummary> {
  const { id, directory } = record;
  let tasks = await listRemoteTasks(session, record);
  let results = await listResults(session, record);
  prepareDirectory(record, results, into);
  let steps = await receive(id, results);

  const isFinal = hasDeferred(steps) && !(await session.call('isInUse', directory));
  if (isFinal) {
    // The job may have been writing its last file during the first transfer.
    tasks = await listRemoteTasks(session, record);
    results = await listResults(session, record);
    prepareDirectory(readRecord(id), results, into);
    steps = await receive(id, results);
  }

  const commits = await checkCommits(session, record);
  reportOmissions(id, session.node, results, steps);
  const lacksCommits = commits !== undefined && !commits.isFetched;
  if (lacksCommits) printDiagnostic(commits.message);
  await saveReport(session, readRecord(id), tasks);
  const hasSkipped =
    results.lostLink !== undefined ||
    steps.some(({ action }) => action === 'skip' || action === 'refuse');
  const isComplete = !lacksCommits && !hasSkipped && !(isFinal && hasDeferred(steps));
  return { ...summarize(readRecord(id), tasks), isComplete };
}

/** Creates and records a directory for the results, unless that of the last fetch is still to be used. */
function prepareDirectory(
  record: HandoverRecord,
  results: JobResults,
  into: string | undefined,
): void {
  if (mayContinue(record, results, into)) return;
  const { id, root, results: last } = record;
  const parent = resolve(into ?? findLastParent(record) ?? `${root}/${RESULTS_PARENT_NAME}`);
  if (into === undefined && isWithin(parent, root) && !existsSync(root)) {
    throw new Error(
      `the project ${root} is gone; if you have moved it, run this command there, or else use --into DIR`,
    );
  }
  let path: string;
  try {
    path = createResultsDirectory(parent, toFileName(id), root);
  } catch (cause) {
    throw new Error(`${describeError(cause)}; fix that, or ${CHOOSE_DIRECTORY}`, {
      cause,
    });
  }
  writeRecord({ ...record, results: { path, inode: readDirectoryInode(path)! } });
  if (last?.isShared) {
    printDiagnostic(
      `the results of ${id} now go to ${formatPath(path)}, and those in ${last.path} are no longer updated`,
    );
  }
}

function mayContinue(
  record: HandoverRecord,
  results: JobResults,
  into: string | undefined,
): boolean {
  const { results: last } = record;
  // Any other directory under that name may have another job's results, or the user's own files.
  if (!last || readDirectoryInode(last.path) !== last.inode) return false;
  if (last.isShared) return into === undefined && onlyAddsFiles(record, results);
  return into === undefined || findRealPath(resolve(into)) === dirname(last.path);
}

/**
 * Returns whether a fetch would leave all existing files alone. In a shared directory, any of them
 * may be the user's own, or the only copy of another job's result.
 */
function onlyAddsFiles({ results, submitted }: HandoverRecord, { entries }: JobResults): boolean {
  const { path, base } = results!;
  const { changes, removals } = findRemoteChanges(loadBase(path, base, entries).base, entries);
  const submittedNames = new Set(submitted.map(({ name }) => name));
  const isNew = ({ name, kind }: Entry): boolean => {
    const local = readLocalEntry(path, name);
    if (kind === 'directory') return !local || local.kind === 'directory';
    return !local && !submittedNames.has(name);
  };
  return removals.length === 0 && changes.every(isNew);
}

/** Returns the directory that `--into` has named in the last fetch, or that was its default. */
function findLastParent({ root, results }: HandoverRecord): string | undefined {
  if (!results || results.path === root) return undefined;
  return results.isShared ? results.path : dirname(results.path);
}

/** Brings the recorded directory up to date, and returns the steps. Throws on a conflict. */
async function receive(id: string, results: JobResults): Promise<readonly InstallStep[]> {
  const record = readRecord(id);
  const directory = record.results!;
  const { path } = directory;
  const { base, keptNames } = loadBase(path, directory.base, results.entries);
  const source = { ...results, ...findRemoteChanges(base, results.entries) };
  const target = { path, policy: await loadPolicy(path), adjustSteps: keepLargerFiles };
  const { steps, error } = await receiveResults(source, target, {
    base,
    trash: locateTrash(id),
    save: (next) =>
      writeRecord({ ...record, results: { ...directory, base: serializeBase(next) } }),
  });

  reportRemovals(id, steps, keptNames);
  const shrunk = describeShrunk(steps, id);
  if (shrunk) printDiagnostic(shrunk);
  if (error instanceof InstallError) {
    throw new Error(`${error.message}; fix that, or ${CHOOSE_DIRECTORY}`, {
      cause: error,
    });
  }
  if (error) throw error;
  checkConflicts(id, path, steps);
  return steps;
}

/** Returns the export policy, which also keeps a result from replacing dsh's own files. */
async function loadPolicy(directory: string): Promise<AccessCheck> {
  const policy = await loadAccessCheck(directory);
  const ignoreFile = hasIgnoreFile(directory) && `${directory}/${IGNORE_FILE_NAME}`;
  const report = `${directory}/${REPORT_DIRECTORY_NAME}`;
  return (path, action) => path !== ignoreFile && !isWithin(path, report) && policy(path, action);
}

function reportRemovals(
  id: string,
  steps: readonly InstallStep[],
  keptNames: readonly string[],
): void {
  const files = selectEntries(steps, 'remove').filter(({ kind }) => kind === 'file');
  const [moved, kept] = [formatNames(files.map(({ name }) => name)), formatNames(keptNames)];
  if (moved) printDiagnostic(`moved ${moved}, which ${id} has removed, to ${locateTrash(id)}`);
  if (kept) printDiagnostic(`kept ${kept}, which ${id} has removed, because of local changes`);
}

/** Throws if there are conflicts, after printing one line for each reason. */
function checkConflicts(id: string, path: string, steps: readonly InstallStep[]): void {
  const namesByReason = groupByReason(steps, 'conflict');
  if (namesByReason.size === 0) return;

  for (const [reason, names] of namesByReason) {
    printDiagnostic(`conflict in ${formatNames(names)}: ${reason}`);
  }
  throw new Error(
    `fetched nothing of ${id}; move your files out of ${formatPath(path)} and fetch again, or ${CHOOSE_DIRECTORY}`,
  );
}

function hasDeferred(steps: readonly InstallStep[]): boolean {
  return steps.some(({ action }) => action === 'defer');
}

/** Reports the job's changes that the local directory does not show. */
function reportOmissions(
  id: string,
  node: string,
  results: JobResults,
  steps: readonly InstallStep[],
): void {
  for (const step of steps) {
    const { name } = step.entry;
    if (step.action === 'skip') printDiagnostic(`skipped ${name}: ${step.reason}`);
    if (step.action !== 'refuse') continue;
    const advice =
      step.reason === PROTECTED_REASON && !isWithin(name, REPORT_DIRECTORY_NAME)
        ? 'choose a new directory with --into'
        : `copy it from ${results.root}/${name} on the node`;
    printDiagnostic(`skipped ${name}: ${step.reason}; ${advice}`);
  }
  for (const [name, reason] of results.skippedLinks) {
    printDiagnostic(`skipped ${name}: ${reason}`);
  }
  const deferred = describeDeferred(steps, node);
  if (deferred) printDiagnostic(`${deferred}; fetch again later`);
  const removed = formatNames(results.removedNames);
  if (removed) printDiagnostic(`${id} has removed ${removed}, but your project is unchanged`);
}
