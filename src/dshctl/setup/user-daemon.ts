/** Starts this host's daemon in a single-user cluster, which needs no root privileges. */
import type { ChildProcess } from 'node:child_process';
import { mkdirSync, realpathSync, statSync } from 'node:fs';
import { machine } from 'node:os';
import { resumeJobService } from '../../clients/jobs/job-service-startup.ts';
import { openFile } from '../../os/open-file.ts';
import { DAEMON_SOCKET_NAME } from '../../core/names.ts';
import { runProgram, startProcess } from '../../os/processes/child-process.ts';
import { startInBackground } from '../../os/processes/daemonize.ts';
import { type ClusterDirectories, readStartRecord } from '../../installation/membership.ts';
import { verifyPrivateDirectory, privatePaths } from '../../installation/private-directory.ts';
import { signalProcess } from '../../os/processes/process-tree.ts';
import {
  findInstallationRoot,
  findDaemons,
  type HostProcess,
  stopHostProcesses,
} from './processes.ts';
import { ALREADY_RUNNING, type StartRequest } from './protocol.ts';
import { listAllocationTransports, stopUserCluster } from './stop-user-cluster.ts';
import { updateFile } from '../../os/write-files.ts';

interface DaemonSettings
  extends ClusterDirectories,
    Pick<StartRequest, 'name' | 'prefix' | 'isSlurmStep'> {
  readonly clusterId: string;
  readonly port: number;
}

/** Starts, restarts or reloads dshd. Returns a one-line summary. */
export async function startUserDaemon(settings: DaemonSettings): Promise<string> {
  const { runtime } = settings;
  verifyPrivateDirectory(privatePaths.temporary(), { create: true });
  mkdirSync(runtime, { recursive: true, mode: 0o700 });
  // After a reboot, several callers may try to repair this node at once.
  using lock = openFile(`${runtime}/start.lock`, 'w');
  runFlock(lock.fd, '--exclusive');
  const daemons = findDaemons(`${runtime}/${DAEMON_SOCKET_NAME}`);
  const current = daemons.find((daemon) => isUpToDate(daemon, settings));
  if (current) {
    const isReloading = signalProcess(current, 'SIGHUP');
    if (isReloading) return ALREADY_RUNNING;
  }
  await stopHostProcesses(daemons);
  await launchDaemon(settings);
  // After a reboot, no command of the user's may reach this node to resume its pending jobs.
  await resumeJobService('socket', `${settings.prefix}/lib/dsh/dist/${machine()}/dsh`);
  return 'dshd was started';
}

/**
 * Locks a descriptor with flock(1). The setup program cannot use the addon, because the host's may
 * be from another build (`main.ts`).
 */
function runFlock(descriptor: number, mode: '--exclusive' | '--shared'): void {
  runProgram('flock', [mode, '0'], { stdio: [descriptor, 'ignore', 'pipe'] });
}

/** Returns whether a running daemon has the installed version, the requested port and the current policy. */
function isUpToDate(
  daemon: HostProcess,
  { prefix, port, config, runtime }: DaemonSettings,
): boolean {
  const record = readStartRecord(runtime);
  return (
    findInstallationRoot(daemon) === realpathSync(`${prefix}/lib/dsh`) &&
    record?.port === port &&
    record.policyModifiedMs === findPolicy(config)?.modifiedMs
  );
}

function findPolicy(config: string): { path: string; modifiedMs: number } | undefined {
  const path = `${config}/policy.mjs`;
  const status = statSync(path, { throwIfNoEntry: false });
  return status && { path, modifiedMs: status.mtimeMs };
}

async function launchDaemon(settings: DaemonSettings): Promise<void> {
  const { clusterId, name, port, runtime } = settings;
  const policy = findPolicy(settings.config);
  const pid = await startInBackground(
    `${settings.prefix}/bin/dshd`,
    daemonArguments(settings).concat(policy ? ['--policy', policy.path] : []),
    'dshctl up --port',
  );
  const record = { clusterId, port, policyModifiedMs: policy?.modifiedMs };
  updateFile(`${runtime}/started.json`, JSON.stringify(record), 0o600);
  const lockHolder = await startLockHolder(privatePaths.temporary(), String(pid));
  // Slurm kills dshd when the job step that started dshd exits. In a Slurm job, this process is
  // that step, so it must live as long as dshd. It stays alive by waiting for its child
  // `lockHolder`, which exits when dshd does. When the Slurm job finishes, Slurm sends SIGTERM
  // before SIGKILL, which leaves time to clean up.
  if (settings.isSlurmStep) {
    process.once(
      'SIGTERM',
      () => void stopUserCluster({ clusterId, name, transports: listAllocationTransports() }),
    );
  } else {
    lockHolder.unref();
  }
}

function daemonArguments({ name, port, config, runtime }: DaemonSettings): readonly string[] {
  return Object.entries({
    '--name': name,
    '--file': `${config}/cluster`,
    '--key': `${config}/key`,
    '--state-dir': runtime,
    '--socket': `${runtime}/${DAEMON_SOCKET_NAME}`,
    '--pid-file': `${runtime}/dshd.pid`,
    '--log': `${runtime}/dshd.log`,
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
async function startLockHolder(directory: string, daemonPid: string): Promise<ChildProcess> {
  using lock = openFile(directory);
  runFlock(lock.fd, '--shared');
  // When a job finishes, Slurm sends SIGTERM to all its processes. The lock holder ignores the
  // signal, because the setup program stays alive only while this child does. If the lock holder
  // exited first, the setup program could exit before handling its own SIGTERM.
  // Some versions of tail wake whenever anyone writes to /dev/null, so it follows a file of its own.
  const script = 'trap "" TERM; : >>"$1"; exec tail --pid="$0" -f "$1"';
  return await startProcess(['sh', '-c', script, daemonPid, `${directory}/start.lock`], {
    detached: true,
    cwd: '/',
    stdio: [lock.fd, 'ignore', 'ignore'],
  });
}
