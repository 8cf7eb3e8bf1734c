/**
 * Starts the daemon of a standalone host: one that has got jobs from `dsh --detach=HOST`, but is no
 * node of the caller's cluster. It only queues those jobs, and talks to no other daemon.
 */
import { mkdirSync } from 'node:fs';
import { DAEMON_SOCKET_NAME, STANDALONE_CLUSTER_ID } from '../../core/names.ts';
import { installationRoot } from '../../installation/installation.ts';
import { getClusterDirectories } from '../../installation/membership.ts';
import { privatePaths, verifyPrivateDirectory } from '../../installation/private-directory.ts';
import { runProcess } from '../../os/processes/child-process.ts';
import { connectDaemon } from './control-client.ts';

/** Returns the directory of the daemon's files. */
export function locateStandaloneDirectory(): string {
  return getClusterDirectories('temporary', STANDALONE_CLUSTER_ID).runtime;
}

/** Returns the value of DSH_SOCKET that selects the daemon. */
export function locateStandaloneSocket(): string {
  return `${locateStandaloneDirectory()}/${DAEMON_SOCKET_NAME}`;
}

/** Starts the daemon unless it is running, or throws a one-line error. */
export async function startStandaloneDaemon(environment: NodeJS.ProcessEnv): Promise<void> {
  const directory = locateStandaloneDirectory();
  verifyPrivateDirectory(privatePaths.temporary(), { create: true });
  if (await isRunning()) return;
  mkdirSync(directory, { recursive: true, mode: 0o700 });

  const lock = ['flock', '--close', `${directory}/start.lock`];
  const dshd = [`${installationRoot()}/bin/dshd`, '--standalone', '--background'];
  const paths = ['--socket', locateStandaloneSocket(), '--state-dir', directory];
  const argv = [...lock, ...dshd, ...paths, '--log', `${directory}/dshd.log`];
  // A job's environment may have secrets, which must not outlast it.
  const env = { PATH: environment['PATH'], HOME: environment['HOME'] };
  const { status, stderr } = await runProcess(argv, { env, cwd: '/' });
  // Another process may have been faster.
  if (status !== 0 && !(await isRunning())) throw new Error(stderr.trim());
}

async function isRunning(): Promise<boolean> {
  const link = await connectDaemon([locateStandaloneSocket()]);
  link?.close();
  return link !== undefined;
}
