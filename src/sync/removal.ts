/** Deletes a workspace for `dshctl clean`, unless that would destroy the only copy of a file. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { orUndefined } from '../core/result.ts';
import { formatNames } from '../core/text/name-list.ts';
import { formatSize } from '../core/text/quantity.ts';
import { buildHostScript } from '../installation/installation.ts';
import { isDisposable, MARKER_NAMES } from '../project/copy/disposable.ts';
import {
  findLastRoot,
  findProject,
  type Project,
  readDecisions,
} from '../project/copy/identity.ts';
import { createPathFilter } from '../project/copy/path-filter.ts';
import { suggestSyncCommand } from '../project/copy/workspace-command.ts';
import { findRejection } from '../project/files/base.ts';
import { readDigest } from '../project/files/digest.ts';
import { type Entry, sumSizes } from '../project/files/entry.ts';
import { isForbiddenName } from '../project/files/fetchable.ts';
import { readReachableEntry } from '../project/files/listing.ts';
import { isBytecode, listAllAncestors, listAncestors } from '../project/files/names.ts';
import { removeAbandonedStaging } from '../project/receive/staging.ts';
import type { FilteredLogin } from '../ssh/filtered-login.ts';
import { removeListings } from './node/listing-cache.ts';
import { migrateTrash } from './compare/migration.ts';
import { listCopyNames } from './node/workspace.ts';
import { forgetHost } from './state/build-hosts.ts';
import { removeRecord, type SyncRecord, withSyncRecord } from './state/record.ts';
import { parseDescription } from './node/description.ts';
import { readRemoteDigests } from './node/remote-listing.ts';
import { type ShellSession, startShellSession } from './node/shell-session.ts';
import { locateListingCache, locateTrash } from './state/state-paths.ts';

/** The outcome of deleting a storage. */
export interface StorageRemoval {
  readonly hasExisted: boolean;
  /** The path of the project's local trash, if it exists. */
  readonly keptTrash?: string | undefined;
}

/** A file on the node, and its local counterpart. */
interface Copy {
  /** The name relative to the project. */
  readonly name: string;
  readonly remote: Entry;
  readonly local: Entry | undefined;
  readonly isSaved: boolean;
}

/**
 * The script that locks a workspace for deletion, or fails at once if it is in use. Waiting for a
 * command would let it finish, but not fetch its results.
 */
const LOCK = String.raw`if [ -e "$storage" ]; then
  lock_workspace "$storage"
  lock_storage 0
  printf '%s\0' "$lock"
fi`;

const FIND_TRASHED = String.raw`[ ! -e "$storage/trash" ] || find "$storage/trash" -type f -printf '%p\0' -quit`;

/**
 * Deletes a workspace and its local record.
 *
 * @param projectId The project according to the local records. Without it, no file counts as saved.
 * @param isForced Whether to delete files that exist only there.
 * @throws If a command is using it, or if it has such files.
 */
export async function removeWorkspace(
  login: FilteredLogin,
  storage: string,
  projectId: string | undefined,
  isForced: boolean,
): Promise<StorageRemoval> {
  using shell = await startShellSession(login);
  const lockPath = await lockWorkspace(shell, storage);
  const { name, destination } = login.host;
  if (projectId !== undefined) removeListings(locateListingCache(destination, projectId));
  if (lockPath === undefined) {
    await shell.run('remove_storage');
    if (projectId !== undefined) forgetHost(projectId, destination);
    return { hasExisted: false };
  }
  return await withSyncRecord(lockPath, async (record) => {
    if (!isForced) await checkSaved(shell, name, storage, projectId, record);
    await shell.run('cd /; remove_storage');
    if (projectId !== undefined) {
      forgetHost(projectId, destination);
      migrateTrash(record, projectId);
      removeAbandonedStaging(findLastRoot(projectId));
    }
    removeRecord(record);
    const trash = projectId && locateTrash(projectId);
    return { hasExisted: true, keptTrash: trash && existsSync(trash) ? trash : undefined };
  });
}

