/** Repeats the rules of the export policy for the other paths that lead to the same files. */
import { join, relative } from 'node:path';
import { covers, liesBelow, listHomeRules, type Rule, isUnchangeable } from './export-rules.ts';
import { findMountPoint, type MountTable } from '../os/mounts/mount-table.ts';
import type { Alias } from './protected-paths.ts';
import { isWithin } from '../core/text/path.ts';

/** Returns whether a rule restricts access, as opposed to granting it. */
export function isRestriction({ kind }: Rule): boolean {
  return kind === 'secret' || kind === 'read-only' || kind === 'private';
}

/** Returns `rules`, and their copies for the targets of symbolic links and relocations. */
export function applyAliases(
  rules: readonly Rule[],
  aliases: readonly Alias[],
  home: string,
): Rule[] {
  const copies = aliases.flatMap((alias) =>
    rules
      .filter(({ path }) => !path.startsWith('/home/*'))
      .flatMap((rule) => copyRule(rule, alias))
      .filter((copy) => isRestriction(copy) || isSafeToGrant(copy.path, alias, aliases, home)),
  );
  return [...rules, ...copies];
}

function copyRule({ kind, path }: Rule, { from, to }: Alias): Rule[] {
  if (covers(path, from)) return [{ kind, path: to }];
  if (!liesBelow(path, from)) return [];
  const namesBelow = path.split('/').slice(from.split('/').length);
  return [{ kind, path: join(to, ...namesBelow) }];
}

/**
 * Returns whether a grant may follow a link. A node can create links too, and could point a cache
 * at another program's token. So a grant follows a link only if no other dot-name leads to the
 * target.
 */
function isSafeToGrant(
  path: string,
  alias: Alias,
  aliases: readonly Alias[],
  home: string,
): boolean {
  const getName = ({ from, to }: Alias): string => join(from, relative(to, path));
  const names = [path, ...aliases.filter(({ to }) => isWithin(path, to)).map(getName)];
  const otherNames = names.filter((name) => name !== getName(alias));
  const hasOtherDotName = otherNames.some((name) => covers(join(home, '.*'), name));
  if (!hasOtherDotName) return true;

  // A node cannot have created a link in a place that it cannot change.
  return listHomeRules(home).some((rule) => isUnchangeable(rule) && covers(rule.path, alias.from));
}

/** Returns `rules`, and their copies for the other mounts of the same directories. */
export function applyMounts(rules: readonly Rule[], mounts: MountTable): Rule[] {
  const copies = rules.flatMap((rule) => {
    const mountPoint = findMountPoint(mounts.keys(), rule.path);
    const own = mounts.get(mountPoint);
    if (!own || !rule.path.startsWith('/')) return [];
    const path = join(getOrigin(own), relative(mountPoint, rule.path));
    return [...mounts]
      .filter(([other, { device }]) => other !== mountPoint && device === own.device)
      .flatMap(([to, mount]) => copyRule({ ...rule, path }, { from: getOrigin(mount), to }));
  });
  return [...rules, ...copies];
}

/** Returns where a mount's root lies in its filesystem. NFS gives that as part of the source. */
function getOrigin({ root, source }: { root: string; source: string }): string {
  const exportedPath = /:(\/.*)/.exec(source)?.[1] ?? '';
  return join('/filesystem', exportedPath, root, '.').replace(/\/$/, '');
}
