/**
 * Chooses the place of a container's job store. A restart erases /var/tmp there, so the database and
 * the logs lie below XDG_DATA_HOME, and the job directory has links to them.
 *
 * Containers may share a volume, and get a new host name at each start. So a store is named after
 * the node, as the caller calls it in its job IDs.
 */
import { lstatSync, realpathSync, symlinkSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { JOB_STORES_NAME, TARGET_NODE_VARIABLE } from '../core/names.ts';
import { orUndefined } from '../core/result.ts';
import { isOnContainerDisk } from '../os/mounts/container-disk.ts';
import { getLocalMounts } from '../os/mounts/local-mounts.ts';
import { demoDirectory, privatePaths } from './private-directory.ts';

/** The variable by which a caller tells a container where its store is, after a restart too. */
export const JOB_HOME_VARIABLE = 'DSH_JOB_HOME';

/** The store of the commands that are typed in the container itself. */
const LOCAL_NAME = 'local';

/** Returns the place for a node's store. */
export function formatJobHome(dataHome: string, node = LOCAL_NAME): string {
  return `${dataHome}/${JOB_STORES_NAME}/${encodeURIComponent(node)}`;
}

/** Returns where the store belongs, or undefined unless that is a container's volume. */
export function findJobHome(): string | undefined {
  const home = readRequestedHome();
  if (home === undefined || demoDirectory) return undefined;
  const { mounts } = getLocalMounts();
  const isErasable = (path: string): boolean =>
    isOnContainerDisk(orUndefined(() => realpathSync(path)) ?? path, mounts);
  if (!isErasable(dirname(privatePaths.persistent()))) return undefined;
  return isErasable(dirname(dirname(home))) ? undefined : home + getStoreSuffix();
}

function readRequestedHome(): string | undefined {
  const { env } = process;
  // A forwarded dshctl has the caller's XDG_DATA_HOME.
  const dataHome = env[TARGET_NODE_VARIABLE] ? undefined : env['XDG_DATA_HOME'];
  return (
    env[JOB_HOME_VARIABLE] || (dataHome?.startsWith('/') ? formatJobHome(dataHome) : undefined)
  );
}

function getStoreSuffix(): string {
  return basename(privatePaths.jobs()).slice('jobs'.length);
}

/** Lets both the caller and local commands find the store in use, whoever comes first after a restart. */
export function addAliases(store: string, home: string): void {
  if (dirname(store) !== dirname(home)) return;
  for (const alias of [home, `${dirname(home)}/${LOCAL_NAME}${getStoreSuffix()}`]) {
    if (lstatSync(alias, { throwIfNoEntry: false })) continue;
    // Some network volumes have no symbolic links.
    orUndefined(() => symlinkSync(basename(store), alias));
  }
}
