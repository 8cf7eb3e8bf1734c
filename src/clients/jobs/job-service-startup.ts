/** Finds and starts the job service. The agent loads this file, so it must not import the protocol. */
import { once } from 'node:events';
import { existsSync, statSync } from 'node:fs';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { SERVICE_STARTER_NAME } from '../../core/names.ts';
import { readInstallationTimeMs } from '../../installation/installation.ts';
import { findJobHome } from '../../installation/job-home.ts';
import { readPeerPid } from '../../os/sockets/unix-sockets.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import {
  isInRemoteCommand,
  privatePaths,
  verifyPrivateDirectory,
} from '../../installation/private-directory.ts';

/** The names of the service's files in the job directory. */
export const jobFiles = {
  socket: 'service.sock',
  database: 'jobs.db',
  log: 'service.log',
  logs: 'logs',
} as const;

/**
 * Returns whether one of the service's files exists.
 *
 * @throws If the job directory is not private.
 */
export function hasJobFile(file: keyof typeof jobFiles): boolean {
  if (isInRemoteCommand()) return false;
  const parent = verifyPrivateDirectory(privatePaths.persistent());
  if (parent === undefined) return false;
  const directory = verifyPrivateDirectory(privatePaths.jobs());
  return directory !== undefined && existsSync(`${directory}/${jobFiles[file]}`);
}

/** Returns whether there is a database, even if a container's restart has erased the link to it. */
export function hasJobStore(): boolean {
  if (hasJobFile('database')) return true;
  const home = isInRemoteCommand() ? undefined : findJobHome();
  return home !== undefined && existsSync(`${home}/${jobFiles.database}`);
}

/** Starts the service with a native `client` unless it is running, or throws a one-line error. */
export async function startJobService(client = findNativeProgram('dsh')): Promise<void> {
  if (isInRemoteCommand()) {
    throw new Error('the filesystem is forwarded from another node; submit the job on that node');
  }
  const starter = await startProcess([client], {
    argv0: SERVICE_STARTER_NAME,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const [message, [status]] = await Promise.all([text(starter.stderr!), once(starter, 'exit')]);
  if (status !== 0) throw new Error(message.trim().replace(/^dsh: /, ''));
}

/**
 * Restarts a service that had work left when it stopped, as in a reboot. Only such a service leaves
 * its socket behind. Never rejects.
 *
 * @param file `database` also starts a service without work, so that a new daemon gets the finished jobs.
 * @param client As for `startJobService`.
 */
export async function resumeJobService(
  file: 'socket' | 'database' = 'socket',
  client?: string,
): Promise<void> {
  try {
    if (hasJobFile(file)) await startJobService(client);
  } catch {
    // The next command that needs the service reports the problem.
  }
}

/**
 * Stops a service that has run since before this installation, and may misread its requests. The
 * jobs continue, and the next request starts a new service.
 */
export async function stopOutdatedService(): Promise<void> {
  if (!hasJobFile('socket')) return;
  const path = `${privatePaths.jobs()}/${jobFiles.socket}`;
  const startedMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Infinity;
  if (startedMs < readInstallationTimeMs()) await stopJobService();
}

/** Stops the service if it is running. The jobs continue. */
export async function stopJobService(): Promise<void> {
  if (!hasJobFile('socket')) return;
  const socket = connect(`${privatePaths.jobs()}/${jobFiles.socket}`);
  try {
    await once(socket, 'connect');
    const pid = readPeerPid(socket);
    if (pid === undefined) return;
    process.kill(pid);
    await once(socket.resume(), 'close');
  } catch {
    // The service is gone already.
  } finally {
    socket.destroy();
  }
}
