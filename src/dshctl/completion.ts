/** Lists the node names and the job IDs and names that the completion scripts request. */
import { connectDaemon } from '../clients/daemon/control-client.ts';
import type { JobReport } from '../core/wire/control-report.ts';
import { readUser } from '../os/user.ts';
import { withoutTaskSuffix } from '../core/detached/job-id.ts';

/**
 * The time limit for listing candidates. A user is waiting at the prompt, so a stalled daemon must
 * not block for long.
 */
const CANDIDATES_TIMEOUT_MS = 2000;
const FINISHED_CANDIDATES_MAX = 100;

/** Returns all node names, or the IDs and names of jobs, or none if no daemon is running. Exits if the daemon stalls. */
export async function listCandidates(kind: 'nodes' | 'jobs'): Promise<string[]> {
  setTimeout(() => process.exit(1), CANDIDATES_TIMEOUT_MS).unref();
  const daemon = await connectDaemon();
  if (!daemon) return [];
  try {
    if (kind === 'nodes') return (await daemon.nodes()).map(({ name }) => name);
    const { listJobs } = await import('./jobs/list.ts');
    const history = { sinceMs: 0, limit: FINISHED_CANDIDATES_MAX, pollWaitMs: 0 };
    const jobs = await listJobs(daemon, history);
    return [...new Set(jobs.flatMap(listJobWords))];
  } finally {
    daemon.close();
  }
}

/** Returns the ways to refer to a job: its ID, that of its array, and its name if it is the user's. */
function listJobWords({ id, name, user }: JobReport): string[] {
  return [
    withoutTaskSuffix(id),
    ...(id.endsWith(']') ? [] : [id]),
    ...(name && user === readUser().name ? [name] : []),
  ];
}
