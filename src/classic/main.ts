/**
 * dsh as it was in 1998, with little in between: a daemon names a node (`query-daemon.ts`), and rsh or ssh
 * runs the command there (`remote-command.ts`).
 */
import { writeSync } from 'node:fs';
import { createDshClassic } from '../cli/programs/dsh-classic.ts';
import { exitStatuses } from '../core/outcome.ts';
import { chooseNode } from './query-daemon.ts';
import { runOnNode } from './remote-command.ts';

async function main(): Promise<number> {
  const program = createDshClassic().parse();
  const values = program.opts();
  const command = program.args;
  const node = await chooseNode(values.daemon, values.rank);
  if (command.length === 0) return print(`${node}\n`);
  if (values.verbose) say(node);
  return runOnNode(node, command, values.rsh);
}

function print(text: string): number {
  writeSync(1, text);
  return 0;
}

function say(message: string): void {
  writeSync(2, `dsh-classic: ${message}\n`);
}

try {
  process.exitCode = await main();
} catch (error) {
  const { message, status = exitStatuses.notStarted } = error as Error & { status?: number };
  say(message);
  process.exitCode = status;
}
