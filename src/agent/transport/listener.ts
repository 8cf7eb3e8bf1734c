/**
 * Listens on the agent's Unix socket.
 *
 * The socket is bound under a temporary name and then renamed into place. So it accepts connections
 * as soon as clients can find it, and it replaces a stale socket atomically.
 *
 * If two agents start at once, the later rename wins. The other agent notices that the path is no
 * longer its socket, stops accepting, and exits when its last client has disconnected. So no lock
 * or PID file is needed, and a killed agent leaves nothing that blocks the next one.
 */
import { once } from 'node:events';
import { chmodSync, lstatSync, renameSync, unlinkSync, utimesSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import { privatePaths } from '../../installation/private-directory.ts';
import { acquireLock } from '../../os/blocking-calls.ts';
import { checkSocketPath } from '../../os/sockets/socket-path.ts';
import { randomName } from '../../os/random-name.ts';

interface Listener {
  /** Stops accepting connections, and removes the socket unless another agent has replaced it. */
  close(): void;
}

interface ListenerOptions {
  /** The mtime to give the socket, in milliseconds since 1970. With NaN, it is the current time. */
  readonly modifiedMs: number;
  onConnection(socket: Socket): void;
  /** Returns the time until the next call, or undefined if the listener should close. */
  onPoll(): number | undefined;
  /** Handles the closing of the listener. It is called once, when clients can no longer connect. */
  onClose(): void;
}

/** The time until the first call of `onPoll`. */
export const POLL_INTERVAL_MS = 3000;

/**
 * Listens on a Unix socket at `path`, replacing any existing socket. The listener
 * closes when it is idle or has been replaced.
 *
 * @throws A one-line error if the socket cannot be created.
 */
export async function listenAt(path: string, options: ListenerOptions): Promise<Listener> {
  const temporaryPath = chooseTemporaryPath(path);
  const server = createServer(options.onConnection);
  server.on('error', () => {});
  server.listen(temporaryPath);
  await once(server, 'listening').catch((error) => {
    throw listenError(path, error);
  });

  chmodSync(temporaryPath, 0o600);
  if (options.modifiedMs > 0) utimesSync(temporaryPath, new Date(), new Date(options.modifiedMs));
  const identity = readSocketIdentity(temporaryPath);
  renameIntoPlace(path, temporaryPath);

  const directoryLock = protectFromCleaners(dirname(path));
  let isClosing = false;
  let timer = setTimeout(poll, POLL_INTERVAL_MS);

  function poll(): void {
    if (readSocketIdentity(path) !== identity) {
      close();
      return;
    }
    const delayMs = options.onPoll();
    if (delayMs === undefined) close();
    else timer = setTimeout(poll, delayMs);
  }

  function close(): void {
    if (isClosing) return;
    isClosing = true;
    clearTimeout(timer);
    if (readSocketIdentity(path) === identity) unlinkSync(path);
    // This resets the connections in the accept queue. A client that gets no HELLO connects again.
    server.close();
    directoryLock?.[Symbol.dispose]();
    options.onClose();
  }

  return { close };
}

/**
 * Locks the socket's directory, if that is dsh's own. systemd-tmpfiles skips a locked directory, but
 * does not see that a renamed socket is in use.
 */
function protectFromCleaners(directory: string): Disposable | undefined {
  if (directory !== privatePaths.temporary()) return undefined;
  return orUndefined(() => acquireLock(directory, 'shared'));
}

function chooseTemporaryPath(path: string): string {
  const temporaryPath = join(dirname(path), `.${randomName(3)}`);
  // An overlong path would be truncated, and the socket bound under the shorter name.
  const checked = checkSocketPath(temporaryPath);
  if (!checked.ok) throw new Error(checked.reason);
  return temporaryPath;
}

/**
 * Renames `temporaryPath` to `path`. Throws if `path` exists and is not a socket, so that a wrong
 * path in DSH_AGENT never deletes a user's file.
 */
function renameIntoPlace(path: string, temporaryPath: string): void {
  try {
    const found = lstatSync(path, { throwIfNoEntry: false });
    if (found && !found.isSocket()) throw new Error('it is not a socket');
    renameSync(temporaryPath, path);
  } catch (error) {
    unlinkSync(temporaryPath);
    throw listenError(path, error as Error);
  }
}

function listenError(path: string, cause: Error): Error {
  const { message } = cause;
  return new Error(`cannot listen at ${path}: ${message}; set DSH_AGENT to another path`, {
    cause,
  });
}

/**
 * Returns a string that distinguishes the socket at `path` from all others that are bound, or an
 * empty string if there is none.
 */
function readSocketIdentity(path: string): string {
  const stats = lstatSync(path, { bigint: true, throwIfNoEntry: false });
  // A bound socket keeps its inode number in use, even after its file has been removed.
  return stats ? `${stats.dev} ${stats.ino}` : '';
}
