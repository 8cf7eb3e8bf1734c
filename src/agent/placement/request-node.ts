/** Requests a node for a command from dshd. `without-daemon.ts` covers what dshd cannot place. */
import { formatDecision } from '../../core/placement/decision-table.ts';
import type { Gpu } from '../../core/gpus.ts';
import { formatResourceLock } from '../../core/state/resource-locks.ts';
import type { BuildProfile } from '../../core/wire/build-profile.ts';
import type { QueueOptions } from '../../core/wire/constraints.ts';
import type { Placement as PlacedReply } from '../../core/wire/control.ts';
import type { JobLabel } from '../../core/wire/control-request.ts';
import {
  type ClusterMaintenance,
  createClusterMaintenance,
} from '../../clients/daemon/cluster-maintenance.ts';
import type { DaemonLink, PlaceReply } from '../../clients/daemon/control-client.ts';
import { listImpliedExclusions } from '../../clients/daemon/implied-exclusions.ts';
import { getMountNeed, type MountNeed } from '../../clients/daemon/mount-need.ts';
import {
  createDaemonConnection,
  type DaemonConnection,
  noReservation,
  type ReservedPlacement,
} from './daemon-connection.ts';
import type { NodeLoad } from '../../core/placement/build-load.ts';
import type { JobRequest } from '../request.ts';
import { measureLocalLoad, selectBuildNodes, withoutParentHold } from './build-nodes.ts';
import { createJobLabel } from './job-label.ts';
import type { PendingNotifier } from './pending-notice.ts';
import { type ChosenNode, isRemote, type PlacementResult } from '../../core/command/placement.ts';
import type { WarmNodes } from './warm-nodes.ts';
import { isQuery, placeOnNamedHost, placeWithoutDaemon } from './without-daemon.ts';
import { type Allocation, toAllocation } from '../../core/wire/allocation.ts';

/** The agent's interface to the daemon's placement service. */
export interface Placer {
  /**
   * Requests a node and reserves resources on it. For a queued job, resolves only when it leaves
   * the queue.
   *
   * @param excluded The nodes that the request excludes, and those already tried.
   * @param isLocalOnly Whether to request the local node, because no remote node can access the
   *   command's directories. Ignored if the user named nodes, or if the local node is excluded.
   * @param pendingNotifier Undefined unless the job may be queued.
   */
  requestNode(
    request: JobRequest,
    excluded: ReadonlySet<string>,
    isLocalOnly: boolean,
    pendingNotifier: PendingNotifier | undefined,
    profile?: BuildProfile,
  ): Promise<ReservedPlacement>;
  /** Returns the local node and the remote nodes that accept commands with this profile. */
  listNodes(
    request: JobRequest,
    excluded?: readonly string[],
    profile?: BuildProfile,
  ): Promise<readonly NodeLoad[]>;
  /** Returns the names of the cluster's nodes, or undefined if no daemon responds. */
  listNodeNames(request: JobRequest): Promise<readonly string[] | undefined>;
  /** Returns the current state of a node's GPUs, or undefined if that is unknown. */
  listGpus(request: JobRequest, node: string): Promise<readonly Gpu[] | undefined>;
  /** Returns the local node's CPUs and load, even if it accepts no commands from the daemon. */
  getLocalLoad(request: JobRequest): Promise<NodeLoad>;
  /** Returns true while the agent should stay to repair the cluster. */
  isWatching(): boolean;
  /** Closes the connections to daemons. A later request opens a new one. */
  close(): void;
}

interface Services {
  readonly daemon: DaemonConnection;
  readonly maintenance: ClusterMaintenance;
  readonly warmNodes: WarmNodes;
}

/** The arguments of `Placer.requestNode`, and what the daemon is told about the command. */
interface NodeRequest {
  readonly request: JobRequest;
  readonly excluded: ReadonlySet<string>;
  readonly isLocalOnly: boolean;
  readonly pendingNotifier: PendingNotifier | undefined;
  readonly profile: BuildProfile | undefined;
  readonly needs: Allocation & MountNeed;
  readonly label: JobLabel;
}

/**
 * Creates a placer, which connects to daemons on demand.
 *
 * @param environment The base environment for tunnels and repairs.
 */
