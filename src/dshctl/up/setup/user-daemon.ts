/** Starts and stops this host's part of a single-user cluster, which lives in the user's temporary directory. */
import { spawn } from 'node:child_process';
import { closeSync, openSync, realpathSync, rmSync } from 'node:fs';
import { openOwnDirectory, ownPaths } from '../../../system/private-directory.ts';
import { readLink, readText } from '../../../system/read-files.ts';
import { writeClusterFiles } from './files.ts';
import { listRunningJobs, removeFileCache } from './jobs.ts';
import {
  findListeners,
  findVersionRoot,
  type HostProcess,
  listProcesses,
  run,
  sendSignal,
  terminate,
} from './processes.ts';
import type { StartRequest } from './protocol.ts';

/** Writes the configuration, and starts, restarts or reloads dshd. Returns a summary of one line. */
export async function startUserDaemon(request: StartRequest): Promise<string> {
  const directory = openOwnDirectory(ownPaths.temporary(), { create: true })!;
  const written = writeClusterFiles(directory, request);
  const daemons = findListeners(`${directory}/dshd.sock`);
  const current = daemons.find((daemon) => isCurrent(daemon, request));
  if (current && sendSignal(current.pid, 'SIGHUP')) return `${written}dshd runs`;
  await terminate(daemons.map(({ pid }) => pid));
  const pid = run(`${request.prefix}/bin/dshd`, ['-b', '-p', ...daemonOptions(directory, request)]);
  const lockHolder = lockUntilExit(directory, pid);
  // Slurm kills dshd with the step that started it, so this process lasts as long as dshd. When the job
  // ends, Slurm sends SIGTERM first.
  if (request.isSlurmStep) process.once('SIGTERM', () => void stopUserCluster());
  else lockHolder.unref();
  return `${written}dshd was started`;
}

/** Stops the cluster's processes and jobs on this host, and removes its files. */
export async function stopUserCluster(): Promise<void> {
  // Creating the directory keeps other users from taking its name in the meantime.
  const directory = realpathSync(openOwnDirectory(ownPaths.temporary(), { create: true })!);
  // Schedulers go first, or they would start the next batch jobs.
  await terminate(listProcesses().filter(isScheduler).map(pidOf));
  await terminate([
    ...listRunningJobs().map(({ group }) => -group),
    ...findListeners(`${ownPaths.temporary()}/dshd.sock`).map(pidOf),
    ...listProcesses()
      .filter((each) => isAgent(each) || runsFrom(directory, each))
      .map(pidOf),
  ]);
  for (const { pid } of listProcesses().filter((each) => isLockHolder(directory, each))) {
    sendSignal(pid, 'SIGKILL');
  }
  rmSync(directory, { recursive: true, force: true });
  removeFileCache();
}

function isCurrent(daemon: HostProcess, { prefix, port }: StartRequest): boolean {
  const { argv } = daemon;
  return (
    findVersionRoot(daemon) === realpathSync(`${prefix}/lib/dsh`) &&
    argv[argv.indexOf('--udp-port') + 1] === String(port)
  );
}

function daemonOptions(directory: string, { name, port }: StartRequest): readonly string[] {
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
 * Starts a process that holds a lock on `directory` until `pid` exits. systemd-tmpfiles removes files in
 * /tmp that nobody has read for ten days, but skips a locked directory.
 */
function lockUntilExit(directory: string, pid: string): ReturnType<typeof spawn> {
  const descriptor = openSync(directory, 'r');
  try {
    run('flock', ['--shared', '0'], { stdio: [descriptor, 'ignore', 'pipe'] });
    // Slurm signals all processes, and the step must not see this one exit before its own SIGTERM.
    const script = 'trap "" TERM; exec tail --pid="$0" -f /dev/null';
    return spawn('sh', ['-c', script, pid], {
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

/** A batch scheduler and the shell that restarts it hold the lock of their spool (src/slurm/scheduler-requests.ts). */
function isScheduler({ pid, openFiles }: HostProcess): boolean {
  return (
    openFiles.includes(`${readLink(`/proc/${pid}/cwd`)}/lock`) &&
    /(?:^|\0)DSH_SLURM_SPOOL=/.test(readText(`/proc/${pid}/environ`) ?? '')
  );
}

function isAgent(candidate: HostProcess): boolean {
  const root = findVersionRoot(candidate);
  return root !== undefined && candidate.argv[2] === `${root}/dist/agent.cjs`;
}

/** Skips programs read from standard input: one may be the Slurm step, which exits with the lock holder. */
function runsFrom(directory: string, candidate: HostProcess): boolean {
  if (candidate.argv[2] === '--input-type=module') return false;
  const paths = [readLink(`/proc/${candidate.pid}/exe`), findVersionRoot(candidate)];
  return paths.some((path) => path?.startsWith(`${directory}/`));
}

function isLockHolder(directory: string, { pid, argv }: HostProcess): boolean {
  return argv[0] === 'tail' && readLink(`/proc/${pid}/fd/0`) === directory;
}
