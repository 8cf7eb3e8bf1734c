/**
 * Finds the results that would turn a directory into something that git takes for a repository. git
 * would then obey a `config` in it, which can name programs. This file touches no filesystem.
 */
import { basename, dirname } from 'node:path';
import { joinName, listAllAncestors } from '../files/names.ts';
import { type InstallStep, selectEntries, selectNames } from './install-plan.ts';

/** The reason for refusing such a result. */
export const REPOSITORY_REASON = 'git would take its directory for a repository';

/**
 * The pattern of the names that make up a repository. It ignores case, as some filesystems do. The
 * source is `is_git_directory` in git's setup.c.
 */
const PART = /^(?:HEAD|objects|refs|commondir)$/i;

/**
 * Returns the names to refuse, with all that is below them. Call it again on the remaining steps,
 * because a refused HEAD may leave the user's own in place.
 *
 * @param existsLocally Whether the target has anything under a name.
 */
export function findRepositoryParts(
  steps: readonly InstallStep[],
  existsLocally: (name: string) => boolean,
): string[] {
  const installs = selectEntries(steps, 'install');
  const files = installs.filter(({ kind }) => kind !== 'directory').map(({ name }) => name);
  const directories = [
    ...installs.filter(({ kind }) => kind === 'directory').map(({ name }) => name),
    ...listAllAncestors(installs.map(({ name }) => name)),
  ];
  const removed = new Set(selectNames(steps, 'remove'));
  const remains = (name: string): boolean => existsLocally(name) && !removed.has(name);
  const isPart = (name: string): boolean => PART.test(basename(name));
  const added = [
    ...files.filter(isPart),
    ...new Set(directories.filter((name) => isPart(name) && !isHead(name) && !remains(name))),
  ];

  const addedKeys = new Set(added.map((name) => name.toLowerCase()));
  function isRepository(directory: string): boolean {
    const has = (part: string): boolean => {
      const name = joinName(directory, part);
      return addedKeys.has(name.toLowerCase()) || remains(name);
    };
    return has('HEAD') && (has('commondir') || (has('objects') && has('refs')));
  }

  const parts = added.filter((name) => isRepository(dirname(name)));
  const heads = parts.filter(isHead);
  return heads.length > 0 ? heads : parts;
}

function isHead(name: string): boolean {
  return basename(name).toUpperCase() === 'HEAD';
}
