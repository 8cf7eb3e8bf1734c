/** Finds the host of `dsh --detach=HOST`, and decides what it may know and get. */
import { hostname } from 'node:os';
import { withDaemon } from '../../clients/daemon/daemon-client.ts';
import { connectOrStartDaemon } from '../../clients/daemon/repairs.ts';
import { findMembershipOf, type Membership } from '../../core/command/placement.ts';
import { createCredentialFilter, listWithheld } from '../../core/credentials.ts';
import { findNearest } from '../../core/text/nearest.ts';
import { suggestSshUrl } from '../../core/text/ssh-errors.ts';
import type { Launch } from '../../core/wire/job-service.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import type { Request } from '../../core/wire/request.ts';
import { readConfiguredNodes } from '../../installation/membership.ts';
import { readHostIdentity } from '../../ssh/host-identity.ts';
import { splitRemoteShellCommand } from '../../ssh/shell-options.ts';
import { isTrusted, reportWithheld } from '../../ssh/trust.ts';
import type { ReachabilityRequest } from '../node/reachability.ts';
import type { HandoverSession, SessionTarget } from './session.ts';

/** The host of a new job. */
export interface Target {
  readonly session: SessionTarget;
  readonly membership: Membership;
  /** Where a node may run the job. Undefined for a standalone host, which runs it itself. */
  readonly probe: ReachabilityRequest | undefined;
  /** What the user may have meant, in case a standalone host cannot be reached. */
  readonly suggestion?: string | undefined;
}

/** Matches a destination that is empty, or that ssh would take for an option. */
const MALFORMED_DESTINATION = /^$|^-|@-|[@/]\/$|@$|[\s,]/;
/** Matches the variables that describe the cluster, or the way to reach it. */
const CLUSTER_VARIABLE = /^DSH_(?:EXCLUDE|RSH)=/;

/** Returns the node that has this name or destination, or else a standalone host. */
export async function resolveTarget(name: string, request: Request): Promise<Target> {
  const { remoteShell, only, exclude } = request;
  const nodes = await listNodes(name);
  const node =
    nodes.find((each) => each.name === name) ?? nodes.find((each) => each.destination === name);
  if (!node) return describeStandalone(name, request, nodes);

  const { destination, self: isLocal } = node;
  // The caller may be about to leave.
  const callers = nodes.filter(({ self }) => self && !isLocal).map((each) => each.name);
  return {
    session: { host: { name: node.name, destination, isLocal }, remoteShell },
    membership: findMembershipOf(name, nodes),
    probe: { remoteShell, only, exclude: [...exclude, ...callers] },
  };
}

/** Returns whether the host of an earlier handover is a node now. */
export async function findMembership({ host, isStandalone }: SessionTarget): Promise<Membership> {
  return isStandalone ? 'none' : findMembershipOf(host.name, await listNodes(host.name));
}

/** Returns the cluster's nodes. Throws if no daemon runs, although the name may be a node's. */
async function listNodes(name: string): Promise<readonly NodeStatus[]> {
  const link = await connectOrStartDaemon(process.env);
  link?.close();
  const needsDaemon = name === hostname() || readConfiguredNodes(process.env)?.includes(name);
  return link || needsDaemon ? withDaemon((daemon) => daemon.nodes()) : [];
}

async function describeStandalone(
  destination: string,
  { remoteShell, only, excludeOptions }: Request,
  nodes: readonly NodeStatus[],
): Promise<Target> {
  if (MALFORMED_DESTINATION.test(destination)) {
    throw new Error(`--detach=${destination}: expected one node or ssh destination`);
  }
  if (only.length + excludeOptions.length > 0) {
    throw new Error(`${destination} is not a node, so it runs the job itself; remove -H and -x`);
  }
  const host = { name: toHostName(destination), destination, isLocal: false };
  const names = nodes.map(({ name }) => name);
  const identity = await identify(destination, remoteShell);
  return {
    session: { host, remoteShell, isStandalone: true, identity },
    membership: 'none',
    probe: undefined,
    suggestion: suggestSshUrl(destination) ?? findNearest(destination, names),
  };
}

/** Returns the name that precedes a standalone host's job IDs, such as `ann@gate-2201` for `ssh://ann@gate:2201`. */
function toHostName(destination: string): string {
  return destination.replaceAll(/^ssh:\/\/|[[\]]|\/$/g, '').replaceAll(/[^\p{L}\p{N}_.@-]/gu, '-');
}

/** Returns the identity of a target's host, unless it is trusted. */
export async function findUntrustedIdentity(
  target: Pick<Target, 'membership' | 'session'>,
): Promise<string | undefined> {
  const { membership, session } = target;
  if (membership === 'live') return undefined;
  const { destination } = session.host;
  const identity = session.identity ?? (await identify(destination, session.remoteShell));
  const isOwn = await isTrusted({ destination, identity, membership }, process.env);
  return isOwn ? undefined : identity;
}

/** Returns a job's launch without what its host must not get. */
export async function restrictLaunch(
  launch: Launch,
  { host, isStandalone }: SessionTarget,
  untrustedIdentity: string | undefined,
  notify: HandoverSession['notify'],
): Promise<Launch> {
  const environment = launch.environment.filter(
    (entry) => !(isStandalone && CLUSTER_VARIABLE.test(entry)),
  );
  if (untrustedIdentity === undefined) return { ...launch, environment };

  const notice = notify && (await reportWithheld(untrustedIdentity, listWithheld(environment)));
  if (notice) notify(`${host.name}: ${notice}`);
  const filter = createCredentialFilter(environment);
  return { ...launch, environment: environment.flatMap((entry) => filter(entry) ?? []) };
}

function identify(destination: string, remoteShell: string): Promise<string> {
  return readHostIdentity({ destination, remoteShell: splitRemoteShellCommand(remoteShell) });
}
