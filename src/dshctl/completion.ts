/**
 * Implements `dshctl completion`, and lists the node names and job IDs that the completion scripts
 * request.
 */
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { formatCompletion, type Shell } from '../cli/completion/script.ts';
import { connectDaemon } from '../system/control-client.ts';
import { print, printLines } from './output.ts';

/** A user is waiting at the prompt, so a stalled daemon must not block for long. */
const CANDIDATES_TIMEOUT_MS = 2000;

/** Prints the completion script for dsh and dshctl in the syntax of `shell`. */
export function printScript(shell: Shell, dshctl: CommandUnknownOpts): void {
  print(formatCompletion(shell, dshctl));
}

/** Prints all node names or all job IDs, one per line. Prints nothing if no daemon is running. */
export async function printCandidates(kind: 'nodes' | 'jobs'): Promise<void> {
  setTimeout(() => process.exit(1), CANDIDATES_TIMEOUT_MS).unref();
  const daemon = await connectDaemon();
  if (!daemon) return;
  try {
    if (kind === 'nodes') return printLines((await daemon.nodes()).map(({ name }) => name));
    printLines([...new Set((await daemon.jobs()).map(({ id }) => id))]);
  } finally {
    daemon.close();
  }
}
