/** `dshctl completion`, and the names that its scripts ask for. */
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { formatCompletion, type Shell } from '../cli/completion/script.ts';
import { connectDaemon } from '../system/control-client.ts';
import { print, printLines } from './output.ts';

/** A user is waiting at the prompt, so a stalled daemon must not block for long. */
const CANDIDATES_TIMEOUT_MS = 2000;

/** Prints the completion script of dsh and `dshctl` for a shell. */
export function printScript(shell: Shell, dshctl: CommandUnknownOpts): void {
  print(formatCompletion(shell, dshctl));
}

/** Prints the names of all nodes or the IDs of all jobs, one per line, or nothing without a daemon. */
export async function printCandidates(kind: 'nodes' | 'jobs'): Promise<void> {
  setTimeout(() => process.exit(1), CANDIDATES_TIMEOUT_MS).unref();
  const daemon = await connectDaemon();
  if (!daemon) return;
  try {
    if (kind === 'nodes') return printLines((await daemon.nodes()).map(({ name }) => name));
    const [{ listJobs }, { nameOf }] = await Promise.all([
      import('./jobs/list.ts'),
      import('./jobs/columns.ts'),
    ]);
    const ids = (await listJobs(daemon)).map(nameOf);
    // A detached job has a short ID, too: `d3` for `newton:d3`.
    printLines([...new Set(ids.flatMap((id) => [id, id.replace(/.*:/, '')]))]);
  } finally {
    daemon.close();
  }
}
