/** The user's detached jobs and file cache on this host. */
import { readdirSync, rmdirSync, rmSync } from 'node:fs';
import { listDetachedJobs } from '../../../system/detached-jobs.ts';
import { openOwnDirectory, ownPaths } from '../../../system/private-directory.ts';

/** Returns the name and the process group of each running detached job. */
export function listRunningJobs(): readonly { readonly name: string; readonly group: number }[] {
  if (findPersistentDirectory() === undefined) return [];
  return listDetachedJobs().flatMap(({ name, state }) =>
    state.kind === 'running' ? [{ name, group: state.pid }] : [],
  );
}

/** Keeps the output of detached jobs, which is in the same directory. */
export function removeFileCache(): void {
  const directory = findPersistentDirectory();
  if (directory === undefined) return;
  rmSync(`${directory}/files`, { recursive: true, force: true });
  if (readdirSync(directory).length === 0) rmdirSync(directory);
}

/** Treats an unsafe directory as missing, so that another user cannot block `dshctl down` by creating it. */
function findPersistentDirectory(): string | undefined {
  try {
    return openOwnDirectory(ownPaths.persistent());
  } catch {
    return undefined;
  }
}
