/** Reads the user's persistent directory on this host. */
import { listDetachedJobs } from '../../../system/detached-jobs.ts';
import { findPrivateDirectory, privatePaths } from '../../../system/private-directory.ts';
import { listNames } from '../../../system/read-files.ts';

/** Returns the ID and the process group of each running detached job. */
export function listRunningJobs(): readonly { readonly id: string; readonly group: number }[] {
  if (findPrivateDirectory(privatePaths.persistent()) === undefined) return [];
  return listDetachedJobs().flatMap(({ id, state }) =>
    state.kind === 'running' ? [{ id, group: state.pid }] : [],
  );
}

/**
 * Returns the IDs of the transports that the user's agents have started from this host, and whose
 * remote ends may still be running (`src/agent/transport/orphans.ts`).
 */
export function listTransports(): readonly string[] {
  const directory = findPrivateDirectory(privatePaths.persistent());
  return directory === undefined ? [] : listNames(`${directory}/transports`);
}
