/** The two halves of `dsh --sync`: what happens before a command, and what happens after it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatSize } from '../core/text/quantity.ts';
import { describeRemoval } from '../installation/node-storage.ts';
import { createMatcher, formatSpec, type PathSpec } from '../project/copy/decisions.ts';
import { clearUnfetched, markUnfetched, takeUnfetched } from '../project/copy/unfetched.ts';
import { sumSizes } from '../project/files/entry.ts';
import { listAllAncestors } from '../project/files/names.ts';
import { removeAbandonedStaging } from '../project/receive/staging.ts';
import type { CommandContext, Comparison } from './compare/comparison.ts';
import { findChanges } from './fetch/changes.ts';
import { reportProblems } from './fetch/problems.ts';
import { reportUndecided } from './fetch/uncopied.ts';
import { reportUnresolved } from './state/conflicts.ts';
import { fetchChanges } from './fetch/fetch.ts';
import {
  checkProjectSize,
  type FileSet,
  listDeleted,
  type LocalFiles,
} from './compare/file-set.ts';
import { checkMigratable, migrateTrash } from './compare/migration.ts';
import type { PreparedWorkspace, StartState, SyncRequest } from './protocol.ts';
import { saveRecord, type SyncRecord, withSyncRecord } from './state/record.ts';
import { detectRestore, recoverRecord } from './compare/recovery.ts';
import { type ListingScope, type ListingStart, listWorkspace } from './node/remote-listing.ts';
import { sendChanges } from './upload/upload.ts';
import type { Workspace } from './node/workspace.ts';

/** One command's view of its project. */
export interface ProjectView<Files extends FileSet = FileSet> extends CommandContext {
  readonly files: Files;
  /** The workspace's listing, if it has already been started. */
  readonly listing?: ListingStart | undefined;
}

/** A project that is to be sent. */
export interface SendableProject extends ProjectView<LocalFiles> {
  /** Lists the files again. */
  select(): LocalFiles;
}

/**
 * The most attempts at an upload. It starts again if a running command has changed a file that was
 * to be replaced.
 */
const ATTEMPTS_MAX = 3;

/**
 * Fetches what earlier commands have left, and then sends the project's changes.
 *
 * @throws If the command must not start.
 */
export function prepareWorkspace(
  workspace: Workspace,
  project: SendableProject,
): Promise<StartState> {
  return withSyncRecord(workspace.lockPath, async (record) => {
    checkMigratable(record, workspace);
    migrateTrash(record, project.projectId);
    if (record.openedSeconds === 0) announceWorkspace(workspace, project);
    detectRestore(record, workspace);
    let { files } = project;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const listing = attempt === 0 ? project.listing : undefined;
      const view = { ...project, files, listing };
      const comparison = await compare(workspace, view, record, coverDeleted(files, record));
      const { outcome, problems } = await fetchChanges(
        comparison,
        findChanges(comparison),
        'before',
      );
      if (!project.isShared && !workspace.isInUse) record.pendingCommandCount = 0;
      if (outcome !== 'unchanged') saveRecord(record);
      clearUnfetched(record.directory);
      if (problems.size === 0) removeAbandonedStaging(files.root);
      if (outcome === 'conflict') {
        throw new Error(
          'the command was not started, because earlier results had a conflict; run it again, either after dshctl accept, or without that to keep your own files',
        );
      }

      if (outcome === 'changed' || attempt > 0) files = project.select();
      // New .gitignore files may have added names that the listing does not cover.
      const isCovered = [...files.parents].every(
        (name) => !comparison.remote.prunedNames.has(name),
      );
      if (!isCovered) continue;
      // This follows the fetch, so that the limit never holds back an included result.
      checkProjectSize(files);
      if (!(await sendChanges({ ...comparison, local: files }, new Set(problems.keys())))) continue;
      reportUnresolved(project.projectId, project.report);
      const warn = (error: unknown): void => project.report('warning', (error as Error).message);
      const unfetched = takeUnfetched(project.projectId, warn);
      for (const message of unfetched) project.report('warning', message);
      record.pendingCommandCount += 1;
      saveRecord(record);
      await awaitClockTick(workspace);
      return {
        lastConflict: record.lastConflict,
        marker: workspace.marker,
        lacksResults: unfetched.length > 0,
      };
    }
    throw new Error(
      'a running command keeps changing the files to send; try again when it has finished',
    );
  });
}

