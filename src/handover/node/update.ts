/** Changes a snapshot that no task is using, for `dshctl rerun --update` (`../caller/update.ts`). */
import { existsSync, mkdirSync, renameSync, rmdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { formatId } from '../../core/detached/job.ts';
import { orUndefined } from '../../core/result.ts';
import { removeTree } from '../../os/write-files.ts';
import { readDigest } from '../../project/files/digest.ts';
import { readReachableEntry } from '../../project/files/listing.ts';
import { commitSnapshot, listEnvironmentNames } from './store.ts';
import { listJobsIn } from './tasks.ts';

/**
 * Removes files, links and empty directories. A directory with results stays.
 *
 * @param linkNames These are removed only if they are links.
 */
export function removeFiles(
  root: string,
  names: readonly string[],
  linkNames: readonly string[],
): void {
  const links = linkNames.filter((name) => readReachableEntry(root, name)?.kind === 'link');
  for (const name of [...names, ...links].sort().reverse()) {
    const kind = readReachableEntry(root, name)?.kind;
    if (kind === 'directory') {
      removeTree(`${root}/${name}/__pycache__`);
      orUndefined(() => rmdirSync(`${root}/${name}`));
    } else if (kind) {
      rmSync(`${root}/${name}`);
    }
  }
}

/** Moves a snapshot's repository out of the way, and returns the directory that now has it. */
export function setRepositoryAside(root: string): string {
  const previous = locatePrevious(root);
  removeTree(previous);
  mkdirSync(previous);
  if (existsSync(`${root}/.git`)) renameSync(`${root}/.git`, `${previous}/.git`);
  return previous;
}

function locatePrevious(root: string): string {
  return join(root, '../../dsh-previous');
}

/** Returns the version and the digest of each of the names that exists. */
export function describeFiles(root: string, names: readonly string[]) {
  return names
    .flatMap((name) => readReachableEntry(root, name) ?? [])
    .map((entry) => ({
      name: entry.name,
      version: entry.version,
      digest: readDigest(root, entry),
    }));
}

/** Makes an update durable, and lets the jobs use these environments. Returns the current time. */
export async function finishUpdate(root: string, environments: readonly string[]): Promise<number> {
  removeTree(locatePrevious(root));
  const names = environments.map((path) => basename(path));
  // After a crash, the jobs may still name the earlier versions.
  commitSnapshot(root, [...listEnvironmentNames(root), ...names]);
  const ids = (await listJobsIn(root)).map(formatId);
  await callJobService({ op: 'upgrade', ids, environments });
  commitSnapshot(root, names);
  return Date.now();
}
