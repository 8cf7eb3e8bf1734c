/**
 * Heals a cluster that `dshctl up` has created, by running `dshctl __repair` for the nodes that need
 * it. Daemons have no ssh credentials, so the user's own commands do this.
 */
import { once } from 'node:events';
import { DAEMON_SOCKET_NAME } from '../../core/names.ts';
import { isRepairDue, type RepairAttempt } from '../../core/cluster/repair-schedule.ts';
import { orUndefined } from '../../core/result.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import { encodeVersion } from '../../core/wire/packet.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { connectDaemon, type DaemonLink, daemonSocketPaths } from './control-client.ts';
import { locateStandaloneSocket, startStandaloneDaemon } from './standalone.ts';
import { installationRoot } from '../../installation/installation.ts';
import {
  findMembership,
  mayRestartDaemon,
  type Membership,
} from '../../installation/membership.ts';
import { isInRemoteCommand } from '../../installation/private-directory.ts';
import { isWritable } from '../../os/read-files.ts';
import { CONNECTIONS_MAX } from '../../ssh/remote-shell.ts';
import { shutdown } from '../../os/processes/signals.ts';
import {
  beginAttempt,
  updateAttempt,
  clearAttempt,
  readAttempt,
  isAttemptRunning,
} from '../../installation/repair-attempts.ts';

/** The user's latest command, on whose behalf nodes are repaired. */
export interface RepairContext {
  /** The remote shell program and its options. */
  readonly shell: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** When the command started, in milliseconds since 1970. */
  readonly startedMs: number;
}

/**
 * Connects to the daemon as `connectDaemon` does, but first starts the local one if it is not
 * running.
 */
export async function connectOrStartDaemon(
  environment: NodeJS.ProcessEnv,
  paths: readonly string[] = daemonSocketPaths(environment),
): Promise<DaemonLink | undefined> {
  const link = await connectDaemon(paths, environment);
  if (link?.path === paths[0]) return link;
  // A daemon that started during a shutdown would miss SIGTERM, and delay it.
  if (shutdown.isRequested) return link;

  if (paths[0] === locateStandaloneSocket()) {
    await startStandaloneDaemon(environment).catch(() => {});
    return connectDaemon(paths, environment);
  }

  const membership = findRepairableCluster(environment);
  if (!membership) return link;
  const isRunning = link?.path === `${membership.runtime}/${DAEMON_SOCKET_NAME}`;
  if (isRunning || !mayRestartDaemon(membership)) return link;

  const context = { shell: [], environment, startedMs: Date.now() };
  const { name } = membership;
  const last = readAttempt(name);
  // An attempt that is in progress is no reason to skip this one, which then waits for it.
  if (last?.problem !== undefined && !isDue(last, context)) return link;

  link?.close();
  await runRepair([{ name, destination: name }], context, 'foreground').catch(() => {});
  return connectDaemon(paths, environment);
}

/** Returns the cluster that this process may repair. A sandbox would confine the daemon, too. */
export function findRepairableCluster(environment: NodeJS.ProcessEnv): Membership | undefined {
  if (isInRemoteCommand()) return undefined;
  // An unreadable record is reported by the commands that cannot do without a daemon.
  const membership = orUndefined(() => findMembership(environment));
  if (!membership?.isDefault || membership.isInSlurmJob) return undefined;
  return isWritable(membership.config) ? membership : undefined;
}

/**
 * Starts to repair the nodes that are down or outdated, unless that was tried recently. Attempts in
 * progress count toward the limit on connections, and the nodes that have waited longest go first.
 */
export function repairNodes(nodes: readonly NodeStatus[], context: RepairContext): void {
  for (const node of nodes) {
    if (!needsRepair(node)) clearAttempt(node.destination);
  }

  const broken = nodes
    .filter(needsRepair)
    .map((node) => ({ ...node, last: readAttempt(node.destination) }));
  const runningCount = broken.filter(({ last }) => isAttemptRunning(last)).length;
  const due = broken
    .filter(({ last }) => isDue(last, context))
    .toSorted((one, other) => (one.last?.startedMs ?? 0) - (other.last?.startedMs ?? 0))
    .slice(0, Math.max(0, CONNECTIONS_MAX - runningCount));
  if (due.length > 0) runRepair(due, context, 'background').catch(() => {});
}

/** Returns whether a node's daemon is down, or older than this program. */
export function needsRepair({ state, version = DSH_VERSION }: NodeStatus): boolean {
  return (
    state === 'down' || state === 'unknown' || encodeVersion(version) < encodeVersion(DSH_VERSION)
  );
}

function isDue(last: RepairAttempt | undefined, context: RepairContext): boolean {
  const command = { startedMs: context.startedMs, credentials: formatCredentials(context) };
  return !isAttemptRunning(last) && isRepairDue(last, command, Date.now());
}

function formatCredentials({ shell, environment }: RepairContext): string {
  return [environment['SSH_AUTH_SOCK'], environment['KRB5CCNAME'], ...shell].join();
}

/**
 * Runs `dshctl __repair` for the nodes. Rejects without a login if the attempts cannot be recorded,
 * because there would be no backoff.
 */
async function runRepair(
  nodes: readonly Pick<NodeStatus, 'name' | 'destination'>[],
  context: RepairContext,
  mode: 'foreground' | 'background',
): Promise<void> {
  const common = { startedMs: Date.now(), credentials: formatCredentials(context) };
  for (const { destination } of nodes) beginAttempt(destination, common);

  const destinations = Object.fromEntries(nodes.map((node) => [node.name, node.destination]));
  const args = ['__repair', JSON.stringify(context.shell), JSON.stringify(destinations)];
  const child = await startProcess([`${installationRoot()}/bin/dshctl`, ...args], {
    // Without a terminal and an askpass program, not even the ssh to a jump host can prompt.
    detached: true,
    env: { ...context.environment, SSH_ASKPASS_REQUIRE: 'never' },
    cwd: '/',
    stdio: 'ignore',
  });

  for (const { destination } of nodes) updateAttempt(destination, { pid: child.pid });
  if (mode === 'background') child.unref();
  await once(child, 'exit');
}
