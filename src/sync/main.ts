/**
 * The entry point of the program that copies a project for `dsh --sync` (`protocol.ts`). It is
 * separate from the agent, which must never block on a file.
 */
import { createInterface } from 'node:readline';
import { printLine } from '../os/streams/print.ts';
import { handleRequest } from './handle-request.ts';
import type { SyncEvent } from './protocol.ts';
import { NodeError } from './shell-session.ts';

const send = (event: SyncEvent): void => printLine(1, JSON.stringify(event));

createInterface({ input: process.stdin })
  .on('line', (line) => void respond(line))
  // The agent has made this process the leader of a group, which includes rsync.
  .on('close', () => process.kill(-process.pid));

async function respond(line: string): Promise<void> {
  try {
    const prepared = await handleRequest(JSON.parse(line), (kind, message) =>
      send({ kind, message }),
    );
    send({ kind: 'done', prepared });
  } catch (error) {
    const { message } = error as Error;
    send({ kind: 'error', message, isNodeSpecific: error instanceof NodeError });
    process.exit(1);
  }
}
