/**
 * Defines the paths of the files that `dsh --sync` keeps in the caller's state directory:
 *
 *     workspaces/KEY/record    the record of a workspace (`record.ts`)
 *     workspaces/KEY/base.NAME the base that the record names
 *     workspaces/KEY/unfetched exists after an incomplete fetch (`project/copy/unfetched.ts`)
 *     workspaces/KEY/removed   an earlier place of the trash (`migration.ts`)
 *     listings/KEY/NAME        the last listing of a workspace (`listing-cache.ts`)
 *     listings/digests-KEY     the digests of a project (`project/files/digest-cache.ts`)
 *     projects/KEY             the record of a project (`project/copy/project-record.ts`)
 *     projects/.lock-KEY       see `link-lock.ts`
 *     conflicts/NAME           results that could not be installed in their project
 *     conflicts/.NAME          what `dshctl accept` needs to install them (`conflicts.ts`)
 *     trash/NAME               the files that commands have removed from a project
 */
import { homedir } from 'node:os';
import { basename } from 'node:path';
import { getStateHome, HOME_STATE_DIRECTORY } from '../../installation/private-directory.ts';
import { getFirstRoot } from '../../project/copy/project-record.ts';
import { locateWorkspaceRecords } from '../../project/copy/unfetched.ts';
import { hashValue } from '../../project/files/digest.ts';

/** Returns the directory of the record for the workspace that has this lock file. */
export function locateWorkspaceRecord(lockPath: string): string {
  return `${locateWorkspaceRecords()}/${hashValue(lockPath)}`;
}

/** Returns the directory of a workspace's last listing, which is needed before its lock file is known. */
export function locateListingCache(destination: string, projectId: string): string {
  return `${getStateHome()}/${HOME_STATE_DIRECTORY}/listings/${hashValue([destination, projectId])}`;
}

/** Returns the directory of all conflicts. Unlike a record, these files outlive the demo. */
export function locateConflicts(): string {
  return `${homedir()}/${HOME_STATE_DIRECTORY}/conflicts`;
}

/** Returns the manifest of a conflict's directory. It is outside, where no result can replace it. */
export function locateManifest(directory: string): string {
  return `${locateConflicts()}/.${basename(directory)}`;
}

/** Returns a project's trash, which may not exist. It too outlives the demo. */
export function locateTrash(projectId: string): string {
  const name = `${basename(getFirstRoot(projectId))}-${hashValue(projectId)}`;
  return `${locateTrashes()}/${name}`;
}

/** Returns the directory of all projects' trashes. */
export function locateTrashes(): string {
  return `${homedir()}/${HOME_STATE_DIRECTORY}/trash`;
}
