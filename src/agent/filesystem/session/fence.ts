/**
 * Fences a command that is lost or killed, so that none of its later writes reaches the caller's
 * disk, and describes the result to the user. The file server enforces the fence
 * (native/fs/server/commands/fence.h).
 */
import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FinalFrame, Frame } from '../../../core/wire/frame.ts';
import type { Request } from '../../../core/wire/request.ts';
import type { FileEvent } from './file-server-process.ts';
import { type Journal, parseJournal } from './journal.ts';

/** The result of fencing a command. */
export interface Fence {
  /**
   * False if a local disk did not respond in time. One change per filesystem may then still take
   * effect, and files may stay open and locked, so the command must not be run again.
   */
  readonly isComplete: boolean;
  /** The absolute paths of up to 100 files that the command had open for writing. */
  readonly openFiles: readonly string[];
  /** What the command has changed. A failure unless it had a journal. */
  readonly journal: Journal;
}

const DRAIN_TIMEOUT_MS = 1000;
const LOST_TIMEOUT_MS = 10_000;
const KILLED_TIMEOUT_MS = 1000;
/** How long to wait for a fence after ^C during an outage, which must return the prompt within 2 s. */
export const CANCELED_TIMEOUT_MS = 400;
/** The longest delay that a timer accepts, about 25 days. */
export const UNLIMITED_TIMEOUT_MS = 2 ** 31 - 1;
/** These limits keep the message within a frame, and readable. */
const NAMED_FILES_MAX = 5;
const NAMED_BYTES_MAX = 1500;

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
  timeoutMs = LOST_TIMEOUT_MS,
): Promise<Fence> {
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

/** Fences the command if a signal or its time limit has killed it. Resolves to the final frame to report. */
export async function fenceIfKilled(
  frame: FinalFrame,
  files: { fence?(timeoutMs?: number): Promise<Fence> },
  reply: (frame: Frame) => void,
): Promise<FinalFrame> {
  if (frame.type !== 'signaled' && frame.type !== 'timed-out') return frame;
  const fence = await files.fence?.(KILLED_TIMEOUT_MS);
  if (fence?.isComplete === false)
    reply({ type: 'error', message: `the command was killed${describeFence(fence)}` });
  return frame;
}

/** Returns the clauses to append to a message about a lost command. Each starts with a semicolon. */
export function describeFence(fence: Fence | undefined): string {
  if (!fence) return '';
  const warning = fence.isComplete
    ? ''
    : '; a local disk is not responding, so its last change may still take effect';
  return `${describeOpenFiles(fence.openFiles)}${warning}`;
}

function describeOpenFiles(paths: readonly string[]): string {
  if (paths.length === 0) return '';
  const named = paths.slice(0, NAMED_FILES_MAX);
  while (Buffer.byteLength(named.join(', ')) > NAMED_BYTES_MAX) named.pop();
  if (named.length < paths.length) named.push('...');
  return `; these files were open for writing and may be incomplete: ${named.join(', ')}`;
}
