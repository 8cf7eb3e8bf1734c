/** Finds and cancels what the user has started from this host. */
import { callJobService } from '../../clients/jobs/job-client.ts';
import { jobFiles } from '../../clients/jobs/job-service-startup.ts';
import { findPrivateDirectory, privatePaths } from '../../installation/private-directory.ts';
import { getGraceMs } from '../../os/processes/process-tree.ts';
import { listIfExists } from '../../os/read-files.ts';
import { hasCode } from '../../os/system-error.ts';

const TIMEOUT_MS = 5000;

/** Returns the IDs of the unfinished detached jobs. */
export async function listUnfinishedJobs(): Promise<readonly string[]> {
  return (await Promise.all(listServiceSockets().map(listJobIds))).flat();
}

/** Cancels all detached jobs, and waits for them to exit. */
export async function cancelJobs(): Promise<void> {
  for (const socketPath of listServiceSockets()) {
    // The jobs of a service that does not respond are killed afterward.
    const ids = await listJobIds(socketPath).catch(() => []);
    const options = { socketPath, signal: AbortSignal.timeout(getGraceMs() + TIMEOUT_MS) };
    try {
      await callJobService({ op: 'change', ids, change: 'cancel' }, options);
      await callJobService({ op: 'wait', ids, until: 'finished' }, options);
    } catch {
      // The jobs that do not exit in time are killed afterward too.
    }
  }
}

function listServiceSockets(): readonly string[] {
  const directory = findPrivateDirectory(privatePaths.persistent());
  const stores = directory ? listIfExists(directory).filter((name) => name.startsWith('jobs')) : [];
  return stores.map((name) => `${directory}/${name}/${jobFiles.socket}`);
}

/**
 * Returns the IDs of the jobs that a job service lists. A service that is not running has no
 * running jobs.
 */
async function listJobIds(socketPath: string): Promise<string[]> {
  const jobs = await callJobService({ op: 'list' }, { socketPath }).catch((error: Error) => {
    if (error.cause && hasCode(error.cause, 'ENOENT', 'ENOTDIR', 'ECONNREFUSED')) return [];
    throw error;
  });
  return jobs.map(({ id }) => String(id));
}
