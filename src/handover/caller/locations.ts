/** Tells where a job will find the file that a local path names. */
import { basename, isAbsolute, relative, resolve } from 'node:path';
import { isWithin } from '../../core/text/path.ts';
import { findProgram } from '../../os/processes/program-search.ts';
import { listMissing } from '../../project/copy/selection.ts';
import type { Tree } from '../../project/copy/tree.ts';
import { isSystemPath } from '../paths.ts';
import type { Snapshot, SnapshotRequest } from '../snapshot.ts';
import type { HandoverSession } from './session.ts';
import { comparePaths } from './shared-paths.ts';

/**
 * The source from which a job gets a path. `system` is the node's counterpart of the file. Under a
 * `missing` path, the node may have anything.
 */
export type Location = 'copied' | 'shared' | 'system' | 'missing';

/** A function that returns the location of a path. */
export type Locator = (path: string) => Location;

/**
 * Returns a locator, after asking the node about all `paths` in one request. The locator does not
 * check whether any other path is shared.
 */
export async function queryLocations(
  session: HandoverSession,
  request: SnapshotRequest,
  { project, environments }: Snapshot,
  paths: readonly string[],
): Promise<Locator> {
  const sharing = await comparePaths(session, paths.filter(isAbsolute));
  const nodeDirectories = listNodeDirectories(request);
  return (path) => {
    const enclosing = [project, ...environments].filter((tree) => isBelow(tree, path));
    if (enclosing.length > 0) {
      return enclosing.some((tree) => contains(tree, path)) ? 'copied' : 'missing';
    }
    if (sharing.get(path) === 'shared') return 'shared';
    if (isSystemPath(path)) return 'system';
    if (nodeDirectories.some((each) => isWithin(path, each))) return 'shared';
    return request.usesNodeSystem && isInSearchPath(path) ? 'system' : 'missing';
  };
}

/** Returns whether a path is a program that PATH selects. */
export function isInSearchPath(path: string): boolean {
  return findProgram(basename(path)) === path;
}

/** Returns the paths of `--node-dir` and DSH_NODE_DIRS. */
export function listNodeDirectories({ nodeDirectories }: SnapshotRequest): string[] {
  return [...nodeDirectories, ...splitVariable('DSH_NODE_DIRS')].map((path) => resolve(path));
}

/** Returns the entries of a variable such as PYTHONPATH. */
export function splitVariable(name: string): string[] {
  return process.env[name]?.split(':').filter(Boolean) ?? [];
}

/** Returns whether a path is in a tree. Unlike `contains`, this includes the files that are not copied. */
export function isBelow(tree: Tree, path: string): boolean {
  return findName(tree, path) !== undefined;
}

/** Returns whether the copy of a tree has a path. A directory that is left empty does not count. */
export function contains(tree: Tree, path: string): boolean {
  const wanted = findName(tree, path);
  if (wanted === undefined) return false;
  if (wanted === '.') return true;
  const hasEntry = tree.entries.some(
    ({ name, kind }) => isWithin(name, wanted) || (kind === 'link' && isWithin(wanted, name)),
  );
  if (hasEntry || !tree.directories.includes(wanted)) return hasEntry;
  return !listMissing(tree).some((name) => isWithin(name, wanted));
}

/** Returns the ignored file or directory that keeps a path out of a tree's copy, or else the path. */
export function findOmittedAncestor(tree: Tree, path: string): string {
  const wanted = findName(tree, path) ?? path;
  const omitted = listMissing(tree).find((name) => isWithin(wanted, name));
  return omitted === undefined ? path : resolve(tree.root, omitted);
}

function findName({ root, alias }: Tree, path: string): string | undefined {
  const top = [root, alias].find((each) => isWithin(resolve(path), each));
  if (top === undefined) return undefined;
  return relative(top, path) || '.';
}
