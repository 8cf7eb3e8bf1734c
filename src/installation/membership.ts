/**
 * Finds the clusters to which `dshctl up` has added this account on this host.
 *
 *     CONFIG/cluster, CONFIG/key   read by dshd
 *     CONFIG/up.json               the cluster's ID and port (`src/dshctl/setup/cluster-config.ts`)
 *     CONFIG/nodes/NAME            one membership record for each host that shares CONFIG
 *     RUNTIME/started.json         which cluster's daemon was started, and on which port
 *
 * CONFIG is ~/.config/dsh, and RUNTIME is the temporary private directory, which also holds the
 * daemon's socket. The first cluster is the _default_, which `dsh` uses on this host. Any other has
 * the subdirectory `clusters/ID` in both.
 */
import { existsSync, statSync } from 'node:fs';
import { homedir, hostname } from 'node:os';
import { dirname } from 'node:path';
import * as v from 'valibot';
import { nameInLine, parseNodes } from '../core/cluster/cluster-edits.ts';
import { DAEMON_SOCKET_NAME } from '../core/names.ts';
import { orUndefined } from '../core/result.ts';
import { type Infer, unsigned } from '../core/schema.ts';
import { findPrivateDirectory, HOME_CONFIG_DIRECTORY, privatePaths } from './private-directory.ts';
import { listNames, readCache, readText } from '../os/read-files.ts';
import { defineRecordFormat } from './record-format.ts';

/** Where one cluster keeps its files on this host. */
export interface ClusterDirectories {
  /**
   * The kind of cluster. A `temporary` cluster, as in a Slurm job, keeps all its files in the
   * runtime directory.
   */
  readonly scope: 'system' | 'home' | 'temporary';
  readonly config: string;
  readonly runtime: string;
  readonly isDefault: boolean;
}

/** This host's part in a cluster. It lasts from `dshctl up` until `dshctl down`. */
export interface Membership extends ClusterDirectories, MembershipRecord {
  /** This host's node name. */
  readonly name: string;
}

/** The content of `CONFIG/nodes/NAME`. */
export type MembershipRecord = Infer<typeof membershipSchema>;

/** Validates a cluster ID, which becomes part of paths and shell commands. */
export const clusterIdSchema = v.pipe(v.string(), v.regex(/^[0-9a-f]{12}$/));

const membershipSchema = v.object({
  clusterId: clusterIdSchema,
  hostname: v.string(),
  machineId: v.string(),
  /** The installation from which the daemon was last started. */
  prefix: v.string(),
  isInSlurmJob: v.boolean(),
});

/** The format of `CONFIG/nodes/NAME`. The scripts in packaging/host search its text. */
export const membershipFormat = defineRecordFormat<MembershipRecord>({
  format: 1,
  schema: membershipSchema,
  migrations: { 0: membershipSchema },
  mode: 0o644,
  advise: () => 'delete it, and run dshctl up',
});

/** The content of `RUNTIME/started.json`. */
type StartRecord = Infer<typeof startSchema>;

const startSchema = v.object({
  clusterId: clusterIdSchema,
  port: unsigned,
  policyModifiedMs: v.optional(v.number()),
});

/**
 * Returns the membership of the cluster that `dsh` uses: the default, or that of DSH_SOCKET.
 *
 * @throws If a record cannot be read.
 */
export function findMembership({ DSH_SOCKET }: NodeJS.ProcessEnv): Membership | undefined {
  return listMemberships().find(({ runtime, isDefault }) =>
    DSH_SOCKET ? DSH_SOCKET === `${runtime}/${DAEMON_SOCKET_NAME}` : isDefault,
  );
}

/** Returns the node names in the cluster file, for use while dshd does not respond, or undefined without a cluster. */
export function readConfiguredNodes(environment: NodeJS.ProcessEnv): string[] | undefined {
  return readClusterText(environment)?.split('\n').map(nameInLine).filter(Boolean);
}

/** Returns the ssh destination that the cluster file gives a node, or else its name. */
export function findDestination(name: string, environment: NodeJS.ProcessEnv): string {
  const nodes = orUndefined(() => parseNodes(readClusterText(environment) ?? ''));
  return nodes?.find((each) => each.name === name)?.destination ?? name;
}

