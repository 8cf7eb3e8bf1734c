/** Reads and cleans up the user's persistent directory on this host. */
import { readdirSync, rmdirSync, rmSync } from 'node:fs';
import { listDetachedJobs } from '../../../system/detached-jobs.ts';
import { verifyPrivateDirectory, privatePaths } from '../../../system/private-directory.ts';
import { listNames } from '../../../system/read-files.ts';

/** Returns the ID and the process group of each running detached job. */
export function listRunningJobs(): readonly { readonly id: string; readonly group: number }[] {
  if (findPersistentDirectory() === undefined) return [];
  return listDetachedJobs().flatMap(({ id, state }) =>
    state.kind === 'running' ? [{ id, group: state.pid }] : [],
  );
}

/**
 * Returns the IDs of the transports that the user's agents have started from this host, and whose
 * remote ends may still be running (`src/agent/transport/orphans.ts`).
 */
export function listTransports(): readonly string[] {
  const directory = findPersistentDirectory();
  return directory === undefined ? [] : listNames(`${directory}/transports`);
}

/** Removes everything in the persistent directory except the job logs. */
export function removePersistentFiles(): void {
  const directory = findPersistentDirectory();
  if (directory === undefined) return;
  for (const name of ['files', 'history', 'profiles', 'transports'])
    rmSync(`${directory}/${name}`, { recursive: true, force: true });
  if (readdirSync(directory).length === 0) rmdirSync(directory);
}

/**
 * Returns the user's persistent private directory, which holds the job logs and the file cache. A
 * directory with the wrong owner or mode counts as missing, so that another user cannot block
 * `dshctl down` by creating it.
 */
function findPersistentDirectory(): string | undefined {
  try {
    return verifyPrivateDirectory(privatePaths.persistent());
  } catch {
    return undefined;
  }
}
