/**
 * `dshctl drain`: stops placing jobs on a node as long as others are usable, or reverses this.
 *
 * Any user of a machine may do that for a while. Without an end, a daemon accepts it only from its own administrator, over
 * a socket that no other user can open. Packets from other nodes cannot request it. So to drain another node, dshctl runs there.
 */
import { hostname } from 'node:os';
import { formatSpan, parseDurationMs } from '../core/text/quantity.ts';
import { connectAdministrator, connectDaemon, type DaemonLink } from '../node/control-client.ts';
import { DRAIN_MS_MAX, drainFor, listDrainFiles } from '../node/drain-file.ts';
import { createCommand, exitStatuses, failure } from './command.ts';
import { findNode, withDaemon } from './daemon.ts';
import { runDshctlOn } from './host.ts';
import { print } from './output.ts';

const USUAL_MS = 4 * 3_600_000;

export const command = createCommand({
  options: [
    { name: 'for', value: 'DURATION', help: 'end by itself after 30m, 2h; at most 1d' },
    { name: 'end', help: 'place jobs on the node again' },
  ],
  notes: `Without NODE, it acts on this node. Running jobs continue. Without --for, it
lasts four hours; for root, and with NODE in your own cluster, until --end.`,
  async run({ values: { end, for: span }, words: [word] }) {
    // The owner wants to keep off all clusters, not only one of their own.
    const isOwner = word === undefined && process.getuid!() !== 0;
    const ms = readSpan(span) ?? (isOwner ? USUAL_MS : undefined);
    const node = word === undefined ? undefined : await withDaemon((link) => findNode(link, word));
    if (node && !node.self) {
      return runDshctlOn(node.name, [
        'drain',
        node.name,
        ...(end ? ['--end'] : span ? ['--for', span] : []),
      ]);
    }
    // The owner of a machine may be in no cluster.
    const daemon = await connectDaemon();
    try {
      const name = (await daemon?.about())?.node ?? hostname();
      print(`${name}: ${await (end ? undrain(daemon) : drain(daemon, ms))}\n`);
    } finally {
      daemon?.close();
    }
    return exitStatuses.done;
  },
});

function readSpan(text: string | undefined): number | undefined {
  const ms = text === undefined ? undefined : parseDurationMs(text);
  if (text === undefined || (ms && ms <= DRAIN_MS_MAX)) return ms;
  throw failure(
    `--for ${text}: expected a time of up to a day, such as 30m or 2h`,
    exitStatuses.misuse,
  );
}

async function drain(daemon: DaemonLink | undefined, ms: number | undefined): Promise<string> {
  const isLasting = ms === undefined && (await administer(daemon, true));
  if (!isLasting) drainFor(ms ?? USUAL_MS);
  const span = isLasting ? '' : ` for ${formatSpan(ms ?? USUAL_MS)}, or until you log out there`;
  return `draining${span}: new jobs go elsewhere, running jobs continue`;
}

async function undrain(daemon: DaemonLink | undefined): Promise<string> {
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
