/** Finds a project's root, and the names that it and its files go by. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, dirname, relative, resolve } from 'node:path';
import { isWithin } from '../../core/text/path.ts';
import { findRealPath } from '../files/listing.ts';
import { listAncestors } from '../files/names.ts';

/**
 * Returns the root of the enclosing git repository, or else the working directory.
 *
 * @throws If that is the home directory or one of its parents, which nobody means to copy.
 */
export function findProjectRoot(): string {
  const root = findRepository(process.cwd()) ?? process.cwd();
  if (!containsHome(root)) return root;
  throw new Error(`dsh would copy all of ${root}; change to a project, or run git init in it`);
}

/** Returns whether a directory is the home directory or one of its parents. */
export function containsHome(path: string): boolean {
  return path === '/' || isWithin(findRealPath(homedir()) ?? homedir(), path);
}

/** Returns the top of the repository that an absolute path is in, if there is one. */
export function findRepository(path: string): string | undefined {
  if (path === '/') return undefined;
  return isRepository(path, '.') ? path : findRepository(dirname(path));
}

/** Returns whether a directory of a project is the top of a repository. */
export function isRepository(root: string, name: string): boolean {
  return existsSync(`${root}/${name}/.git`);
}

/** Returns a project's root as $PWD spells it, which may be through a link. */
export function findAlias(root: string): string {
  const alias = resolve(process.env['PWD'] ?? '', relative('.', root));
  return findRealPath(alias) === root ? alias : root;
}

/** Returns the name of a project's copy on a node. It is one word in any shell. */
export function toCopyName(root: string): string {
  return basename(root).replaceAll(/[^\p{L}\p{N}_.-]/gu, '_');
}

/**
 * Returns the name in a project of an absolute path, or undefined if it is outside. Links may lead
 * to the project, but none in it is followed.
 */
export function findProjectName(root: string, path: string): string | undefined {
  const top = [...listAncestors(path).slice(1), path].find((each) => findRealPath(each) === root);
  return top === undefined ? undefined : relative(top, path) || '.';
}
