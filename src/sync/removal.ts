/** Deletes a workspace for `dshctl clean`, unless that would destroy the only copy of a file. */
import { existsSync, rmdirSync, rmSync } from 'node:fs';
import { basename } from 'node:path';
import { orUndefined } from '../core/result.ts';
import { formatNames } from '../core/text/name-list.ts';
import { buildHostScript } from '../installation/installation.ts';
import { findRejection } from '../project/base.ts';
import { isForbiddenName } from '../project/fetchable.ts';
import { type Entry, isBytecode, readDigest } from '../project/listing.ts';
import { readLocalEntry } from '../project/target.ts';
import type { FilteredLogin } from '../ssh/filtered-login.ts';
import { type SyncRecord, withSyncRecord } from './record.ts';
import { parseListing, readRemoteDigests } from './remote-listing.ts';
import { type ShellSession, startShellSession } from './shell-session.ts';
import { locateTrash } from './state-paths.ts';

/** The outcome of deleting a storage. */
export interface StorageRemoval {
  readonly hasExisted: boolean;
  /** The path of the project's local trash, if it exists. */
  readonly keptTrash?: string | undefined;
}

/** Waiting for a command would let it finish, but not fetch its results. */
const LOCK = String.raw`if [ -e "$storage" ]; then
  lock_workspace "$storage"
  lock_storage 0
  printf '%s\0' "$lock" "$(readlink "$storage/origin")"
fi`;

/**
 * Deletes a workspace and its local record.
 *
 * @param isForced Whether to delete files that exist only there.
 * @throws If a command is using it, or if it has such files.
 */
export async function removeWorkspace(
  login: FilteredLogin,
  storage: string,
  isForced: boolean,
): Promise<StorageRemoval> {
  const shell = await startShellSession(login);
  try {
    const functions = buildHostScript(['workspace', 'remove-storage'], { storage });
    const [lockPath, project = ''] = await shell.run(`${functions}\n${LOCK}`);
    if (lockPath === undefined) {
      await shell.run('remove_storage');
      return { hasExisted: false };
    }
    return await withSyncRecord(lockPath, async (record) => {
      if (!isForced) await checkSaved(shell, project, record);
      await shell.run('cd /; remove_storage');
      rmSync(`${record.directory}/record`, { force: true });
      orUndefined(() => rmdirSync(record.directory));
      const trash = locateTrash(project);
      return { hasExisted: true, keptTrash: existsSync(trash) ? trash : undefined };
    });
  } finally {
    shell.close();
  }
}

async function checkSaved(shell: ShellSession, project: string, record: SyncRecord): Promise<void> {
  const list = 'mkdir -p "$storage/files"; cd "$storage/files"; describe . -mindepth 1';
  const { entries } = parseListing(await shell.run(list));
  const files = [...entries.values()].filter(
    ({ kind, name }) => kind !== 'directory' && !isBytecode(name),
  );
  const uncertain = files
    .map((entry) => findCopy(project, record, entry))
    .filter(({ isSaved }) => !isSaved);

  const candidates = uncertain.filter(
    ({ remote, local }) => remote.kind === 'file' && local?.size === remote.size,
  );
  const digests = await readRemoteDigests(
    shell,
    candidates.map(({ remote }) => remote),
  );
  const unsaved = uncertain.filter(({ remote, local }) => {
    const digest = remote.kind === 'link' ? readDigest('', remote) : digests.get(remote.name);
    return !local || digest === undefined || digest !== readDigest(project, local);
  });
  if (unsaved.length === 0) return;
  throw new Error(
    `only the node has ${formatNames(unsaved.map(({ name }) => name))}; get what you need with dsh --sync --include PATH, and then pass --force`,
  );
}

/** A version that has reached the caller is saved, as long as the local file is still there. */
function findCopy(project: string, record: SyncRecord, remote: Entry) {
  const prefix = `${basename(project)}/`;
  const name = remote.name.startsWith(prefix)
    ? remote.name.slice(prefix.length)
    : `../${remote.name}`;
  const read = (root: string) => (isForbiddenName(name) ? undefined : readLocalEntry(root, name));
  const rejection = findRejection(record.base, name, remote);
  const isCommon = record.base.common.get(name)?.remoteVersion === remote.version;
  const directory = rejection ? rejection.directory : isCommon && project;
  const isSaved = !!directory && read(directory) !== undefined;
  return { name, remote, local: read(project), isSaved };
}
