/** Asks the local git which rules ignore a project's names. */
import { basename, dirname, isAbsolute, join } from 'node:path';
import type { Entry } from '../files/entry.ts';
import { joinRecords, listGit } from '../files/git.ts';
import { readLocalEntry } from '../files/listing.ts';
import { joinName, listAncestors } from '../files/names.ts';
import type { IgnoreRule } from './decisions.ts';
import { isRepository } from './root.ts';

type Query = Pick<Entry, 'name' | 'kind'>;

/** Returns the rule of each entry that git ignores, or would if it existed and was not tracked. */
export function findIgnoreRules(root: string, entries: readonly Query[]): Map<string, IgnoreRule> {
  const found = new Map<string, IgnoreRule>();
  const queries = entries.map((entry) => toQuery(root, entry));
  for (const [top, group] of Map.groupBy(queries, (query) => query.top)) {
    if (!isRepository(root, top)) continue;
    const rules = checkIgnore(root, top, [...new Set(group.map(({ path }) => path))]);
    for (const { name, path } of group) {
      const rule = rules.get(path);
      if (rule) found.set(name, rule);
    }
  }
  return found;
}

/** Finds the repository whose rules apply, and the path to ask about. git refuses one behind a link. */
function toQuery(root: string, { name, kind }: Query) {
  let top = '.';
  for (const each of [...listAncestors(name), name]) {
    const local = readLocalEntry(root, each);
    if (!local) break;
    if (local.kind !== 'directory') return { name, top, path: each };
    if (each !== name && isRepository(root, each)) top = each;
  }
  return { name, top, path: kind === 'directory' ? `${name}/` : name };
}

/**
 * Returns the rule of one repository that ignores each path. All are relative to `root`, and a
 * trailing slash marks a directory.
 */
export function checkIgnore(
  root: string,
  top: string,
  paths: readonly string[],
): Map<string, IgnoreRule> {
  const rules = new Map<string, IgnoreRule>();
  if (paths.length === 0) return rules;
  // Without the prefix, git would take a name that starts with a colon for a special pattern.
  const input = joinRecords(paths.map((path) => `./${path.slice(joinName(top, '').length)}`));
  const args = ['check-ignore', '-z', '--verbose', '--stdin', '--no-index'];
  const fields = listGit(join(root, top), args, { input, mayFindNothing: true });
  for (let at = 0; at < fields.length; at += 4) {
    const [source = '', , pattern = '', path = ''] = fields.slice(at, at + 4);
    if (pattern.startsWith('!')) continue;
    const isInWorkTree = basename(source) === '.gitignore' && !isAbsolute(source);
    const directory = isInWorkTree ? join(top, dirname(source)) : top;
    rules.set(join(top, path), { directory, pattern });
  }
  return rules;
}
