/**
 * The entry point of the program that copies a project for `dsh --sync` (`protocol.ts`). It is
 * separate from the agent, which must never block on a file.
 */
import { setFlagsFromString } from 'node:v8';
import { parseEnvironment } from '../core/wire/command.ts';
import { readLines } from '../os/streams/line-splitter.ts';
import { printLine } from '../os/streams/print.ts';
import { findBug, formatStack } from '../os/system-error.ts';
import { handleRequest, inspectProject } from './handle-request.ts';
import { createPeer } from './node/peer.ts';
import type { Reporter, SyncEvent, SyncLine, SyncMessage } from './protocol.ts';
import { withShell } from './node/shell-pool.ts';
import { NodeError } from './node/shell-session.ts';

// By default, the heap grows to four times the live data, which doubles the peak for a large project.
setFlagsFromString('--heap-growing-percent=50');

const send = (event: SyncEvent): void => printLine(1, JSON.stringify(event));
const sendStack = (error: unknown): void =>
  send({ kind: 'unexpected-error', stack: formatStack(error) });

process.on('uncaughtExceptionMonitor', sendStack);

readLines(process.stdin)
  .on('data', (line: string) => void respond(line))
  // The agent has made this process the leader of a group, which includes rsync.
  .on('end', () => process.kill(-process.pid));

async function respond(line: string): Promise<void> {
  try {
    const request: SyncLine = JSON.parse(line);
    replaceEnvironment(request.environment);
    const value = await perform(request.message, (kind, message) => send({ kind, message }));
    send({ kind: 'done', value });
  } catch (error) {
    if (findBug(error)) sendStack(error);
    const { message } = error as Error;
    send({ kind: 'error', message, isNodeSpecific: error instanceof NodeError });
    process.exit(1);
  }
}

function replaceEnvironment(entries: readonly string[]): void {
  for (const name of Object.keys(process.env)) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, parseEnvironment(entries));
}

async function perform(message: SyncMessage, report: Reporter): Promise<unknown> {
  try {
    if ('inspect' in message) return inspectProject(message.inspect);
    const { copy } = message;
    process.umask(copy.umask);
    const peer = createPeer(copy, report);
    return await withShell(peer, copy.umask, (shell) =>
      handleRequest(copy, { peer, shell }, report),
    );
  } finally {
    // An idle process must not keep the project's disk busy.
    process.chdir('/');
  }
}
