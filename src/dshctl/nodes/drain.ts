/**
 * Implements `dshctl drain` and `dshctl resume`. A draining node gets no new jobs as long as
 * another node can take them.
 *
 * Any user of a node may drain it for a limited time. A daemon accepts an indefinite drain only
 * from its administrator (root, or the user who runs the daemon), over a socket that no other user
 * can open. Gossip cannot request a drain, so to drain a remote node, dshctl runs `dshctl drain` on
 * that node.
 */
import { hostname } from 'node:os';
import { formatDuration } from '../../core/text/quantity.ts';
import {
  connectAdminSocket,
  connectDaemon,
  type DaemonLink,
} from '../../clients/daemon/control-client.ts';
import { drainFor, listActiveDrainFiles } from '../../installation/drain-file.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { findNode, withDaemon } from '../../clients/daemon/daemon-client.ts';
import { runDshctlOn } from '../../ssh/remote-command.ts';
import { print } from '../../cli/output.ts';

const DEFAULT_DRAIN_MS = 4 * 3_600_000;

/**
 * Drains a node, by default the local one, for `durationMs`. If no duration is given, the drain
 * lasts four hours, with two exceptions in which it is indefinite: the user is root, or the user is
 * the daemon's administrator and names the node explicitly.
 */
export async function drain(
  node: string | undefined,
  durationMs: number | undefined,
): Promise<number> {
  // A user who omits NODE is probably at a workstation, and wants no jobs on it at all. The node
  // may belong to several clusters. A temporary drain applies to all of them, whereas an indefinite
  // drain applies to only one daemon.
  const isWorkstationUser = node === undefined && process.getuid!() !== 0;
  const args = durationMs === undefined ? ['drain'] : ['drain', '--for', String(durationMs / 1000)];
  return applyToNode(node, args, (daemon) =>
    drainLocal(daemon, durationMs ?? (isWorkstationUser ? DEFAULT_DRAIN_MS : undefined)),
  );
}

/** Resumes a drained node, by default the local one. */
export function resume(node: string | undefined): Promise<number> {
  return applyToNode(node, ['resume'], resumeLocal);
}

/**
 * Runs `dshctl ARGS NODE` on the named node if it is remote. If it is the local node, or no node is
 * named, calls `applyLocal` and prints the message that it returns.
 */
async function applyToNode(
  name: string | undefined,
  args: readonly string[],
  applyLocal: (daemon: DaemonLink | undefined) => Promise<string>,
): Promise<number> {
  const node = name === undefined ? undefined : await withDaemon((link) => findNode(link, name));
  if (node && !node.self) return runDshctlOn({ node: node.name }, [...args, node.name]);

  // There may be no daemon, because a workstation's user may not belong to any cluster.
  const daemon = await connectDaemon();
  try {
    const localNode = (await daemon?.about())?.node ?? hostname();
    const message = await applyLocal(daemon);
    print(`${localNode}: ${message}\n`);
  } finally {
    daemon?.close();
  }
  return dshctlStatuses.success;
}

/**
 * Drains the local node, and returns the message to print. The drain is indefinite if no duration
 * is given and the user can open the administrator's socket.
 */
async function drainLocal(
  daemon: DaemonLink | undefined,
  durationMs: number | undefined,
): Promise<string> {
  const effect = 'new jobs go elsewhere, running jobs continue';
  if (durationMs === undefined) {
    const isAdministrator = await setDrainingAsAdmin(daemon, true);
    if (isAdministrator) return `draining: ${effect}`;
  }

  const drainMs = durationMs ?? DEFAULT_DRAIN_MS;
  drainFor(drainMs);
  return `draining for ${formatDuration(drainMs)}, or until you log out of that node: ${effect}`;
}

async function resumeLocal(daemon: DaemonLink | undefined): Promise<string> {
  const isAdministrator = await setDrainingAsAdmin(daemon, false);
  // A duration of 0 cancels this user's temporary drain.
  drainFor(0);
  const [otherDrainFile] = listActiveDrainFiles();
  if (otherDrainFile !== undefined) {
    throw new Error(
      `${otherDrainFile} still drains this node; its owner or root can remove that file`,
    );
  }
  return isAdministrator ? 'resumed' : 'no longer drained by you';
}

/**
 * Drains or resumes through the administrator's socket. Returns false if this user has no access.
 */
async function setDrainingAsAdmin(
  daemon: DaemonLink | undefined,
  isDraining: boolean,
): Promise<boolean> {
  if (!daemon) return false;
  const adminLink = await connectAdminSocket(daemon.path);
  if (!adminLink) return false;

  const reply = await adminLink.setDraining(isDraining).finally(() => adminLink.close());
  if (reply.op === 'refused') throw new Error(reply.reason);
  return true;
}
