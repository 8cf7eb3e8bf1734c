/** Connects to this machine's daemon, which most subcommands ask. */
import { explainUnknownNode } from '../core/cluster/cluster.ts';
import type { NodeView } from '../core/wire/control.ts';
import { connectDaemon, type DaemonLink, daemonSocketPath } from '../system/control-client.ts';
import { openTunnels } from '../system/open-tunnels.ts';
import { openOwnDirectory, ownPaths } from '../system/private-directory.ts';
import { exitStatuses, failure, splitShellCommand } from './exit-status.ts';

/** Closes the connection when `ask` is done. Throws if no daemon answers. */
export async function withDaemon<Answer>(
  ask: (daemon: DaemonLink) => Promise<Answer>,
): Promise<Answer> {
  const paths = daemonSocketPath(process.env);
  const daemon = await connectDaemon(paths);
  if (!daemon) {
    // An unsafe directory was skipped, and is the likelier cause.
    if (paths.length > 1) openOwnDirectory(ownPaths.temporary());
    const where = paths.join(' or ');
    const fix = 'start it (systemctl start dshd, or dshd -b), or make a cluster: dshctl up HOST...';
    throw failure(`no dshd answers at ${where}; ${fix}`, exitStatuses.noDaemon);
  }
  try {
    await openTunnels(daemon.path, { shell: splitShellCommand(), environment: process.env });
    return await ask(daemon);
  } finally {
    daemon.close();
  }
}

/** Finds the node with that name, or this machine if there is no name. Throws if the node does not exist. */
export async function findNode(daemon: DaemonLink, name: string | undefined): Promise<NodeView> {
  const nodes = await daemon.nodes();
  const found = nodes.find((node) => (name === undefined ? node.self : node.name === name));
  if (found) return found;
  const names = nodes.map((node) => node.name);
  throw failure(explainUnknownNode(name!, names), exitStatuses.misuse);
}