export function createPlacer(environment: NodeJS.ProcessEnv, warmNodes: WarmNodes): Placer {
  const maintenance = createClusterMaintenance(environment);
  const daemonConnections = new Map<string, DaemonConnection>();

  /**
   * Returns the connection to the daemon. DSH_SOCKET in the request's environment may select the
   * daemon.
   *
   * When the agent reports a node as unreachable, the daemon temporarily avoids that node for all
   * requests on the same connection. A different remote shell might still reach the node, so the
   * agent opens a separate daemon connection for each remote shell.
   */
  function getDaemonConnection(request: JobRequest): DaemonConnection {
    const key = [request.environment['DSH_SOCKET'], ...request.remoteShell].join('\0');
    const daemon =
      daemonConnections.get(key) ??
      createDaemonConnection({ ...environment, ...request.environment });
    daemonConnections.set(key, daemon);
    return daemon;
  }

  return {
    async requestNode(request, excluded, isLocalOnly, pendingNotifier, profile) {
      const needs = { ...toAllocation(request), ...getMountNeed(request) };
      const daemon = getDaemonConnection(request);
      const label = createJobLabel(request);
      return await placeCommand(
        { daemon, maintenance, warmNodes },
        { request, excluded, isLocalOnly, pendingNotifier, profile, needs, label },
      );
    },
    async listNodes(request, excluded = [], profile) {
      const response = await getDaemonConnection(request).request(async (link) => {
        await maintenance.prepare(link, request);
        return link.nodes(warmNodes.list(), getMountNeed(request));
      });
      if (!response.link) return [measureLocalLoad()];
      return selectBuildNodes(withoutParentHold(response.reply, request), excluded, profile);
    },
    async listNodeNames(request) {
      const response = await getDaemonConnection(request).request((link) => link.nodes());
      return response.link && response.reply.map(({ name }) => name);
    },
    async listGpus(request, node) {
      const response = await getDaemonConnection(request).request((link) => link.nodes());
      return response.link && response.reply.find(({ name }) => name === node)?.gpus;
    },
    async getLocalLoad(request) {
      const response = await getDaemonConnection(request).request((link) => link.nodes());
      const nodes = response.link ? withoutParentHold(response.reply, request) : [];
      return nodes.find(({ self }) => self) ?? measureLocalLoad();
    },
    isWatching: maintenance.isWatching,
    close() {
      for (const daemon of daemonConnections.values()) daemon.close();
      daemonConnections.clear();
    },
  };
}

async function placeCommand(
  services: Services,
  nodeRequest: NodeRequest,
): Promise<ReservedPlacement> {
  const { daemon } = services;
  const { request, excluded, pendingNotifier, profile, label } = nodeRequest;
  const reuseKey = getReuseKey(nodeRequest);
  const spare = daemon.takeSpare(label, reuseKey, profile);
  if (spare) return spare;

  const send = (link: DaemonLink) => sendPlaceRequest(services, link, nodeRequest);
  let response = await daemon.request(send);
  // A queued request survives a restart of the daemon.
  if (!response.link && pendingNotifier && pendingNotifier.waitedMs() > 0) {
    response = await daemon.requestAfterRestart(send, pendingNotifier.isCanceled);
    if (!response.link) return { kind: 'refused', reason: response.reason };
  }
  if (!response.link) return placeWithoutDaemon(request, excluded, response.reason);
  const { link, reply } = response;
  if (reply.op === 'refused') return handleRefusal(request, excluded, link, reply);

  const { job, node, lock, gpus, reusableMs } = reply;
  const details = { node, ...toAllocation(request), ...(lock && { lockId: lock.id }), gpus, label };
  const placement = toPlacement(request, reply);
  const reuse =
    reuseKey && reusableMs && isRemote(placement)
      ? { key: reuseKey, placement, untilMs: performance.now() + reusableMs }
      : undefined;
  const reservation = daemon.trackReservation(link, job, details, reuse);
  const explanation = request.verbosity < 2 ? [] : await explain(link, job, request.detached);
  return { ...placement, reservation, explanation };
}

/**
 * Returns what recipe commands must have in common to share a reservation. Returns undefined for one
 * that needs its own placement: to queue, to get the best node, or to have the choice explained.
 */
