/**
 * Starts and stops this host's daemon in a single-user cluster, which a user runs without root
 * privileges. The cluster's files are in the user's temporary private directory, /tmp/dsh-UID.
 */
import { spawn } from 'node:child_process';
import { closeSync, openSync, realpathSync, rmSync } from 'node:fs';
import { verifyPrivateDirectory, privatePaths } from '../../../system/private-directory.ts';
import { readLink, readText } from '../../../system/read-files.ts';
import { writeClusterFiles } from './files.ts';
import { listRunningJobs, removePersistentFiles } from './jobs.ts';
import {
  findListeners,
  findInstallationRoot,
  type HostProcess,
  listProcesses,
  runProgram,
  sendSignal,
  terminate,
} from './processes.ts';
import type { StartRequest } from './protocol.ts';

/** Writes the configuration, and starts, restarts or reloads dshd. Returns a one-line summary. */
export async function startUserDaemon(request: StartRequest): Promise<string> {
  const directory = verifyPrivateDirectory(privatePaths.temporary(), { create: true })!;
  const filesSummary = writeClusterFiles(directory, request);
  const daemons = findListeners(`${directory}/dshd.sock`);
  const upToDateDaemon = daemons.find((daemon) => isUpToDate(daemon, request));
  if (upToDateDaemon && sendSignal(upToDateDaemon.pid, 'SIGHUP'))
    return `${filesSummary}dshd is running`;
  await terminate(daemons.map(({ pid }) => pid));
  const pid = runProgram(`${request.prefix}/bin/dshd`, [
    '-b',
    '-p',
    ...daemonArguments(directory, request),
  ]);
  const lockHolder = startLockHolder(directory, pid);
  // Slurm kills dshd when the job step that started dshd exits. In a Slurm job, this process is
  // that step, so it must live as long as dshd. It stays alive by waiting for its child
  // `lockHolder`, which exits when dshd does. When the Slurm job finishes, Slurm sends SIGTERM
  // before SIGKILL, which leaves time to clean up.
  if (request.isSlurmStep) process.once('SIGTERM', () => void stopUserCluster([]));
  else lockHolder.unref();
  return `${filesSummary}dshd was started`;
}

/**
 * Stops the cluster's processes and jobs on this host, and removes its files.
 *
 * @param transports The IDs of the cluster's transports. Others may carry the user's commands from
 *   another cluster.
 */
export async function stopUserCluster(transports: readonly string[]): Promise<void> {
  // If the directory is missing, create it, so that no other user can create one at that path
  // during the cleanup.
  const directory = realpathSync(
    verifyPrivateDirectory(privatePaths.temporary(), { create: true })!,
  );
  // First stop the batch schedulers of dsh-slurm (dsh's Slurm emulation), or they would start the
  // next batch jobs.
  await terminate(listProcesses().filter(isBatchScheduler).map(pidOf));
  await terminate([
    ...listRunningJobs().map(({ group }) => -group),
    ...findListeners(`${privatePaths.temporary()}/dshd.sock`).map(pidOf),
    ...listProcesses()
      .filter((each) => isAgent(each) || isRemoteEnd(transports, each) || runsFrom(directory, each))
      .map(pidOf),
  ]);
  for (const { pid } of listProcesses().filter((each) => isLockHolder(directory, each))) {
    sendSignal(pid, 'SIGKILL');
  }
  rmSync(directory, { recursive: true, force: true });
  removePersistentFiles();
}

/** Returns whether a running daemon has the installed version and the requested port. */
function isUpToDate(daemon: HostProcess, { prefix, port }: StartRequest): boolean {
  const { argv } = daemon;
  return (
    findInstallationRoot(daemon) === realpathSync(`${prefix}/lib/dsh`) &&
    argv[argv.indexOf('--udp-port') + 1] === String(port)
  );
}

function daemonArguments(directory: string, { name, port }: StartRequest): readonly string[] {
  return Object.entries({
    '--name': name,
    '--file': `${directory}/cluster`,
    '--key': `${directory}/key`,
    '--state-dir': directory,
    '--socket': `${directory}/dshd.sock`,
    '--pid-file': `${directory}/dshd.pid`,
    '--log': `${directory}/dshd.log`,
    '--udp-port': String(port),
    '--status-port': String(port),
    '--best-port': String(port + 1),
    '--http-port': String(port + 2),
  }).flat();
}

/**
 * Starts the lock holder, a process that holds a lock on `directory` until the daemon exits.
 * systemd-tmpfiles removes files in /tmp that nobody has read for ten days, but skips a locked
 * directory.
 */
function startLockHolder(directory: string, daemonPid: string): ReturnType<typeof spawn> {
  const descriptor = openSync(directory, 'r');
  try {
    runProgram('flock', ['--shared', '0'], { stdio: [descriptor, 'ignore', 'pipe'] });
    // When a job finishes, Slurm sends SIGTERM to all its processes. The lock holder ignores the
    // signal, because the setup program stays alive only while this child does. If the lock holder
    // exited first, the setup program could exit before handling its own SIGTERM.
    const script = 'trap "" TERM; exec tail --pid="$0" -f /dev/null';
    return spawn('sh', ['-c', script, daemonPid], {
      detached: true,
      stdio: [descriptor, 'ignore', 'ignore'],
    });
  } finally {
    closeSync(descriptor);
  }
}

function pidOf({ pid }: HostProcess): number {
  return pid;
}

/**
 * Returns whether a process is a batch scheduler of dsh-slurm, or the shell that restarts that
 * scheduler. Both run in dsh-slurm's spool directory, and hold its `lock` file open.
 */
function isBatchScheduler({ pid, openFiles }: HostProcess): boolean {
  return (
    openFiles.includes(`${readLink(`/proc/${pid}/cwd`)}/lock`) &&
    /(?:^|\0)DSH_SLURM_SPOOL=/.test(readText(`/proc/${pid}/environ`) ?? '')
  );
}

function isAgent(candidate: HostProcess): boolean {
  const root = findInstallationRoot(candidate);
  return root !== undefined && candidate.argv[2] === `${root}/dist/agent.cjs`;
}

/**
 * Returns whether a process is the remote end of one of the transports. If its agent has crashed,
 * its commands would otherwise run until their leases expire.
 */
function isRemoteEnd(transports: readonly string[], { argv }: HostProcess): boolean {
  const [program = '', mode, id = ''] = argv;
  return program.endsWith('/dsh-transport') && mode === 'start' && transports.includes(id);
}

/**
 * Returns whether a process runs a program that is installed in `directory`. Node.js programs that
 * were read from stdin are excluded, because one of them may be the setup program running as a
 * Slurm job step. That step exits by itself when the lock holder exits.
 */
function runsFrom(directory: string, candidate: HostProcess): boolean {
  if (candidate.argv[2] === '--input-type=module') return false;
  const paths = [readLink(`/proc/${candidate.pid}/exe`), findInstallationRoot(candidate)];
  return paths.some((path) => path?.startsWith(`${directory}/`));
}

function isLockHolder(directory: string, { pid, argv }: HostProcess): boolean {
  return argv[0] === 'tail' && readLink(`/proc/${pid}/fd/0`) === directory;
}
