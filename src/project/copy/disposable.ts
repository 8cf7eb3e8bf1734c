/**
 * Lists the ignored files that need no decision, because they declare themselves disposable, or
 * because a command fails loudly without them. Keep it short: a wrong entry loses results silently.
 * docs/projects.md has the same list.
 */
import { existsSync } from 'node:fs';
import { listAncestors } from '../files/names.ts';
import { isResultsDirectory, RESULTS_PARENT_NAME } from './results-directory.ts';

/** The files that mark a cache (https://bford.info/cachedir), a virtualenv or a conda environment. */
export const MARKER_NAMES = ['CACHEDIR.TAG', 'pyvenv.cfg', 'conda-meta'];

const BASE_NAMES = [
  // Python's bytecode, and packages
  /__pycache__|[^/]*\.py[co]|node_modules/,
  // Editors
  /\.idea|\.vscode|\.ipynb_checkpoints|\.[^/]*\.sw[a-p]|[^/]*~|#[^/]*#|\.#[^/]*/,
  // Desktops
  /\.DS_Store|\._[^/]*|\.directory|Thumbs\.db|desktop\.ini/,
];

const DISPOSABLE_NAME = new RegExp(
  `(?:^${RESULTS_PARENT_NAME}|(?:^|/)(?:${BASE_NAMES.map(({ source }) => source).join('|')}))(?:/|$)`,
);

/** Returns whether a name alone makes a file, or a directory above it, disposable. */
export function hasDisposableName(name: string): boolean {
  return DISPOSABLE_NAME.test(name);
}

/**
 * Returns whether a file needs no decision.
 *
 * @param path Ends with a slash if it is a directory.
 * @param isMarked Whether a directory has one of the `MARKER_NAMES`.
 */
export function isDisposable(path: string, isMarked: (directory: string) => boolean): boolean {
  return hasDisposableName(path) || listAncestors(path).some(isMarked);
}

/** Returns the `isMarked` of a local project. It also accepts the results of `dshctl fetch --into`. */
export function createMarkerCheck(root: string): (directory: string) => boolean {
  const known = new Map<string, boolean>();
  const isMarked = (directory: string): boolean =>
    directory !== '.' &&
    (MARKER_NAMES.some((marker) => existsSync(`${root}/${directory}/${marker}`)) ||
      isResultsDirectory(root, directory));
  return (directory) => known.getOrInsertComputed(directory, isMarked);
}
