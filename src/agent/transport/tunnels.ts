/** Keeps the daemon's tunnels open for as long as the agent is connected to that daemon. */
import type { DaemonLink } from '../../system/control-client.ts';
import { openTunnels } from '../../system/open-tunnels.ts';
import type { JobRequest } from '../request.ts';

const POLL_INTERVAL_MS = 5000;

/**
 * Returns a function that opens any missing tunnels of a daemon. Call that function before each
 * request to the daemon. Only the first call for each daemon connection waits for the tunnels.
 * After that, the tunnels are checked periodically in the background.
 *
 * @param environment The base environment for the tunnels' ssh processes.
 */
export function createTunnelMaintainer(
  environment: NodeJS.ProcessEnv,
): (link: DaemonLink, request: JobRequest) => Promise<void> {
  const firstChecks = new WeakMap<DaemonLink, Promise<void>>();
  /**
   * The latest request on each daemon connection. Tunnels use that request's ssh credentials,
   * because an earlier request may have come from a login session that has closed, taking its
   * credentials with it.
   */
  const latestRequests = new WeakMap<DaemonLink, JobRequest>();

  function openMissingTunnels(link: DaemonLink): Promise<void> {
    const { remoteShell: shell, environment: callerEnvironment } = latestRequests.get(link)!;
    return openTunnels(link.path, { shell, environment: { ...environment, ...callerEnvironment } });
  }

  return (link, request) => {
    latestRequests.set(link, request);
    if (!firstChecks.has(link)) {
      const timer = setInterval(() => void openMissingTunnels(link), POLL_INTERVAL_MS).unref();
      link.onClose(() => clearInterval(timer));
      firstChecks.set(link, openMissingTunnels(link));
    }
    return firstChecks.get(link)!;
  };
}
