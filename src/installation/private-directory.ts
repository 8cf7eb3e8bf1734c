/**
 * Locates and verifies the user's private directories. Their names are predictable, so another user
 * may have created them first.
 *
 * No other TypeScript file spells out these paths. The counterparts are
 * `native/common/private-directory.h` and, for the shell, `src/core/text/private-directory-shell.ts`.
 */
import { chmodSync, existsSync, lstatSync, mkdirSync, type Stats } from 'node:fs';
import { homedir, hostname } from 'node:os';
import { NODE_ROOT } from '../core/names.ts';
import { orUndefined } from '../core/result.ts';

const uid = process.getuid!();
const { env } = process;

/** dsh's state, relative to the home directory. */
export const HOME_STATE_DIRECTORY = '.local/state/dsh';

/** The configuration of single-user clusters, relative to the home directory. */
export const HOME_CONFIG_DIRECTORY = '.config/dsh';

/** The list of trusted hosts, relative to the home directory. */
export const HOME_TRUST_LIST = `${HOME_CONFIG_DIRECTORY}/trusted-hosts`;

/** The temporary directory of `npm run demo`, if this process runs in its simulated cluster. */
export const demoDirectory = env['DSH_DEMO'] || undefined;

/** Returns the directory to which the state and the snapshots are relative. The demo has its own. */
export function getStateHome(home = homedir()): string {
  return demoDirectory ?? home;
}

/**
 * The paths of the private directories. Each function returns an unchecked path, so pass it to
 * `verifyPrivateDirectory` before reading or writing in it.
 */
export const privatePaths = {
  /** The sockets and other runtime files of a single-user cluster. */
  temporary: () => `/tmp/dsh-${uid}`,
  /** The agent's socket, if XDG_RUNTIME_DIR is private. Otherwise it is in `temporary`. */
  runtime: () => `${env['XDG_RUNTIME_DIR']}/dsh`,
  /** Detached jobs, the cache of file contents, and the programs that dsh has installed. */
  persistent: () => `/var/tmp/dsh-${uid}`,
  /**
   * The programs that dsh has installed, if neither /var/tmp nor /tmp can hold them. Hosts may
   * share the home directory.
   */
  home: () => `${homedir()}/${HOME_STATE_DIRECTORY}/programs/${hostname()}`,
  /** The job service's database, socket and logs. Verify `persistent` first. */
  jobs: () => {
    const suffix = env['DSH_JOB_STORE'] ? `-${env['DSH_JOB_STORE']}` : '';
    return `/var/tmp/dsh-${uid}/jobs${suffix}`;
  },
  /** The state of test clusters. */
  lab: () => (env['XDG_RUNTIME_DIR'] ? `${env['XDG_RUNTIME_DIR']}/dsh-lab` : `/tmp/dsh-lab-${uid}`),
} as const;

/**
 * The entries of `privatePaths.persistent` and `privatePaths.home` that dsh can create again: its
 * programs and caches. Only these are deleted when dsh leaves a host.
 */
export const DISPOSABLE_NAMES = [
  'bin',
  'lib',
  'share',
  'archives',
  'compiled',
  'files',
  'history',
  'profiles',
  'notices',
];

/**
 * Checks that `path` is a directory rather than a symbolic link, belongs to this user and has mode
 * 0700. With `create`, a missing directory is created first.
 *
 * @returns `path`, or undefined if it does not exist. In that case read nothing below `path`,
 *   because another user could create the directory at any moment.
 * @throws A one-line error if the directory is not private.
 */
export function verifyPrivateDirectory(path: string, { create = false } = {}): string | undefined {
  if (create && !readStats(path)) {
    const createdPath = mkdirSync(path, { recursive: true, mode: 0o700 });
    // The chmod is needed because a umask such as 0277 also removes the owner's permissions.
    if (createdPath) chmodSync(path, 0o700);
  }

  const stats = readStats(path);
  if (!stats) return undefined;
  if (!stats.isDirectory()) throw new Error(`${path} is not a directory; remove it`);
  if (stats.uid !== uid) {
    throw new Error(`${path} belongs to user ${stats.uid}, not to you (${uid}); remove it`);
  }

  const mode = (stats.mode & 0o777).toString(8);
  if (mode === '700') return path;
  throw new Error(
    `${path} has mode 0${mode}; expected 0700: check its contents, then chmod 700 ${path}`,
  );
}

/** Returns `path` if it is a private directory. One that another user has planted counts as missing. */
export function findPrivateDirectory(path: string): string | undefined {
  return orUndefined(() => verifyPrivateDirectory(path));
}

function readStats(path: string): Stats | undefined {
  return lstatSync(path, { throwIfNoEntry: false });
}

/**
 * Returns whether this process belongs to a remote command with file forwarding. If so,
 * `privatePaths.persistent` is the caller's directory, which the export policy protects.
 */
export function isInRemoteCommand(): boolean {
  return existsSync(NODE_ROOT);
}

/** Returns whether `path` is, or is below, any user's `privatePaths.persistent` directory. */
export function isInPersistentDirectory(path: string): boolean {
  return /^\/var\/tmp\/dsh-\d+(?:\/|$)/.test(path);
}
