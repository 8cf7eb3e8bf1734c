/** Implements `dshctl trust`, and records what the names of nodes lead to. */
import { existsSync } from 'node:fs';
import pMap from 'p-map';
import { dshctlStatuses, exitError } from '../../cli/exit-status.ts';
import { print, printLines, reportError } from '../../cli/output.ts';
import { tryQueryDaemon } from '../../clients/daemon/daemon-client.ts';
import { orUndefined } from '../../core/result.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { suggestDshctl } from '../../core/text/shell-command.ts';
import { readConfiguredNodes } from '../../installation/membership.ts';
import {
  locateTrustList,
  readTrustList,
  type TrustList,
  updateTrustList,
} from '../../installation/trust-list.ts';
import { type HostRoute, readHostIdentity } from '../../ssh/host-identity.ts';
import type { Host } from '../../ssh/remote-command.ts';
import { CONNECTIONS_MAX } from '../../ssh/remote-shell.ts';
import { splitRemoteShellCommand } from '../../ssh/shell-options.ts';
import { expectDestination } from '../nodes/members.ts';
import { closeTransports, listTransportRoutes } from '../setup/transports.ts';
import { formatResults } from './host-steps.ts';

type Entry = TrustList['hosts'][number];

/** What a trusted host gets, for messages. */
export const TRUST_SUMMARY = 'your files, localhost and all your variables, including tokens';

/** Grants or revokes trust, or lists the trusted hosts. Returns the exit status. */
export async function trust(
  destinations: readonly string[],
  { rsh, remove = false }: { readonly rsh?: string; readonly remove?: boolean },
): Promise<number> {
  if (destinations.length === 0) {
    if (remove) throw exitError('--remove: expected a host', dshctlStatuses.usage);
    await printTrustedHosts();
  }
  for (const each of destinations) expectDestination(each);

  const remoteShell = splitRemoteShellCommand(rsh);
  let status: number = dshctlStatuses.success;
  for (const destination of destinations) {
    try {
      const entry = await identify({ destination, remoteShell });
      printLines([cleanText(await (remove ? revoke(entry, remoteShell) : grant(entry)), Infinity)]);
    } catch (error) {
      status = reportError(error);
    }
  }
  return status;
}

async function identify(route: HostRoute): Promise<Entry> {
  return { destination: route.destination, identity: await readHostIdentity(route) };
}

async function printTrustedHosts(): Promise<void> {
  const { hosts } = await readTrustList();
  const rows = [
    ...(await listNodeNames()).map((name) => ({ name, text: 'a node of your cluster' })),
    ...hosts.map(({ destination, identity }) => ({ name: destination, text: identity })),
  ];
  if (rows.length > 0) print(formatResults(rows.map((row) => ({ ...row, isDone: true }))));
}

async function listNodeNames(): Promise<readonly string[]> {
  const nodes = await tryQueryDaemon((daemon) => daemon.nodes());
  return nodes?.map(({ name }) => name) ?? readConfiguredNodes(process.env) ?? [];
}

function grant(entry: Entry): string {
  const { destination, identity } = entry;
  updateTrustList(({ hosts }) => ({
    hosts: [...hosts.filter((each) => each.identity !== identity), entry],
  }));
  return `${destination} (${identity}) is trusted: your commands there give it ${TRUST_SUMMARY}`;
}

/** Revokes the trust in what a destination leads to now, and in all that it has led to. */
async function revoke(
  { destination, identity }: Entry,
  remoteShell: readonly string[],
): Promise<string> {
  const isRevoked = (each: Entry): boolean =>
    each.destination === destination || each.identity === identity;
  const revoked = (await readTrustList()).hosts.filter(isRevoked);
  if (revoked.length > 0) {
    updateTrustList(({ hosts }) => ({ hosts: hosts.filter((each) => !isRevoked(each)) }));
  }
  if ((await listNodeNames()).includes(destination)) {
    throw new Error(
      `${destination} is a node of your cluster; to stop trusting it, run ${suggestDshctl('down', remoteShell, destination)}`,
    );
  }

  // Even if the list has no entry, an interrupted run may have left connections open.
  const routes = [...listTransportRoutes()];
  const entries = await pMap(routes, ([, route]) => identify(route), {
    concurrency: CONNECTIONS_MAX,
  });
  const isAffected = (entry: Entry): boolean =>
    isRevoked(entry) || revoked.some((each) => each.identity === entry.identity);
  await closeTransports(routes.filter((_, at) => isAffected(entries[at]!)).map(([id]) => id));
  if (revoked.length === 0) {
    throw new Error(`${destination} is not trusted; dshctl trust lists the hosts that are`);
  }
  return `${destination} is no longer trusted, but keeps its cache, and a handed-over job's variables until dshctl clean`;
}

/** Records what the nodes' destinations lead to. A read-only home leaves them trusted by name. */
export async function pinNodes(hosts: readonly Host[], remoteShell: readonly string[]) {
  const remote = hosts.filter((each) => !each.isLocal && !each.destination.startsWith('slurm:'));
  const pin = ({ destination }: Host) => identify({ destination, remoteShell });
  replacePins(remote, await pMap(remote, pin, { concurrency: CONNECTIONS_MAX }));
}

/** Throws if a node's destination no longer leads where `pinNodes` has found it. */
export async function expectPinned({ name, destination }: Host, remoteShell: readonly string[]) {
  const pin = (await readTrustList()).nodes.find((each) => each.destination === destination);
  const { identity } = await identify({ destination, remoteShell });
  if (!pin || pin.identity === identity) return;
  throw new Error(
    `it was ${pin.identity}, but now leads to ${identity}; to make that a node, run ${suggestDshctl('up', remoteShell, name)}; otherwise run ${suggestDshctl('down', remoteShell, name)}`,
  );
}

/** Forgets what `pinNodes` has recorded. */
export function unpinNodes(hosts: readonly Host[]): void {
  replacePins(hosts, []);
}

function replacePins(hosts: readonly Host[], pins: readonly Entry[]): void {
  if (pins.length === 0 && !existsSync(locateTrustList())) return;
  const isKept = (each: Entry) =>
    hosts.every(({ destination }) => destination !== each.destination);
  orUndefined(() =>
    updateTrustList(({ nodes }) => ({ nodes: [...nodes.filter(isKept), ...pins] })),
  );
}
