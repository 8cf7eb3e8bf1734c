/** Requests a node for a command from dshd. `without-daemon.ts` covers what dshd cannot place. */
import { availableParallelism, loadavg } from 'node:os';
import { formatResourceLock } from '../../core/state/resource-locks.ts';
import { needsWarmUp } from '../../core/placement/build-commands.ts';
import { orUndefined } from '../../core/result.ts';
import type { BuildProfile } from '../../core/wire/build-profile.ts';
import { LABEL_COMMAND_MAX, type QueueOptions } from '../../core/wire/constraints.ts';
import type { Placement as PlacedReply } from '../../core/wire/control.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import type { JobLabel } from '../../core/wire/control-request.ts';
import { peekArguments } from '../../core/wire/command.ts';
import { createClusterMaintenance } from '../../clients/daemon/cluster-maintenance.ts';
import type { DaemonLink, PlaceReply } from '../../clients/daemon/control-client.ts';
import { getMountNeed } from '../../clients/daemon/mount-need.ts';
import { identifyProcess } from '../../os/processes/process-tree.ts';
import { readUser } from '../../os/user.ts';
import { getWatchablePid } from '../filesystem/session/fence.ts';
import {
  createDaemonConnection,
  type DaemonConnection,
  noReservation,
  type ReservedPlacement,
} from './daemon-connection.ts';
import type { NodeLoad } from '../../core/placement/build-load.ts';
import type { JobRequest } from '../request.ts';
import type { PendingNotifier } from './pending-notice.ts';
import { type ChosenNode, isRemote, type PlacementResult } from '../../core/command/placement.ts';
import type { WarmNodes } from './warm-nodes.ts';
import { isQuery, placeOnNamedHost, placeWithoutDaemon } from './without-daemon.ts';
import { toAllocation } from '../../core/wire/allocation.ts';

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
  /** Returns the local node's CPUs and load, even if it accepts no commands from the daemon. */
  getLocalLoad(request: JobRequest): Promise<NodeLoad>;
  /** Returns true while the agent should stay to repair the cluster. */
  isWatching(): boolean;
  /** Closes the connections to daemons. A later request opens a new one. */
  close(): void;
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
      const allocation = toAllocation(request);
      const needs = { ...allocation, ...getMountNeed(request) };
      const daemon = getDaemonConnection(request);
      const label = createLabel(request);
      const key = profile && getReuseKey(request, [needs, [...excluded], isLocalOnly], profile);
      const spare = daemon.takeSpare(label, key, profile);
      if (spare) return spare;
      const sendPlaceRequest = async (link: DaemonLink) => {
        await maintenance.prepare(link, request);
        if (isQuery(request)) return skipPlacement(request);
        const only = isLocalOnly ? await keepLocal(link, request, excluded) : request.only;
        const constraints = { only, exclude: [...excluded], ...needs };
        const context = { label, warmNodes: warmNodes.list(), profile };
        if (!pendingNotifier) return link.place(constraints, context);
        const wait = toQueueOptions(request, pendingNotifier.waitedMs());
        return link.place({ ...constraints, wait }, context, ({ job, reason }) => {
          const release = () => link.notify({ op: 'finished', job });
          pendingNotifier.onPending({ ...noReservation, release }, reason);
        });
      };
      let response = await daemon.request(sendPlaceRequest);
      // A queued request survives a restart of the daemon.
      if (!response.link && pendingNotifier && pendingNotifier.waitedMs() > 0) {
        response = await daemon.requestAfterRestart(sendPlaceRequest, pendingNotifier.isCanceled);
        if (!response.link) return { kind: 'refused', reason: response.reason };
      }
      if (!response.link) return placeWithoutDaemon(request, excluded, response.reason);
      const { link, reply } = response;
      if (reply.op === 'refused') return handleRefusal(request, excluded, link, reply);
      const { job, node, lock, gpus, reusableMs = 0 } = reply;
      const details = { node, ...allocation, ...(lock && { lockId: lock.id }), gpus, label };
      const placement = toPlacement(request, reply);
      const untilMs = performance.now() + reusableMs;
      const reuse = key && reusableMs && isRemote(placement) && { key, placement, untilMs };
      const reservation = daemon.trackReservation(link, job, details, reuse || undefined);
      const explanation = request.verbosity < 2 ? [] : await explain(link, job);
      return { ...placement, reservation, explanation };
    },
    async listNodes(request, excluded = [], profile) {
      const response = await getDaemonConnection(request).request(async (link) => {
        await maintenance.prepare(link, request);
        return link.nodes(warmNodes.list(), getMountNeed(request));
      });
      if (!response.link) return [measureLocalLoad()];
      return selectBuildNodes(withoutParentHold(response.reply, request), excluded, profile);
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

/**
 * Returns what recipe commands must have in common to share a reservation. Returns undefined for one
 * that needs its own placement: to queue, to get the best node, or to have the choice explained.
 */
function getReuseKey(request: JobRequest, needs: unknown, profile: BuildProfile) {
  if (request.wait || request.stragglerMs || request.verbosity >= 2) return undefined;
  // The daemon lists a command that takes over a reservation only if it has listed the previous one.
  return JSON.stringify([needs, request.only, request.isWarmUp, profile.stragglerNode]);
}

/** Returns the nodes for a command that should stay local. `-H` and exclusions take precedence. */
async function keepLocal(link: DaemonLink, { only }: JobRequest, excluded: ReadonlySet<string>) {
  if (only.length > 0) return only;
  const { node } = await link.about();
  return excluded.has(node) ? only : [node];
}

/** A query of dshctl is no job, so `handleRefusal` sends it to its node without a reservation. */
function skipPlacement({ only }: JobRequest): PlaceReply {
  return { op: 'refused', id: 0, reason: `cannot reach ${only[0]}` };
}

/** A detached job's age counts for its position in the queue, but not against its wait limit. */
function toQueueOptions({ wait, parent, jobAgeMs }: JobRequest, waitedMs: number): QueueOptions {
  return {
    ...wait!,
    ...(parent && !wait!.skipsCpuWait && { parent }),
    waitedMs: waitedMs + jobAgeMs,
    ...(wait?.limitMs !== undefined && { limitMs: wait.limitMs + jobAgeMs }),
  };
}

/**
 * A build inside a queued job may use that job's CPUs, which count as load even while they are idle.
 * Its throttle would otherwise never find an idle CPU for a command that the running ones wait for.
 */
function withoutParentHold(
  nodes: readonly NodeStatus[],
  { parent }: JobRequest,
): readonly NodeStatus[] {
  return nodes.map((node) =>
    parent && node.self ? { ...node, load: node.usedCpus ?? node.load } : node,
  );
}

function measureLocalLoad(): NodeLoad {
  return { cpus: availableParallelism(), load: loadavg()[0]! };
}

/**
 * Returns the job's label: the user name, command line and IDs that dshd shows to other users.
 * DSH_SHOW selects how much of the command the label reveals: the value `command` reveals all
 * arguments, and `program` reveals only the program name. dsh's own commands use `internal`.
 */
function createLabel(request: JobRequest): JobLabel {
  const { command, environment, detached, isWarmUp } = request;
  const client = orUndefined(() => identifyProcess(getWatchablePid(request)));
  const visibility = environment['DSH_SHOW'] || 'command';
  // An unknown value hides the whole command, so that a typo reveals nothing.
  const argsMax = visibility === 'command' ? Infinity : visibility === 'program' ? 1 : 0;
  const args = peekArguments(command, LABEL_COMMAND_MAX).slice(0, argsMax);
  const text = args.map((arg) => Buffer.from(arg).toString()).join(' ');
  return {
    user: (userName ??= readUser().name),
    command: text.slice(0, LABEL_COMMAND_MAX),
    ...((isWarmUp || visibility === 'internal') && { isInternal: true }),
    ...(client && { clientPid: client.pid, clientStartTicks: Number(client.startTicks) }),
    ...(detached !== undefined && { detached }),
  };
}

let userName: string | undefined;

async function handleRefusal(
  request: JobRequest,
  excluded: ReadonlySet<string>,
  link: DaemonLink,
  reply: Extract<PlaceReply, { op: 'refused' }>,
): Promise<PlacementResult> {
  const nodes = request.only.length > 0 && (await link.nodes().catch(() => undefined));
  return nodes
    ? placeOnNamedHost(request, excluded, nodes, reply.reason)
    : { kind: 'refused', ...reply };
}

function toPlacement(request: JobRequest, reply: PlacedReply): ChosenNode {
  const { node, destination, gpus, isLocal, rttMs, nice, lock, nodesToWarm, isolation } = reply;
  const chosen = {
    node,
    resourceLock: lock && formatResourceLock(lock, request),
    nodesToWarm,
    ...(isolation && { notice: `${isolation}; running locally (see dshctl status)` }),
  };
  if (isLocal && !gpus) return { kind: 'client', ...chosen };
  return { kind: 'runner', destination, rttMs, gpus, nice, isLocal, ...chosen };
}

/** Returns the nodes whose CPUs the build throttle counts. */
export function selectBuildNodes(
  nodes: readonly NodeStatus[],
  excluded: readonly string[],
  profile: BuildProfile | undefined,
): NodeLoad[] {
  // If the local node is draining, commands go to cold nodes too.
  const skipsColdNodes = profile && nodes.some(({ self, state }) => self && state === 'ok');
  const isUsable = ({ name, state }: NodeStatus) => state === 'ok' && !excluded.includes(name);
  return nodes
    .filter((node) =>
      node.self ? node.state !== 'submit-only' || !nodes.some(isUsable) : isUsable(node),
    )
    .map(({ name, self, cpus, load, rttMs = 0 }) => ({
      cpus,
      load,
      self,
      isCold: !self && !!skipsColdNodes && needsWarmUp({ name, rttMs }, profile),
    }));
}

/** Returns the explanation for `-vv`. If the daemon has none, the command runs without it. */
async function explain(link: DaemonLink, job: number): Promise<readonly string[]> {
  const reply = await link.explain(job).catch(() => undefined);
  if (reply?.op !== 'explained') return [];
  // Import the table library lazily, because only `dsh -vv` needs it and it would slow down the
  // agent's start. The import fails if dsh was rebuilt since the agent started, but the command
  // already has a node and should still run.
  const table = await import('../../core/placement/decision-table.ts').catch(() => undefined);
  return table?.formatDecision(reply.decision) ?? ['cannot explain the choice; reinstall dsh'];
}