function getReuseKey(nodeRequest: NodeRequest): string | undefined {
  const { request, needs, excluded, isLocalOnly, profile } = nodeRequest;
  if (!profile || request.wait || request.stragglerMs || request.verbosity >= 2) return undefined;
  // The daemon lists a command that takes over a reservation only if it has listed the previous one.
  return JSON.stringify([
    needs,
    [...excluded],
    isLocalOnly,
    request.only,
    request.isWarmUp,
    profile.stragglerNode,
  ]);
}

async function sendPlaceRequest(
  { maintenance, warmNodes }: Services,
  link: DaemonLink,
  { request, excluded, isLocalOnly, pendingNotifier, profile, needs, label }: NodeRequest,
): Promise<PlaceReply> {
  await maintenance.prepare(link, request);
  if (isQuery(request)) return skipPlacement(request);

  const only = isLocalOnly ? await keepLocal(link, request, excluded) : request.only;
  const exclude = [...excluded, ...(await listImpliedExclusions(link, request))];
  const constraints = { only, exclude, ...needs };
  const context = { label, warmNodes: warmNodes.list(), profile };
  if (!pendingNotifier) return link.place(constraints, context);

  const wait = toQueueOptions(request, pendingNotifier.waitedMs());
  return link.place({ ...constraints, wait }, context, ({ job, reason }) => {
    const release = () => link.notify({ op: 'finished', job });
    pendingNotifier.onPending({ ...noReservation, release }, reason);
  });
}

/** Returns the nodes for a command that should stay local. `-H` and exclusions take precedence. */
async function keepLocal(link: DaemonLink, { only }: JobRequest, excluded: ReadonlySet<string>) {
  if (only.length > 0) return only;
  const { node } = await link.about();
  return excluded.has(node) ? only : [node];
}

/**
 * Returns a refusal without asking the daemon. A query of dshctl is no job, so `handleRefusal`
 * sends it to its node without a reservation.
 */
function skipPlacement({ only }: JobRequest): PlaceReply {
  return { op: 'refused', id: 0, reason: `cannot reach ${only[0]}` };
}

/**
 * Returns the options with which a command waits in the daemon's queue. A detached job's age counts
 * for its position in the queue, but not against its wait limit.
 */
function toQueueOptions({ wait, parent, jobAgeMs }: JobRequest, waitedMs: number): QueueOptions {
  return {
    ...wait!,
    ...(parent && !wait!.skipsCpuWait && { parent }),
    waitedMs: waitedMs + jobAgeMs,
    ...(wait?.limitMs !== undefined && { limitMs: wait.limitMs + jobAgeMs }),
  };
}

async function handleRefusal(
  request: JobRequest,
  excluded: ReadonlySet<string>,
  link: DaemonLink,
  reply: Extract<PlaceReply, { op: 'refused' }>,
): Promise<PlacementResult> {
  if (request.only.length > 0) {
    const nodes = await link.nodes().catch(() => undefined);
    if (nodes) return placeOnNamedHost(request, excluded, nodes, reply.reason);
  }
  return { kind: 'refused', ...reply };
}

function toPlacement(request: JobRequest, reply: PlacedReply): ChosenNode {
  const { node, destination, gpus, isLocal, rttMs, nice, lock, nodesToWarm, isolation } = reply;
  const chosen = {
    node,
    resourceLock: lock && formatResourceLock(lock, request),
    nodesToWarm,
    nodeGpus: reply.nodeGpus,
    ...(isolation && { notice: `${isolation}; running locally (see dshctl status)` }),
  };
  if (isLocal && !gpus) return { kind: 'client', ...chosen };
  return { kind: 'runner', destination, membership: 'live', rttMs, gpus, nice, isLocal, ...chosen };
}

/** Returns the explanation for `-vv`. If the daemon has none, the command runs without it. */
async function explain(
  link: DaemonLink,
  job: number,
  detachedId?: string,
): Promise<readonly string[]> {
  const reply = await link.explain(job).catch(() => undefined);
  if (reply?.op !== 'explained') return [];
  return formatDecision(reply.decision, undefined, detachedId);
}