/** Returns why `removeWorkspace` would fail without force. Rejects only if the node cannot be reached. */
export async function findWorkspaceObstacle(
  login: FilteredLogin,
  storage: string,
  projectId: string | undefined,
): Promise<string | undefined> {
  using shell = await startShellSession(login);
  try {
    const lockPath = await lockWorkspace(shell, storage);
    if (lockPath === undefined) return undefined;
    await withSyncRecord(lockPath, (record) =>
      checkSaved(shell, login.host.name, storage, projectId, record),
    );
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Returns the path of the lock, or undefined if the workspace does not exist. Throws if it is in use. */
async function lockWorkspace(shell: ShellSession, storage: string): Promise<string | undefined> {
  const functions = buildHostScript(['workspace', 'remove-storage'], { storage });
  const [lockPath] = await shell.run(`${functions}\n${LOCK}`);
  // Another path would select the record of another workspace.
  if (lockPath !== undefined && dirname(lockPath) !== storage) {
    throw new Error('the node reported a different workspace');
  }
  return lockPath;
}

/** Throws if the workspace has a file without a local copy, unless that is disposable. */
async function checkSaved(
  shell: ShellSession,
  node: string,
  storage: string,
  projectId: string | undefined,
  record: SyncRecord,
): Promise<void> {
  if (projectId === undefined) {
    throw new Error(
      "this machine has no record of the workspace's project, so dsh cannot check for unfetched files; get what you need, and then pass --force",
    );
  }
  const project = findProject(projectId);
  if (!project) {
    throw new Error(
      `the project ${findLastRoot(projectId)} is gone, so only the node may have the files in ${storage}/files; if you have moved the project, run this command there; otherwise get what you need, and then pass --force`,
    );
  }
  const [trashed] = await shell.run(FIND_TRASHED);
  if (trashed !== undefined) {
    throw new Error(
      `only the node has the files in ${storage}/trash; get what you need, and then pass --force`,
    );
  }
  const list = 'mkdir -p "$storage/files"; cd "$storage/files"; describe . -mindepth 1';
  const { entries } = parseDescription(await shell.run(list));
  const filter = createPathFilter(readDecisions(project));
  const allNames = new Set(entries.keys().map((name) => toProjectName(project, name)));
  const isMarked = (directory: string): boolean =>
    MARKER_NAMES.some((marker) => allNames.has(`${directory}/${marker}`));
  // A disposable file is a result like any other if it is copied.
  const isExpendable = ({ name }: Copy): boolean =>
    isBytecode(name) ||
    (isDisposable(name, isMarked) && !filter.isIncluded(name) && !record.base.common.has(name));
  const copies = [...entries.values()]
    .filter(({ kind }) => kind !== 'directory')
    .map((entry) => findCopy(project, record, entry));
  const uncertain = copies.filter((copy) => !copy.isSaved && !isExpendable(copy));

  const candidates = uncertain.filter(
    ({ remote, local }) => remote.kind === 'file' && local?.size === remote.size,
  );
  const digests = await readRemoteDigests(
    shell,
    candidates.map(({ remote }) => remote),
  );
  const unsaved = uncertain.filter(({ remote, local }) => {
    const digest = remote.kind === 'link' ? readDigest('', remote) : digests.get(remote.name);
    return !local || digest === undefined || digest !== readDigest(project.root, local);
  });
  if (unsaved.length === 0) return;
  const names = describeUnsaved(unsaved, copies);
  const command = suggestSyncCommand(projectId, node, '--include', 'PATH', 'true');
  throw new Error(
    `only the node has this version of ${names}; get what you need with ${command}, and then pass --force`,
  );
}

/** Names files by their highest directory that has no saved file, with its size, the largest first. */
function describeUnsaved(unsaved: readonly Copy[], all: readonly Copy[]): string {
  const parents = listAllAncestors(all.filter(({ isSaved }) => isSaved).map(({ name }) => name));
  const groups = Map.groupBy(unsaved, ({ name }) => {
    const top = listAncestors(name).find((each) => each !== '..' && !parents.has(each));
    return top === undefined ? name : `${top}/`;
  });
  const sizes = [...groups].map(([name, group]) => ({
    name,
    bytes: sumSizes(group.map(({ remote }) => remote)),
  }));
  sizes.sort((one, other) => other.bytes - one.bytes);
  return formatNames(sizes.map(({ name, bytes }) => `${name} (${formatSize(bytes)})`));
}

/** Finds the local copy of a node's file. A version that has reached the caller is saved, as long as the local file is still there. */
function findCopy(project: Project, record: SyncRecord, remote: Entry): Copy {
  const name = toProjectName(project, remote.name);
  const read = (root: string) =>
    isForbiddenName(name) ? undefined : orUndefined(() => readReachableEntry(root, name));
  const rejection = findRejection(record.base, name, remote);
  const isCommon = record.base.common.get(name)?.remoteVersion === remote.version;
  const directory = rejection ? rejection.directory : isCommon && project.root;
  const isSaved = !!directory && read(directory) !== undefined;
  return { name, remote, local: read(project.root), isSaved };
}

/** Makes a name in the workspace relative to the project's copy. */
function toProjectName(project: Project, name: string): string {
  const top = listCopyNames(project.id).find((each) => name.startsWith(`${each}/`));
  return top === undefined ? `../${name}` : name.slice(top.length + 1);
}