/**
 * Fetches a command's results, and reports a failure if some are not in the project.
 *
 * @throws If they cannot be fetched. The next command tries again.
 */
export function collectResults(
  workspace: Workspace,
  project: ProjectView,
  { start, given }: PreparedWorkspace,
  request: Pick<SyncRequest, 'directory' | 'jobId' | 'hasSucceeded'>,
): Promise<void> {
  return withSyncRecord(workspace.lockPath, async (record) => {
    detectRestore(record, workspace);
    if (workspace.marker !== start.marker) {
      const message = `the workspace on ${workspace.peer.host.name} was wiped while the command ran, so results may be missing`;
      project.report('failure', message);
    }
    if (record.lastConflict !== start.lastConflict) {
      const message = `a concurrent command had a conflict, so some results may be in ${record.lastConflict}`;
      project.report('failure', message);
    }
    // A job that was lost on another node has just repeated that work.
    if (start.lacksResults && request.jobId === undefined) {
      project.report(
        'failure',
        'this command has run without the results that another node may have',
      );
    }
    const comparison = await compare(workspace, project, record);
    const changes = findChanges(comparison);
    const phase = request.hasSucceeded ? 'after-success' : 'after-failure';
    const { problems } = await fetchChanges(comparison, changes, phase);
    reportProblems(comparison, problems);
    if (problems.size > 0) {
      await markUnfetched(record.directory, project.projectId, workspace.peer.host.name);
    }
    record.pendingCommandCount = Math.max(record.pendingCommandCount - 1, 0);
    saveRecord(record);
    reportMissingIncludes(comparison, given);
    await reportUndecided(comparison, changes.uncopied, request);
  });
}

function announceWorkspace({ peer }: Workspace, { files, report }: SendableProject): void {
  const { name, destination } = peer.host;
  const size = formatSize(sumSizes(files.entries));
  const removal = describeRemoval(`${destination}:.`);
  report('notice', `copying ${files.root} (${size}) to a workspace on ${name}; ${removal}`);
}

/** Extends a listing to the files that the user has deleted, even if their directory is now ignored. */
function coverDeleted(files: LocalFiles, { base }: SyncRecord): ListingScope {
  const deleted = listDeleted(base, files).filter((name) => !files.filter.isLeftOut(name));
  return { ...files, parents: files.parents.union(listAllAncestors(deleted)) };
}

async function compare(
  workspace: Workspace,
  { files: local, listing, ...context }: ProjectView,
  record: SyncRecord,
  scope: ListingScope = local,
): Promise<Comparison> {
  const remote = await listWorkspace(workspace, scope, listing);
  await awaitClockTick(workspace);
  const comparison = { ...context, workspace, record, local, remote };
  await recoverRecord(comparison);
  return comparison;
}

/** Waits if the node's timestamps are whole seconds, so that the next change gets another version. */
async function awaitClockTick(workspace: Workspace): Promise<void> {
  if (Number.isInteger(workspace.openedSeconds)) await sleep(1000);
}

/** Reports the paths and patterns of `--include` that the node lacks, because they may be mistyped. */
function reportMissingIncludes({ remote, report }: Comparison, given: readonly PathSpec[]): void {
  for (const spec of given) {
    if (formatSpec(spec) === '.' || remote.entries.keys().some(createMatcher(spec))) continue;
    report(
      'notice',
      `--include ${formatSpec(spec)}: the node has no file or directory of that name`,
    );
  }
}
