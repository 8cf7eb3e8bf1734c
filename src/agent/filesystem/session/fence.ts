/**
 * Fences a command that is lost or killed, so that none of its later writes reaches the caller's
 * disk. The file server enforces the fence (native/fs/server/commands/commands.h).
 */
import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Fence } from '../../../core/command/fence.ts';
import type { Request } from '../../../core/wire/request.ts';
import type { FileEvent } from './file-server-process.ts';
import { type Changes, parseJournal } from './journal.ts';

const DRAIN_TIMEOUT_MS = 1000;

const pidNamespace = statSync('/proc/self/ns/pid', { throwIfNoEntry: false })?.ino ?? 0;

/**
 * Returns the PID with which the file server can watch the client, or 0. The file server notices a
 * killed client by itself, because a script may write to the command's files before the agent does.
 */
export function getWatchablePid(
  request: Pick<Request, 'clientPid' | 'clientPidNamespace'>,
): number {
  return request.clientPidNamespace === pidNamespace ? request.clientPid : 0;
}

/** Sends the control commands that fence one command. */
export interface Fencer {
  /** Whether `drain` has been called, so that the command must be fenced before it ends. */
  isDraining: boolean;
  /**
   * Waits briefly for the writes that the node has acknowledged so far. A process that has exited has
   * waited for its own, but one that the command has left behind has not.
   */
  drain(): Promise<void>;
  /** Sends `fence` on the first call. Returns the file server's response. */
  send(): Promise<string>;
}

/** Creates the fencer of a command that the file server knows. */
export function createFencer(
  server: { send(command: string): Promise<string>; getRttMs(): number },
  commandId: number,
  hasBackgroundProcesses: () => boolean,
): Fencer {
  let response: Promise<string> | undefined;
  return {
    isDraining: false,
    async drain() {
      this.isDraining = true;
      if (!hasBackgroundProcesses()) return;
      // The node responds to this command at once, and the response follows those writes.
      const drained = server.send('check-unused').then(() => server.send(`drain ${commandId}`));
      const timeout = sleep(DRAIN_TIMEOUT_MS + server.getRttMs(), undefined, { ref: false });
      await Promise.race([drained.catch(() => {}), timeout]);
    },
    send: () =>
      (response ??= server.send(`fence ${commandId}${hasBackgroundProcesses() ? ' keep' : ''}`)),
  };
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
  const isComplete = await new Promise<boolean>((resolve) => {
    // If this process has been stopped, the response may be waiting to be read.
    const timer = setTimeout(() => setImmediate(resolve, false), timeoutMs);
    // A rejection means that the file server has exited, so it cannot change anything either.
    void response
      .catch(() => '')
      .then((error) => resolve(error === ''))
      .finally(() => clearTimeout(timer));
  });
  const openFiles = events.flatMap(({ kind, message }) => (kind === 'open-file' ? [message] : []));
  return {
    isComplete,
    openFiles: [...new Set(openFiles)].toSorted(),
    journal: parseJournal(events),
  };
}
