/**
 * The local directories that get the results of handed-over jobs. An ignore file hides each from git,
 * and tells both copying modes to leave it out, even in a project without git.
 */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { orUndefined } from '../../core/result.ts';
import { isWithin } from '../../core/text/path.ts';
import { readText } from '../../os/read-files.ts';
import { hasCode } from '../../os/system-error.ts';
import { isInRepository } from '../files/git.ts';

/** The parent of all results, at the top of the project, unless the user passes `--into`. */
export const RESULTS_PARENT_NAME = 'dsh-results';

/** The name of the ignore file. */
export const IGNORE_FILE_NAME = '.gitignore';

const IGNORE_FILE_TEXT = '# Created by dshctl fetch.\n*\n';

/**
 * Creates a new directory for one job's results, and returns its path, free of symbolic links.
 *
 * @param parent Is created if necessary.
 * @param name Gets a suffix such as `.2` if it is taken.
 * @param project The root of the job's project.
 * @throws If a directory or the ignore file cannot be created.
 */
export function createResultsDirectory(parent: string, name: string, project: string): string {
  if (!existsSync(parent)) {
    mkdirSync(parent, { recursive: true });
    writeIgnoreFile(parent);
  }
  const path = createUnusedDirectory(`${realpathSync.native(parent)}/${name}`);
  const mustBeIgnored = isWithin(path, project) || isInRepository(path);
  // A parent that the user has created is not dsh's to hide.
  if (mustBeIgnored && !hasIgnoreFile(parent)) writeIgnoreFile(path);
  return path;
}

/**
 * Returns the inode number of a directory, which tells it from another that has since got its name.
 * Returns undefined for a link, or for anything else that is no directory.
 */
export function readDirectoryInode(path: string): number | undefined {
  const stats = orUndefined(() => lstatSync(path));
  return stats?.isDirectory() ? stats.ino : undefined;
}

/** Returns whether a directory of a project is for results. `name` is relative to `root`. */
export function isResultsDirectory(root: string, name: string): boolean {
  return name === RESULTS_PARENT_NAME || hasIgnoreFile(`${root}/${name}`);
}

/** Returns whether a directory has the ignore file, as dsh has written it. */
export function hasIgnoreFile(directory: string): boolean {
  const path = `${directory}/${IGNORE_FILE_NAME}`;
  const size = orUndefined(() => statSync(path, { throwIfNoEntry: false }))?.size;
  return size === IGNORE_FILE_TEXT.length && readText(path) === IGNORE_FILE_TEXT;
}

/** Writes the ignore file, unless a concurrent fetch has. A full disk leaves no partial one. */
function writeIgnoreFile(directory: string): void {
  const path = `${directory}/${IGNORE_FILE_NAME}`;
  try {
    writeFileSync(path, IGNORE_FILE_TEXT, { flag: 'wx' });
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return;
    rmSync(path, { force: true });
    throw error;
  }
}

function createUnusedDirectory(preferredPath: string): string {
  for (let number = 1; ; number += 1) {
    const path = number === 1 ? preferredPath : `${preferredPath}.${number}`;
    try {
      mkdirSync(path);
      return path;
    } catch (error) {
      if (!hasCode(error, 'EEXIST')) throw error;
    }
  }
}
