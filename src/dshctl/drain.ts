/**
 * `dshctl drain` and `resume`: stop placing jobs on a node while others are usable, and start again.
 *
 * Any user of a machine may do that for a while. Without an end, a daemon accepts it only from its own administrator, over
 * a socket that no other user can open. Packets from other nodes cannot request it. So to drain another node, dshctl runs there.
 */
import { hostname } from 'node:os';
import { formatDuration } from '../core/text/quantity.ts';
import { connectAdministrator, connectDaemon, type DaemonLink } from '../system/control-client.ts';
import { drainFor, listDrainFiles } from '../system/drain-file.ts';
import { exitStatuses } from './exit-status.ts';
import { findNode, withDaemon } from './daemon-client.ts';
import { runDshctlOn } from './remote-command.ts';
import { print } from './output.ts';

const DEFAULT_MS = 4 * 3_600_000;

/** Drains a node, or this machine. Without `forMs`, the duration depends on the user's privileges. */
export async function drain(node: string | undefined, forMs: number | undefined): Promise<number> {
  // The owner of a workstation wants to keep all clusters off it, not only a private one.
  const isOwner = node === undefined && process.getuid!() !== 0;
  const args = forMs === undefined ? ['drain'] : ['drain', '--for', String(forMs / 1000)];
  return applyOn(node, args, (daemon) =>
    drainLocal(daemon, forMs ?? (isOwner ? DEFAULT_MS : undefined)),
  );
}

/** Ends the drain of a node, or of this machine. */
export function resume(node: string | undefined): Promise<number> {
  return applyOn(node, ['resume'], resumeLocal);
}

/** Runs `dshctl ARGS NODE` on a remote node. For the local one, prints the result of `applyLocal`. */
async function applyOn(
  name: string | undefined,
  args: readonly string[],
  applyLocal: (daemon: DaemonLink | undefined) => Promise<string>,
): Promise<number> {
  const node = name === undefined ? undefined : await withDaemon((link) => findNode(link, name));
  if (node && !node.self) return runDshctlOn(node.name, [...args, node.name]);
  // The owner of a machine may be in no cluster.
  const daemon = await connectDaemon();
  try {
    const localNode = (await daemon?.about())?.node ?? hostname();
    print(`${localNode}: ${await applyLocal(daemon)}\n`);
  } finally {
    daemon?.close();
  }
  return exitStatuses.done;
}

async function drainLocal(daemon: DaemonLink | undefined, ms: number | undefined): Promise<string> {
  const isLasting = ms === undefined && (await administer(daemon, true));
  if (!isLasting) drainFor(ms ?? DEFAULT_MS);
  const span = isLasting
    ? ''
    : ` for ${formatDuration(ms ?? DEFAULT_MS)}, or until you log out there`;
  return `draining${span}: new jobs go elsewhere, running jobs continue`;
}

async function resumeLocal(daemon: DaemonLink | undefined): Promise<string> {
  const isAdministrator = await administer(daemon, false);
  drainFor(0);
  const [other] = listDrainFiles();
  if (other !== undefined)
    throw new Error(`${other} still drains this machine; its owner or root can remove it`);
  return isAdministrator ? 'in use again' : 'no longer drained by you';
}

/** Returns false if this user is not the administrator of a daemon here. */
async function administer(daemon: DaemonLink | undefined, isDraining: boolean): Promise<boolean> {
  const administrator = daemon && (await connectAdministrator(daemon.path));
  const reply = await administrator?.setDraining(isDraining).finally(administrator.close);
  if (reply?.op === 'refused') throw new Error(reply.reason);
  return reply !== undefined;
}
