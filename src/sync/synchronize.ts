/** The two halves of `dsh --sync`: what happens before a command, and what happens after it. */
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatNames } from '../core/text/name-list.ts';
import { formatSize } from '../core/text/quantity.ts';
import type { AccessCheck } from '../export-policy/path-access.ts';
import { describeRemoval } from '../installation/node-storage.ts';
import { sumSizes } from '../project/listing.ts';
import { describeOmitted } from '../project/selection.ts';
import type { Comparison } from './comparison.ts';
import { fetchChanges } from './fetch.ts';
import type { FileSet, LocalFiles } from './file-set.ts';
import type { Reporter } from './protocol.ts';
import { saveRecord, type SyncRecord, withSyncRecord } from './record.ts';
import { recoverRecord } from './recovery.ts';
import { isIncluded, type ListingStart, listWorkspace } from './remote-listing.ts';
import { sendChanges } from './upload.ts';
import type { Workspace } from './workspace.ts';

/** One command's view of its project. */
export interface Project<Files extends FileSet = FileSet> {
  readonly files: Files;
  /** The workspace's listing, if it has already been started. */
  readonly listing?: ListingStart | undefined;
  /** Whether other commands are running in the workspace. */
  readonly isShared: boolean;
  readonly policy: AccessCheck;
  readonly report: Reporter;
}

/** A project that is to be sent. */
export interface SendableProject extends Project<LocalFiles> {
  /** Lists the files again. */
  select(): LocalFiles;
}

/** How often to start again because a running command has changed a file that was to be replaced. */
const ATTEMPTS_MAX = 3;

/**
 * Fetches what earlier commands have left, and then sends the project's changes.
 *
 * @returns The directory of the latest conflict, for `collectResults`.
 * @throws If the command must not start.
 */
export function prepareWorkspace(workspace: Workspace, project: SendableProject): Promise<string> {
  return withSyncRecord(workspace.lockPath, async (record) => {
    if (record.openedSeconds === 0) announceWorkspace(workspace, project);
    let { files } = project;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const listing = attempt === 0 ? project.listing : undefined;
      const comparison = await compare(workspace, { ...project, files, listing }, record);
      const outcome = await fetchChanges(comparison, !project.isShared);
      if (outcome !== 'unchanged') saveRecord(record);
      if (outcome === 'conflict') {
        throw new Error(
          'the command was not started, because earlier results had a conflict; run it again',
        );
      }

      if (outcome === 'changed') files = project.select();
      // New .gitignore files may have added names that the listing does not cover.
      const isCovered = [...files.parents].every(
        (name) => !comparison.remote.prunedNames.has(name),
      );
      if (!isCovered || !(await sendChanges({ ...comparison, local: files }))) continue;
      saveRecord(record);
      await awaitClockTick(workspace);
      return record.lastConflict;
    }
    throw new Error(
      'a running command keeps changing the files to send; try again when it has finished',
    );
  });
}

/**
 * Fetches a command's results, and reports a failure if some are not in the project.
 *
 * @param knownConflict What `prepareWorkspace` has returned.
 * @throws If they cannot be fetched. The next command tries again.
 */
export function collectResults(
  workspace: Workspace,
  project: Project,
  knownConflict: string,
): Promise<void> {
  return withSyncRecord(workspace.lockPath, async (record) => {
    if (record.lastConflict !== knownConflict) {
      const message = `a concurrent command had a conflict, so some results may be in ${record.lastConflict}`;
      project.report('failure', message);
    }
    const comparison = await compare(workspace, project, record);
    await fetchChanges(comparison, true);
    saveRecord(record);
    reportIncludes(comparison, knownConflict);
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
    report('notice', `left out or left empty what git ignores (see --include): ${omitted}`);
  }
}

async function compare(
  workspace: Workspace,
  { files: local, listing, isShared, policy, report }: Project,
  record: SyncRecord,
): Promise<Comparison> {
  const remote = await listWorkspace(workspace, local, listing);
  await awaitClockTick(workspace);
  const comparison = { workspace, record, local, remote, isShared, policy, report };
  await recoverRecord(comparison);
  return comparison;
}

/** If timestamps are whole seconds, a change in the same second would leave a file's version as it is. */
async function awaitClockTick(workspace: Workspace): Promise<void> {
  if (Number.isInteger(workspace.openedSeconds)) await sleep(1000);
}

/** Says why `--include` may not have brought what the user expects. */
function reportIncludes(
  { record, local, remote, report }: Comparison,
  knownConflict: string,
): void {
  for (const name of local.includedNames) {
    if (name !== '.' && !remote.entries.has(name)) {
      report('notice', `--include ${name}: the node has no file or directory of that name`);
    }
    const directories = [...record.files].flatMap(([each, { divertedTo }]) =>
      divertedTo && isIncluded([name], each) ? divertedTo : [],
    );
    if (directories.length === 0 || record.lastConflict !== knownConflict) continue;
    const places = formatNames([...new Set(directories)]);
    report(
      'notice',
      `--include ${name}: some files went to ${places} instead, and are fetched again only if a command touches them`,
    );
  }
}
