/** While the agent talks to a daemon, it opens the tunnels that the daemon lacks. */
import type { DaemonLink } from '../../system/control-client.ts';
import { openTunnels } from '../../system/open-tunnels.ts';
import type { JobRequest } from '../request.ts';

const LOOK_MS = 5000;

/** Call the result before each question. Only the first ones on a connection wait. */
export function createTunnelKeeper(
  environment: NodeJS.ProcessEnv,
): (link: DaemonLink, request: JobRequest) => Promise<void> {
  const firstLooks = new WeakMap<DaemonLink, Promise<void>>();
  /** The keys of an earlier call may have ended with its login. */
  const latest = new WeakMap<DaemonLink, JobRequest>();

  function look(link: DaemonLink): Promise<void> {
    const { remoteShell: shell, variables } = latest.get(link)!;
    return openTunnels(link.path, { shell, environment: { ...environment, ...variables } });
  }

  return (link, request) => {
    latest.set(link, request);
    if (!firstLooks.has(link)) {
      const timer = setInterval(() => void look(link), LOOK_MS).unref();
      link.onClose(() => clearInterval(timer));
      firstLooks.set(link, look(link));
    }
    return firstLooks.get(link)!;
  };
}