function readClusterText(environment: NodeJS.ProcessEnv): string | undefined {
  const membership = orUndefined(() => findMembership(environment));
  return readText(`${(membership ?? getClusterDirectories('system')).config}/cluster`);
}

/** Returns all memberships of this account on this host. */
export function listMemberships(): readonly Membership[] {
  return listClusterDirectories().flatMap((directories) => {
    const all = readMemberships(directories);
    // DHCP may rename a laptop. Cloned hosts have the same machine ID, but then share their home.
    const isRenamed = ({ machineId }: Membership): boolean =>
      all.length === 1 && machineId !== '' && machineId === readMachineId();
    return all.find((each) => each.hostname === hostname() || isRenamed(each)) ?? [];
  });
}

/**
 * Returns the memberships of all hosts that share these directories. Inside a remote command, the
 * export policy may hide the caller's, so a directory that cannot be listed has none.
 *
 * @throws If a record cannot be read.
 */
export function readMemberships(directories: ClusterDirectories): readonly Membership[] {
  return listNames(`${directories.config}/nodes`)
    .filter(isMembershipName)
    .flatMap((name) => {
      const record = membershipFormat.read(`${directories.config}/nodes/${name}`);
      return record ? { ...directories, ...record, name } : [];
    });
}

/** Returns whether a name in `CONFIG/nodes` is a record's, and not a temporary file or an editor's backup. */
export function isMembershipName(name: string): boolean {
  return !name.startsWith('.') && !name.endsWith('~');
}

/** Returns the trustworthy directories that may hold a cluster, in order of precedence. */
export function listClusterDirectories(): readonly ClusterDirectories[] {
  const scopes: ClusterDirectories['scope'][] = [];
  if (findPrivateDirectory(privatePaths.temporary())) scopes.push('temporary');
  if (isHomeOwned()) scopes.push('home');
  if (process.getuid!() === 0) scopes.push('system');

  return scopes.flatMap((scope) => {
    const first = getClusterDirectories(scope);
    return [
      first,
      ...listNames(`${first.config}/clusters`).map((id) => getClusterDirectories(scope, id)),
    ];
  });
}

/** Returns the directories of the default cluster, or with `id`, those of an additional one. */
export function getClusterDirectories(
  scope: ClusterDirectories['scope'],
  id?: string,
): ClusterDirectories {
  if (scope === 'system') {
    return { scope, config: '/etc/dsh', runtime: '/run/dsh', isDefault: true };
  }
  const suffix = id === undefined ? '' : `/clusters/${id}`;
  const runtime = privatePaths.temporary() + suffix;
  const config = scope === 'home' ? `${homedir()}/${HOME_CONFIG_DIRECTORY}${suffix}` : runtime;
  return { scope, config, runtime, isDefault: id === undefined };
}

/** Returns false if the home directory is missing or someone else's, as `/tmp` is in some containers. */
export function isHomeOwned(): boolean {
  return orUndefined(() => statSync(homedir()).uid) === process.getuid!();
}

/** Returns the ID of the single-user cluster that `dsh` uses. Never waits for an NFS home. */
export function findClusterId({ DSH_SOCKET }: NodeJS.ProcessEnv): string | undefined {
  return readStartRecord(DSH_SOCKET ? dirname(DSH_SOCKET) : privatePaths.temporary())?.clusterId;
}

/** Reads the start record in a runtime directory. */
export function readStartRecord(runtime: string): StartRecord | undefined {
  if (!findPrivateDirectory(runtime)) return undefined;
  return readCache(startSchema, `${runtime}/started.json`);
}

/**
 * Returns whether dsh may start a member's daemon unasked. It may not if Slurm or systemd is in
 * charge, or if someone has stopped a system-wide daemon since the last boot. A daemon that is stopped
 * removes its pid file, whereas one that crashes does not.
 */
export function mayRestartDaemon({ scope, runtime, isInSlurmJob }: Membership): boolean {
  if (isInSlurmJob) return false;
  if (scope !== 'system') return true;
  if (hasSystemd()) return false;
  const wasStopped = existsSync(runtime) && !existsSync(`${runtime}/dshd.pid`);
  return !wasStopped;
}

/** Returns whether systemd is this host's init system. */
export function hasSystemd(): boolean {
  return existsSync('/run/systemd/system');
}

/** Returns the content of machine-id(5), or ''. */
export function readMachineId(): string {
  return readText('/etc/machine-id')?.trim() ?? '';
}
