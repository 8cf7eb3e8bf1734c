/**
 * The entry point of `dsh-classic`, which works as dsh did in 1998: a daemon chooses a node
 * (`query-daemon.ts`), and rsh or ssh runs the command on it (`remote-command.ts`).
 */
import { writeSync } from 'node:fs';
import { createDshClassic } from '../cli/programs/dsh-classic.ts';
import { exitStatuses } from '../core/outcome.ts';
import { restoreHiddenVariables } from '../os/processes/hidden-variables.ts';
import { chooseNode } from './query-daemon.ts';
import { runOnNode } from './remote-command.ts';

async function main(): Promise<number> {
  restoreHiddenVariables();
  const program = createDshClassic().parse();
  const options = program.opts();
  const command = program.args;
  const destination = await chooseNode(options.daemon, options.rank);
  if (command.length === 0) {
    writeSync(1, `${destination}\n`);
    return 0;
  }
  if (options.verbose) printDiagnostic(destination);
  return runOnNode(destination, command, options.rsh);
}

function printDiagnostic(message: string): void {
  writeSync(2, `dsh-classic: ${message}\n`);
}

try {
  process.exitCode = await main();
} catch (error) {
  const { message, status = exitStatuses.notStarted } = error as Error & { status?: number };
  printDiagnostic(message);
  process.exitCode = status;
}
