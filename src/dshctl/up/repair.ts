/**
 * Implements `dshctl __repair`, which `src/system/repairs.ts` runs for nodes whose daemon is down or
 * outdated. Unlike `dshctl up`, it never adds a host to the cluster or changes its cluster file.
 */
import pMap from 'p-map';
import { connectDaemon } from '../../system/control-client.ts';
import { findMembership, type Membership } from '../../system/membership.ts';
import { openTunnels } from '../../system/open-tunnels.ts';
import { updateAttempt } from '../../system/repairs.ts';
import { CONNECTIONS_MAX, type Host } from '../remote-command.ts';
import type { RemoteShell } from '../remote-shell.ts';
import { installOnHost } from './install.ts';
import { OfflineError, planInstall, probeHost } from './preflight.ts';
import { startDaemon } from './run-setup.ts';
import { ALREADY_RUNNING } from './setup/protocol.ts';

/** Nobody waits for a remote node, and an installation over a slow link takes minutes. */
const REMOTE_TIMEOUT_MS = 600_000;
const LOCAL_TIMEOUT_MS = 60_000;
const UNHEARD_PROBLEM = 'its dshd is running, but its reports do not arrive; run dshctl up';

/** Repairs the named nodes, and records the outcomes. `argv` is the remote shell. */
export async function repair(argv: readonly string[], names: readonly string[]): Promise<void> {
  const membership = findMembership(process.env);
  if (!membership) return;
  for (const name of names) updateAttempt(name, { pid: process.pid });
  const daemon = await connectDaemon();
  const nodes = await daemon?.nodes().finally(daemon.close);
  const repairOne = async (name: string): Promise<void> => {
    const isLocal = name === membership.name;
    const { destination = name } = nodes?.find((node) => node.name === name) ?? {};
    const shell = { argv, timeoutMs: isLocal ? LOCAL_TIMEOUT_MS : REMOTE_TIMEOUT_MS };
    try {
      const summary = await repairHost({ name, destination, isLocal }, shell, membership);
      updateAttempt(
        name,
        summary === ALREADY_RUNNING && !isLocal ? { problem: UNHEARD_PROBLEM } : {},
      );
    } catch (error) {
      return updateAttempt(
        name,
        error instanceof OfflineError ? {} : { problem: (error as Error).message },
      );
    }
    if (daemon && !isLocal)
      await openTunnels(daemon.path, {
        shell: argv,
        environment: process.env,
        retriesFailedNodes: true,
      });
  };
  await pMap(names, repairOne, { concurrency: CONNECTIONS_MAX });
}

async function repairHost(
  host: Host,
  shell: RemoteShell,
  { clusterId, scope }: Membership,
): Promise<string> {
  const isSystem = scope === 'system';
  const probed = await probeHost(host, shell, { id: clusterId, isSystem });
  if (!probed.membership) throw new Error('it has left the cluster; run dshctl up to add it again');
  const install = planInstall(probed, 'version');
  // Other users depend on a system-wide installation, so only an explicit command changes it.
  if (isSystem && !install.isInstalled) throw new Error('its dsh is outdated; run dshctl up');
  await installOnHost(host, shell, install);
  return startDaemon(host, shell, {
    op: 'restart',
    clusterId,
    name: host.name,
    prefix: install.prefix,
  });
}
