/**
 * Heals a cluster that `dshctl up` has created, by running `dshctl __repair` for the nodes that need
 * it. Daemons have no ssh credentials, so the user's own commands do this. The agent may exit between
 * commands, so each node's latest attempt is kept in a file.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { DAEMON_SOCKET_NAME } from '../core/names.ts';
import {
  isRepairDue,
  type RepairAttempt,
  repairAttemptSchema,
} from '../core/cluster/repair-schedule.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import { encodeVersion } from '../core/wire/packet.ts';
import { connectDaemon, type DaemonLink, daemonSocketPaths } from './control-client.ts';
import { installationRoot } from './installation.ts';
import { findMembership, mayRestartDaemon, type Membership } from './membership.ts';
import {
  findPrivateDirectory,
  isInRemoteCommand,
  privatePaths,
  verifyPrivateDirectory,
} from './private-directory.ts';
import { isWritable, listNames, readJson, readText } from './read-files.ts';

/** The user's latest command, on whose behalf nodes are repaired. */
export interface RepairContext {
  /** The remote shell program and its options. */
  readonly shell: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** In milliseconds since 1970. */
  readonly startedMs: number;
}

/** Like `connectDaemon`, but first starts the local daemon if a reboot or a crash has ended it. */
export async function connectOrStartDaemon(
  environment: NodeJS.ProcessEnv,
  paths: readonly string[] = daemonSocketPaths(environment),
): Promise<DaemonLink | undefined> {
  const link = await connectDaemon(paths, environment);
  const membership = link?.path === paths[0] ? undefined : findRepairableCluster(environment);
  if (
    !membership ||
    link?.path === `${membership.runtime}/${DAEMON_SOCKET_NAME}` ||
    !mayRestartDaemon(membership)
  )
    return link;
  const context = { shell: [], environment, startedMs: Date.now() };
  const last = readAttempt(membership.name);
  // An attempt that is in progress is no reason to skip this one, which then waits for it.
  if (last?.problem !== undefined && !isDue(last, context)) return link;
  link?.close();
  await runRepair([membership.name], context, 'foreground').catch(() => {});
  return connectDaemon(paths, environment);
}

/** Returns the cluster that this process may repair. A sandbox would confine the daemon, too. */
export function findRepairableCluster(environment: NodeJS.ProcessEnv): Membership | undefined {
  const membership = isInRemoteCommand() ? undefined : findMembership(environment);
  if (!membership?.isDefault || membership.isInSlurmJob) return undefined;
  return isWritable(membership.config) ? membership : undefined;
}

/** Starts to repair the nodes that are down or outdated, unless that was tried recently. */
export function repairNodes(nodes: readonly NodeStatus[], context: RepairContext): void {
  const names = nodes.filter(needsRepair).map(({ name }) => name);
  for (const name of listAttemptedNodes())
    if (!names.includes(name)) rmSync(getAttemptPath(name), { force: true });
  const due = names.filter((name) => isDue(readAttempt(name), context));
  if (due.length > 0) runRepair(due, context, 'background').catch(() => {});
}

/** Returns whether a node's daemon is down, or older than this program. */
export function needsRepair({ state, version = DSH_VERSION }: NodeStatus): boolean {
  return (
    state === 'down' || state === 'unknown' || encodeVersion(version) < encodeVersion(DSH_VERSION)
  );
}

function isDue(last: RepairAttempt | undefined, context: RepairContext): boolean {
  const isRunning = last?.pid && readText(`/proc/${last.pid}/cmdline`)?.includes('__repair');
  const command = { startedMs: context.startedMs, credentials: formatCredentials(context) };
  return !isRunning && isRepairDue(last, command, Date.now());
}

function formatCredentials({ shell, environment }: RepairContext): string {
  return [environment['SSH_AUTH_SOCK'], environment['KRB5CCNAME'], ...shell].join();
}

/** Rejects without a login if the attempts cannot be recorded, because there would be no backoff. */
async function runRepair(
  names: readonly string[],
  context: RepairContext,
  mode: 'foreground' | 'background',
): Promise<void> {
  verifyPrivateDirectory(privatePaths.temporary(), { create: true });
  mkdirSync(getAttemptPath(''), { recursive: true });
  const common = { startedMs: Date.now(), credentials: formatCredentials(context) };
  for (const name of names)
    writeAttempt(name, {
      ...readAttempt(name),
      ...common,
      count: 1 + (readAttempt(name)?.count ?? 0),
    });
  const args = ['__repair', JSON.stringify(context.shell), ...names];
  const child = spawn(`${installationRoot()}/bin/dshctl`, args, {
    // Without a terminal and an askpass program, not even the ssh to a jump host can prompt.
    detached: true,
    env: { ...context.environment, SSH_ASKPASS_REQUIRE: 'never' },
    cwd: '/',
    stdio: 'ignore',
  });
  if (mode === 'background') child.unref();
  await once(child, 'exit');
}

/** Records the progress of the latest attempt, unless the node has recovered in the meantime. */
export function updateAttempt(
  name: string,
  progress: Pick<RepairAttempt, 'pid' | 'problem'>,
): void {
  const attempt = readAttempt(name);
  if (!attempt) return;
  const { startedMs, count, credentials } = attempt;
  // The previous problem stays visible while the attempt is in progress.
  writeAttempt(name, { ...(progress.pid && attempt), startedMs, count, credentials, ...progress });
}

/** Returns the latest attempt to repair a node. */
export function readAttempt(name: string): RepairAttempt | undefined {
  return listAttemptedNodes().includes(name)
    ? readJson(repairAttemptSchema, getAttemptPath(name))
    : undefined;
}

function writeAttempt(name: string, attempt: RepairAttempt): void {
  writeFileSync(getAttemptPath(name), JSON.stringify(attempt));
}

function listAttemptedNodes(): readonly string[] {
  return findPrivateDirectory(privatePaths.temporary()) ? listNames(getAttemptPath('')) : [];
}

function getAttemptPath(name: string): string {
  return `${privatePaths.temporary()}/repairs/${name}`;
}
