/**
 * The per-user directories. Their names are predictable, so another user may have created them first. No other
 * TypeScript file spells these paths. The counterparts are `native/common/private-directory.h` and, for the shell,
 * `src/core/text/private-directory-shell.ts`.
 */
import { chmodSync, lstatSync, mkdirSync, type Stats } from 'node:fs';
import { homedir, hostname } from 'node:os';

const uid = process.getuid!();
const { env } = process;

/** Each function returns an unchecked path. Pass it to `openOwnDirectory` before reading or writing there. */
export const ownPaths = {
  /** A single-user cluster with its key, socket and programs. */
  temporary: () => `/tmp/dsh-${uid}`,
  /** Detached jobs, and the cache of file contents. */
  persistent: () => `/var/tmp/dsh-${uid}`,
  slurm: () => env['DSH_SLURM_SPOOL'] || `${homedir()}/.local/state/dsh/slurm/${hostname()}`,
  /** The manifests of `dshctl shims`, and the default directories of the shims. */
  shims: () => `${env['XDG_DATA_HOME'] || `${homedir()}/.local/share`}/dsh-shims`,
  lab: () => (env['XDG_RUNTIME_DIR'] ? `${env['XDG_RUNTIME_DIR']}/dsh-lab` : `/tmp/dsh-lab-${uid}`),
} as const;

/**
 * Checks that `path` is a directory rather than a symbolic link, belongs to this user and has mode 0700. With
 * `create`, a missing directory is created first.
 *
 * Returns `path`, or undefined if it does not exist. In that case, read nothing there: another user could
 * create it at any moment. Throws an Error of one line if the directory is unsafe.
 */
export function openOwnDirectory(path: string, { create = false } = {}): string | undefined {
  // chmod, because a umask such as 0277 also removes the owner's permissions.
  if (create && !readStats(path) && mkdirSync(path, { recursive: true, mode: 0o700 })) {
    chmodSync(path, 0o700);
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

function readStats(path: string): Stats | undefined {
  return lstatSync(path, { throwIfNoEntry: false });
}

/** Returns whether `path` is, or is below, the persistent directory of any user. */
export function isInPersistentDirectory(path: string): boolean {
  return /^\/var\/tmp\/dsh-\d+(?:\/|$)/.test(path);
}
