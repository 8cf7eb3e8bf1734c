/** Lists the node names and job IDs that the completion scripts request. */
import { connectDaemon } from '../clients/daemon/control-client.ts';

/** A user is waiting at the prompt, so a stalled daemon must not block for long. */
const CANDIDATES_TIMEOUT_MS = 2000;
const FINISHED_CANDIDATES_MAX = 100;
/** Matches the indices in an ID such as `41_[5-9]`. */
const INDEX_RANGE_PATTERN = /_\[.*/;

/** Returns all node names or all job IDs, or none if no daemon is running. Exits if the daemon stalls. */
export async function listCandidates(kind: 'nodes' | 'jobs'): Promise<string[]> {
  setTimeout(() => process.exit(1), CANDIDATES_TIMEOUT_MS).unref();
  const daemon = await connectDaemon();
  if (!daemon) return [];
  try {
    if (kind === 'nodes') return (await daemon.nodes()).map(({ name }) => name);
    const { listJobs } = await import('./jobs/list.ts');
    const history = { sinceMs: 0, limit: FINISHED_CANDIDATES_MAX, pollWaitMs: 0 };
    const jobs = await listJobs(daemon, history);
    return [...new Set(jobs.map(({ id }) => id.replace(INDEX_RANGE_PATTERN, '')))];
  } finally {
    daemon.close();
  }
}
