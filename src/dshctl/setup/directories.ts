/** Decides where a cluster's files are on this host, so that no cluster replaces another's. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { DAEMON_SOCKET_NAME } from '../../core/names.ts';
import {
  type ClusterDirectories,
  getClusterDirectories,
  isHomeOwned,
  listClusterDirectories,
  listMemberships,
  type Membership,
  readMemberships,
  readStartRecord,
} from '../../installation/membership.ts';
import { isWritable, listNames } from '../../os/read-files.ts';
import { hasClusterFiles, readClusterState } from './cluster-config.ts';
import { findDaemons } from './processes.ts';
import type { StartRequest } from './protocol.ts';

/**
 * Returns the directories for a cluster that this host is joining, or belongs to.
 *
 * @throws If the host belongs to another system-wide cluster. There can be only one.
 */
export function chooseDirectories(request: StartRequest): ClusterDirectories {
  const { cluster, name, isInSlurmJob } = request;
  const existing = findNodeMembership(cluster.id, name);
  if (existing) return existing;
  if (cluster.isSystem && process.getuid!() === 0) return chooseSystemDirectories(request);

  const scope = isInSlurmJob || !isHomeUsable() ? 'temporary' : 'home';
  const defaults = getClusterDirectories(scope);
  if (request.isLocal || isAvailable(defaults, cluster.id)) return defaults;
  return getClusterDirectories(scope, cluster.id);
}

function chooseSystemDirectories({ cluster, isLocal }: StartRequest): ClusterDirectories {
  const system = getClusterDirectories('system');
  if (isLocal || readMemberships(system).every(({ clusterId }) => clusterId === cluster.id)) {
    return system;
  }
  throw new Error(
    'it belongs to another system-wide cluster; remove it from that with dshctl down',
  );
}

/** Returns the membership of a cluster's node, whatever this host is called now. */
export function findNodeMembership(clusterId: string, name: string): Membership | undefined {
  return listClusterDirectories()
    .flatMap(readMemberships)
    .find((each) => each.clusterId === clusterId && each.name === name);
}

/** Returns the directories whose configuration is that of a cluster. */
export function findConfigs(clusterId: string): readonly ClusterDirectories[] {
  return listClusterDirectories().filter(
    ({ config }) => readClusterState(config)?.id === clusterId,
  );
}

/** Returns the ID of the single-user cluster that a runtime directory belongs to. */
export function findRuntimeOwner(runtime: string): string | undefined {
  return (
    readStartRecord(runtime)?.clusterId ??
    listMemberships().find((each) => each.runtime === runtime)?.clusterId ??
    readClusterState(runtime)?.id
  );
}

function isHomeUsable(): boolean {
  if (!isHomeOwned()) return false;
  let directory = getClusterDirectories('home').config;
  while (!existsSync(directory)) directory = dirname(directory);
  return isWritable(directory);
}

/** Returns whether a cluster can become this account's default without displacing anything. */
function isAvailable({ config, runtime }: ClusterDirectories, clusterId: string): boolean {
  // Reading a directory makes an NFS client notice the files that another node has just created.
  for (const directory of [dirname(config), config]) listNames(directory);
  if (hasClusterFiles(config) && readClusterState(config)?.id !== clusterId) return false;
  if (process.getuid!() === 0 && hasClusterFiles(getClusterDirectories('system').config)) {
    return false;
  }
  const owner = findRuntimeOwner(runtime);
  return owner === undefined
    ? findDaemons(`${runtime}/${DAEMON_SOCKET_NAME}`).length === 0
    : owner === clusterId;
}
