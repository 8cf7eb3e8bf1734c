/** Connects dshctl to the local daemon. */
import { explainUnknownNode } from '../../core/cluster/cluster.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import { connectDaemon, type DaemonLink, daemonSocketPaths } from './control-client.ts';
import { openTunnels } from './open-tunnels.ts';
import { verifyPrivateDirectory, privatePaths } from '../../installation/private-directory.ts';
import { connectOrStartDaemon } from './repairs.ts';
import { exitError, dshctlStatuses } from '../../cli/exit-status.ts';
import { splitRemoteShellCommand } from '../../ssh/shell-options.ts';

/**
 * Calls `use` with a connection to the local daemon, and closes the connection afterward.
 *
 * @throws If no daemon is running. dshctl then exits with status 3.
 */
export async function withDaemon<Value>(
  use: (daemon: DaemonLink) => Promise<Value>,
): Promise<Value> {
  const paths = daemonSocketPaths(process.env);
  const daemon = await connectOrStartDaemon(process.env, paths);
  if (!daemon) {
    // `connectDaemon` ignores a socket in the user's private directory (/tmp/dsh-UID) if that
    // directory has the wrong owner or mode. In that case, the next line throws a more helpful
    // error.
    if (paths.length > 1) verifyPrivateDirectory(privatePaths.temporary());
    const locations = paths.join(' or ');
    const fix = 'start your cluster with dshctl up, or create one with dshctl up HOST...';
    throw exitError(`dshd is not running at ${locations}; ${fix}`, dshctlStatuses.noDaemon);
  }

  try {
    await openTunnels(daemon.path, { shell: splitRemoteShellCommand(), environment: process.env });
    return await use(daemon);
  } finally {
    daemon.close();
  }
}

/**
 * Returns the named node, or the local node if `name` is undefined.
 *
 * @throws A usage error if there is no such node.
 */
export async function findNode(daemon: DaemonLink, name: string | undefined): Promise<NodeStatus> {
  const nodes = await daemon.nodes();
  const found = nodes.find((node) => (name === undefined ? node.self : node.name === name));
  if (found) return found;
  const names = nodes.map((node) => node.name);
  throw exitError(explainUnknownNode(name!, names), dshctlStatuses.usage);
}

/** Queries the local daemon without starting it. Returns undefined if there is none, or on failure. */
export async function tryQueryDaemon<Value>(
  query: (daemon: DaemonLink) => Promise<Value>,
): Promise<Value | undefined> {
  const daemon = await connectDaemon();
  if (!daemon) return undefined;
  const value = await query(daemon).catch(() => undefined);
  daemon.close();
  return value;
}
