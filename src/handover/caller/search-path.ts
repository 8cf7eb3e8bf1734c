/** Decides what becomes of the caller's PATH in a handed-over job. */
import { resolve } from 'node:path';
import { findProgram, searchPath } from '../../os/processes/program-search.ts';
import { listNames } from '../../os/read-files.ts';
import { findRealPath } from '../../project/files/listing.ts';
import type { SearchPath } from '../node/job-environment.ts';
import type { Snapshot } from '../snapshot.ts';
import { isBelow, type Locator } from './locations.ts';

/** Sorts the directories of PATH, and finds the programs that the job must not take from the node. */
export function planSearchPath({ project, environments }: Snapshot, locate: Locator): SearchPath {
  const isSystem = (path: string): boolean => locate(path) === 'system';
  const isUnavailable = (path: string): boolean =>
    [path, findRealPath(path) ?? path].some((each) => locate(each) === 'missing');

  const userDirectories = searchPath
    .filter((path) => !isSystem(path))
    .map((path) => {
      if (locate(path) === 'missing') {
        return { missing: listPrograms(path).filter((name) => !isSystem(resolve(path, name))) };
      }
      // Only the project is copied in part.
      const isPartial = isBelow(project, path) && !environments.some((tree) => isBelow(tree, path));
      const names = isPartial ? listPrograms(path) : [];
      return { path, missing: names.filter((name) => isUnavailable(resolve(path, name))) };
    });
  return { userDirectories, systemDirectories: searchPath.filter(isSystem) };
}

/** Returns the programs that a local search finds in this directory, and not in an earlier one. */
function listPrograms(directory: string): string[] {
  return listNames(resolve(directory)).filter(
    (name) => findProgram(name) === resolve(directory, name),
  );
}
