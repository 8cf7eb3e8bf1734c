/**
 * Does what a daemon cannot do without ssh credentials, for as long as a client is connected to it:
 * keeps its tunnels open, and repairs its peers.
 */
import { DAEMON_SOCKET_NAME } from '../../core/names.ts';
import type { DaemonLink } from './control-client.ts';
import { openTunnels } from './open-tunnels.ts';
import { findRepairableCluster, repairNodes } from './repairs.ts';

/** The background maintenance of a process's daemon connections. */
export interface ClusterMaintenance {
  /**
   * Records a request, and starts to maintain its link if that is new. Call this before each
   * request to a daemon. Only the first call for a link waits for tunnels.
   */
  prepare(link: DaemonLink, request: LoginSettings): Promise<void>;
  /** Returns true while the process should stay, because a repair may soon become due. */
  isWatching(): boolean;
}

/** The parts of a request that determine how to log in to other nodes. */
interface LoginSettings {
  readonly environment: NodeJS.ProcessEnv;
  readonly remoteShell: readonly string[];
}

interface MaintainedLink {
  /**
   * The login settings of the latest request. An earlier request's login session may have closed,
   * taking its credentials with it.
   */
  latestRequest: LoginSettings;
  latestRequestMs: number;
  readonly isRepairable: boolean;
  firstCheck?: Promise<void>;
}

const POLL_INTERVAL_MS = 5000;
/**
 * How long the cluster is watched after a request: long enough for a node that has just failed to
 * count as down, and for the shortest backoff.
 */
const WATCH_MS = 20_000;

/** Creates the maintenance. Each request's environment overrides `baseEnvironment` for ssh. */
export function createClusterMaintenance(baseEnvironment: NodeJS.ProcessEnv): ClusterMaintenance {
  const links = new Map<DaemonLink, MaintainedLink>();

  async function check(link: DaemonLink, state: MaintainedLink): Promise<void> {
    const { latestRequest, latestRequestMs: startedMs } = state;
    const environment = { ...baseEnvironment, ...latestRequest.environment };
    const context = { shell: latestRequest.remoteShell, environment, startedMs };
    await openTunnels(link.path, context);
    if (isWatched(link, state)) {
      link
        .nodes()
        .then((nodes) => repairNodes(nodes, context))
        .catch(() => {});
    }
  }

  function addLink(link: DaemonLink, latestRequest: LoginSettings): MaintainedLink {
    const runtime = findRepairableCluster(latestRequest.environment)?.runtime;
    const state = {
      latestRequest,
      latestRequestMs: 0,
      isRepairable: link.path === `${runtime}/${DAEMON_SOCKET_NAME}`,
    };
    const timer = setInterval(() => void check(link, state), POLL_INTERVAL_MS).unref();
    links.set(link, state);
    link.onClose(() => {
      clearInterval(timer);
      links.delete(link);
    });
    return state;
  }

  return {
    prepare(link, request) {
      const state = links.get(link) ?? addLink(link, request);
      state.latestRequest = request;
      state.latestRequestMs = Date.now();
      state.firstCheck ??= check(link, state);
      return state.firstCheck;
    },
    isWatching: () => [...links].some(([link, state]) => isWatched(link, state)),
  };
}

/**
 * Returns whether a link's nodes should be repaired now. An agent may be idle for hours, so nodes
 * are repaired only while there is work to place.
 */
function isWatched(link: DaemonLink, { isRepairable, latestRequestMs }: MaintainedLink): boolean {
  return isRepairable && (link.isWaiting() || Date.now() - latestRequestMs < WATCH_MS);
}
