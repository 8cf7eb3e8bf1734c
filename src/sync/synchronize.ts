/** The two halves of `dsh --sync`: what happens before a command, and what happens after it. */
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatNames } from '../core/text/name-list.ts';
import { formatSize } from '../core/text/quantity.ts';
import { describeRemoval } from '../installation/node-storage.ts';
import { sumSizes } from '../project/files/entry.ts';
import { describeOmitted } from '../project/copy/selection.ts';
import type { CommandContext, Comparison } from './compare/comparison.ts';
import { reportUnresolved } from './state/conflicts.ts';
import { fetchChanges } from './fetch/fetch.ts';
import { checkProjectSize, type FileSet, type LocalFiles } from './compare/file-set.ts';
import { hasInclude, isIncluded } from './include-plan.ts';
import { checkMigratable, migrateTrash } from './compare/migration.ts';
import type { StartState } from './protocol.ts';
import { saveRecord, type SyncRecord, withSyncRecord } from './state/record.ts';
import { detectRestore, recoverRecord } from './compare/recovery.ts';
import { type ListingStart, listWorkspace } from './node/remote-listing.ts';
import { clearUnfetched, reportUnfetched } from './state/unfetched.ts';
import { sendChanges } from './upload/upload.ts';
import type { Workspace } from './node/workspace.ts';

/** One command's view of its project. */
export interface Project<Files extends FileSet = FileSet> extends CommandContext {
  readonly files: Files;
  /** The workspace's listing, if it has already been started. */
  readonly listing?: ListingStart | undefined;
}

/** A project that is to be sent. */
export interface SendableProject extends Project<LocalFiles> {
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
    migrateTrash(record, project.files.root);
    if (record.openedSeconds === 0) announceWorkspace(workspace, project);
    detectRestore(record, workspace);
    let { files } = project;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const listing = attempt === 0 ? project.listing : undefined;
      const comparison = await compare(workspace, { ...project, files, listing }, record);
      const outcome = await fetchChanges(comparison, 'before');
      if (!project.isShared && !workspace.isInUse) record.pendingCommandCount = 0;
      if (outcome !== 'unchanged') saveRecord(record);
      clearUnfetched(workspace.lockPath);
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
      announceIncludes({ ...comparison, local: files });
      if (!(await sendChanges({ ...comparison, local: files }))) continue;
      reportUnresolved(files.root, project.report);
      reportUnfetched(files.root, project.report);
      record.includes = project.includes;
      record.pendingCommandCount += 1;
      saveRecord(record);
      await awaitClockTick(workspace);
      return { lastConflict: record.lastConflict, marker: workspace.marker };
    }
    throw new Error(
      'a running command keeps changing the files to send; try again when it has finished',
    );
  });
}

/**
 * Fetches a command's results, and reports a failure if some are not in the project.
 *
 * @param start What `prepareWorkspace` has returned.
 * @throws If they cannot be fetched. The next command tries again.
 */
export function collectResults(
  workspace: Workspace,
  project: Project,
  start: StartState,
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
    const comparison = await compare(workspace, project, record);
    await fetchChanges(comparison, 'after');
    record.pendingCommandCount = Math.max(record.pendingCommandCount - 1, 0);
    saveRecord(record);
    reportMissingIncludes(comparison);
  });
}

function announceWorkspace(
  { peer, lockPath }: Workspace,
  { files, report }: SendableProject,
): void {
  const { name, destination } = peer.host;
  const size = formatSize(sumSizes(files.entries));
  const removal = describeRemoval(destination, dirname(lockPath));
  report('notice', `copying ${files.root} (${size}) to a workspace on ${name}; ${removal}`);
  const omitted = formatNames(describeOmitted(files));
  if (omitted) {
    report(
      'notice',
      `not copying what git ignores: ${omitted}; to copy a path anyway, add --include PATH`,
    );
  }
}

/** Reports the remembered paths that are about to go to this node for the first time. */
function announceIncludes(comparison: Comparison<LocalFiles>): void {
  const { workspace, record, local, includes, givenNames, report } = comparison;
  const announced = includes.filter((include) => hasInclude(record.announcedIncludes, include));
  const labels: string[] = [];
  for (const include of includes.filter((each) => !announced.includes(each))) {
    const entries = local.entries.filter(({ name }) => isIncluded([include.name], name));
    const isGiven = isIncluded(givenNames, include.name);
    if (isGiven || entries.length > 0) announced.push(include);
    if (!isGiven && entries.length > 0) {
      labels.push(`${include.name} (${formatSize(sumSizes(entries))})`);
    }
  }
  record.announcedIncludes = announced;
  if (labels.length === 0) return;
  const node = workspace.peer.host.name;
  report(
    'notice',
    `also copying ${formatNames(labels)} to ${node}, because of an earlier --include; to undo that, run dshctl uninclude PATH`,
  );
}

async function compare(
  workspace: Workspace,
  { files: local, listing, ...context }: Project,
  record: SyncRecord,
): Promise<Comparison> {
  const remote = await listWorkspace(workspace, local, listing);
  await awaitClockTick(workspace);
  const comparison = { ...context, workspace, record, local, remote };
  await recoverRecord(comparison);
  return comparison;
}

/** Waits if the node's timestamps are whole seconds, so that the next change gets another version. */
async function awaitClockTick(workspace: Workspace): Promise<void> {
  if (Number.isInteger(workspace.openedSeconds)) await sleep(1000);
}

/** Reports the paths of `--include` that the node lacks, because they may be mistyped. */
function reportMissingIncludes({ givenNames, remote, report }: Comparison): void {
  for (const name of givenNames) {
    if (name === '.' || remote.entries.has(name)) continue;
    report('notice', `--include ${name}: the node has no file or directory of that name`);
  }
}
