/** Works with the names of a tree's files, which are relative to its root. */
import { dirname } from 'node:path';
import { isWithin } from '../../core/text/path.ts';

/**
 * The limit on the total length of the names in `listAllAncestors`. It suffices for about half a
 * million directories.
 */
const ANCESTOR_CHARACTERS_MAX = 32 << 20;

/** Returns whether a name is in Python's cache, which each side generates for itself. */
export function isBytecode(name: string): boolean {
  return /(?:^|\/)__pycache__(?:\/|$)/.test(name);
}

/** Returns the directories that lead to a relative name: `a` and `a/b` for `a/b/c`. */
export function listAncestors(name: string): string[] {
  const ancestors: string[] = [];
  for (let end = name.indexOf('/'); end >= 0; end = name.indexOf('/', end + 1)) {
    ancestors.push(name.slice(0, end));
  }
  return ancestors;
}

/** Returns whether a name is `top`, or lies below it. `.` is the top of every name. */
export function isInTree(name: string, top: string): boolean {
  return top === '.' || isWithin(name, top);
}

/** Returns whether a name or one of its ancestors is among `tops`. */
export function isAtOrBelow(name: string, tops: ReadonlySet<string>): boolean {
  return tops.has(name) || listAncestors(name).some((each) => tops.has(each));
}

/**
 * Returns the directories that lead to any of the names.
 *
 * @throws If they would take too much memory, as a few very deep names from a node can.
 */
export function listAllAncestors(names: Iterable<string>): Set<string> {
  const ancestors = new Set<string>();
  let characterCount = 0;
  let lastParent = '';
  for (const name of names) {
    // Most names follow one from the same directory.
    const parentLength = name.lastIndexOf('/');
    if (parentLength === lastParent.length && name.startsWith(lastParent)) continue;
    lastParent = name.slice(0, Math.max(parentLength, 0));
    for (let end = parentLength; end > 0; end = name.lastIndexOf('/', end - 1)) {
      if (ancestors.has(name.slice(0, end))) break;
      ancestors.add(name.slice(0, end));
      characterCount += end;
    }
    if (characterCount > ANCESTOR_CHARACTERS_MAX) {
      throw new Error(
        'there are too many directories to copy; leave some out with dshctl uninclude PATH',
      );
    }
  }
  return ancestors;
}

/** Joins two normalized names. It is many times faster than `join`, which also normalizes them. */
export function joinName(directory: string, name: string): string {
  return directory === '.' ? name : `${directory}/${name}`;
}

/** Removes the slash with which a name may mark a directory. */
export function trimSlash(name: string): string {
  return name.endsWith('/') ? name.slice(0, -1) : name;
}

/** Returns the entries for each directory that has any. The top is `.`. */
export function groupByParent<Each extends { readonly name: string }>(
  entries: Iterable<Each>,
): Map<string, Each[]> {
  return Map.groupBy(entries, ({ name }) => dirname(name));
}

/** Returns those of the names that are in the same directory as one of the `others`. */
export function selectNeighbors(names: readonly string[], others: readonly string[]): string[] {
  const directories = new Set(others.map(dirname));
  return names.filter((name) => directories.has(dirname(name)));
}
