/**
 * Fences a command that is lost or killed, so that none of its later writes reaches the caller's
 * disk. The file server enforces the fence (native/fs/server/commands/commands.h).
 */
import { statSync } from 'node:fs';
import type { Fence } from '../../../core/command/fence.ts';
import type { Request } from '../../../core/wire/request.ts';
import { succeedsWithin } from '../../timeout.ts';
import type { FileEvent } from './file-server-process.ts';
import { type Changes, parseJournal } from './journal.ts';

const pidNamespace = statSync('/proc/self/ns/pid', { throwIfNoEntry: false })?.ino ?? NaN;

/**
 * Returns the PID with which the file server can watch the client, or 0. The file server notices a
 * killed client by itself, because a script may write to the command's files before the agent does.
 */
export function getWatchablePid(
  request: Pick<Request, 'clientPid' | 'clientPidNamespace'>,
): number {
  return request.clientPidNamespace === pidNamespace ? request.clientPid : 0;
}

/**
 * Waits for the file server's response to `fence`.
 *
 * @param events The open files and the journal, which the file server reports before it responds.
 */
export async function awaitFence(
  response: Promise<string>,
  events: readonly FileEvent[],
  timeoutMs: number,
): Promise<Fence<Changes>> {
  const confirmation = response.then((error) => error === '');
  // A rejection means that the file server has exited, so it cannot change anything either.
  const isComplete = await succeedsWithin(confirmation, timeoutMs).catch(() => true);
  const openFiles = events.flatMap(({ kind, message }) => (kind === 'open-file' ? [message] : []));
  return {
    isComplete,
    openFiles: [...new Set(openFiles)].toSorted(),
    journal: parseJournal(events),
  };
}
