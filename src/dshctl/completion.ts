/**
 * Implements `dshctl completion`, and lists the node names and job IDs that the completion scripts
 * request.
 */
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { formatCompletion, type Shell } from '../cli/completion/script.ts';
import { connectDaemon } from '../system/control-client.ts';
import { print } from './output.ts';

/** A user is waiting at the prompt, so a stalled daemon must not block for long. */
const CANDIDATES_TIMEOUT_MS = 2000;
const FINISHED_CANDIDATES_MAX = 100;

/** Prints the completion script for dsh and dshctl in the syntax of `shell`. */
export function printScript(shell: Shell, dshctl: CommandUnknownOpts): void {
  print(formatCompletion(shell, dshctl));
}

/** Returns all node names or all job IDs, or none if no daemon is running. Exits if the daemon stalls. */
export async function listCandidates(kind: 'nodes' | 'jobs'): Promise<string[]> {
  setTimeout(() => process.exit(1), CANDIDATES_TIMEOUT_MS).unref();
  const daemon = await connectDaemon();
  if (!daemon) return [];
  try {
    if (kind === 'nodes') return (await daemon.nodes()).map(({ name }) => name);
    const { listJobs } = await import('./jobs/list.ts');
    const jobs = await listJobs(daemon, { sinceMs: 0, limit: FINISHED_CANDIDATES_MAX });
    return [...new Set(jobs.map(({ id }) => id.replace(/_\[.*/, '')))];
  } finally {
    daemon.close();
  }
}
