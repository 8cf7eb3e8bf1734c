/**
 * Implements `dshctl __repair`, which `src/clients/daemon/repairs.ts` runs for nodes whose
 * daemon is down or outdated. Unlike `dshctl up`, it never adds a host to the cluster or changes
 * its cluster file.
 */
import type { RepairAttempt } from '../../core/cluster/repair-schedule.ts';
import { DAEMON_SOCKET_NAME } from '../../core/names.ts';
import { explainSshError, rejectionPattern } from '../../core/text/ssh-errors.ts';
import { resumeJobService } from '../../clients/jobs/job-service-startup.ts';
import { findMembership, type Membership } from '../../installation/membership.ts';
import { openTunnels } from '../../clients/daemon/open-tunnels.ts';
import type { Host } from '../../ssh/remote-command.ts';
import type { RemoteShell } from '../../ssh/shell-options.ts';
import { installOnHost } from './install.ts';
import { planInstall, probeHost } from './preflight.ts';
import { startDaemonOnHost } from './run-setup.ts';
import type { SetupResponse } from '../setup/protocol.ts';
import { readAttempt, updateAttempt } from '../../installation/repair-attempts.ts';

/**
 * The time limit for repairing a remote node. Nobody waits for it, and an installation over a slow
 * link takes minutes.
 */
const REMOTE_TIMEOUT_MS = 600_000;
const LOCAL_TIMEOUT_MS = 60_000;
/**
 * The ssh option that gives a booting host two minutes to authenticate, as sshd's LoginGraceTime
 * does.
 */
const SLOW_LOGIN_OPTION = '-oServerAliveCountMax=24';
const UNHEARD_PROBLEM = 'its dshd is running, but its reports do not arrive; run dshctl up';

/**
 * Repairs nodes, and records the outcomes.
 *
 * @param argv The remote shell.
 * @param destinations The ssh destination of each node, by name.
 */
export async function repair(argv: string[], destinations: Record<string, string>): Promise<void> {
  const membership = findMembership(process.env);
  if (!membership) return;
  const hosts = Object.entries(destinations).map(([name, destination]) => ({
    name,
    destination,
    isLocal: name === membership.name,
  }));
  await Promise.all(hosts.map((host) => repairAndRecord(host, argv, membership)));
}

async function repairAndRecord(host: Host, argv: string[], membership: Membership): Promise<void> {
  const { destination } = host;
  try {
    const { isAlreadyRunning } = await repairHost(host, chooseShell(host, argv), membership);
    if (host.isLocal) {
      await resumeJobService('database');
    } else {
      const tunnelOptions = { shell: argv, environment: process.env, retriesFailedNodes: true };
      await openTunnels(`${membership.runtime}/${DAEMON_SOCKET_NAME}`, tunnelOptions);
      if (isAlreadyRunning) throw new Error(UNHEARD_PROBLEM);
    }
    updateAttempt(destination, { failure: undefined, problem: undefined, rejections: 0 });
  } catch (error) {
    updateAttempt(destination, classifyFailure(destination, error as Error));
  }
  updateAttempt(destination, { pid: undefined });
}

function chooseShell({ isLocal }: Host, argv: readonly string[]): RemoteShell {
  return {
    argv,
    sshOptions: [SLOW_LOGIN_OPTION],
    timeoutMs: isLocal ? LOCAL_TIMEOUT_MS : REMOTE_TIMEOUT_MS,
  };
}

async function repairHost(
  host: Host,
  shell: RemoteShell,
  { clusterId, scope }: Membership,
): Promise<SetupResponse> {
  const isSystem = scope === 'system';
  const probed = await probeHost(host, shell, { id: clusterId, isSystem });
  if (!probed.membership) throw new Error('it has left the cluster; run dshctl up to add it again');

  const install = planInstall(probed, 'version');
  // Other users depend on a system-wide installation, so only an explicit command changes it.
  if (isSystem && !install.isInstalled) throw new Error('its dsh is outdated; run dshctl up');
  await installOnHost(host, shell, install);

  const { name, isLocal } = host;
  const { prefix } = install;
  return startDaemonOnHost(host, shell, { op: 'restart', clusterId, name, prefix, isLocal });
}

/** Returns what to record about an error. Only that of a failed login has ssh's stderr as its cause. */
function classifyFailure(destination: string, error: Error): Partial<RepairAttempt> {
  const { message: problem, cause } = error;
  if (typeof cause !== 'string') return { failure: 'unrepairable', problem, rejections: 0 };
  const rejections = 1 + (readAttempt(destination)?.rejections ?? 0);
  if (rejectionPattern.test(cause)) return { failure: 'rejected', problem, rejections };
  const isOffline = explainSshError([], destination, cause)?.check === 'connection';
  return { failure: 'unavailable', problem: isOffline ? undefined : problem };
}
