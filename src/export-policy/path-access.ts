/**
 * Evaluates the export policy for files that are copied instead of forwarded. The file server's
 * counterpart is native/fs/server/access/path-access.c.
 */
import { lstatSync, realpathSync, type BigIntStats } from 'node:fs';
import { resolve } from 'node:path';
import { orUndefined } from '../core/result.ts';
import { commandFields } from '../core/wire/command.ts';
import { encodeFields } from '../core/wire/field-list.ts';
import { ignoreInaccessible } from '../os/system-error.ts';
import { readUser } from '../os/user.ts';
import { readCommandContext } from './command-grants.ts';
import { type CommandRules, createRuleFinder } from './export-policy.ts';
import { covers, liesBelow, type Rule } from './export-rules.ts';
import { isRestriction } from './path-aliases.ts';

type Action = 'read' | 'write' | 'link';

/** Returns whether a node may read a file, write it, or put a symbolic link in its place. */
export type AccessCheck = (path: string, action: Action) => boolean;

/** Returns the policy that a command in `directory` would get. It expects paths without symbolic links. */
export async function loadAccessCheck(
  directory: string,
  allowedPaths: readonly string[] = [],
  home = realpathSync(readUser().home),
): Promise<AccessCheck> {
  const environment = Object.entries(process.env).map((entry) => Buffer.from(entry.join('=')));
  const context = readCommandContext(encodeFields(commandFields, { environment }), directory);
  const inherited = process.env['DSH_ALLOW']?.split(':') ?? [];
  const allowed = allowedPaths.map(resolveAllowedPath);

  const findRules = createRuleFinder(home);
  return createAccessCheck(await findRules(context, [...allowed, ...inherited], {}));
}

/** Makes a path of `--allow` independent of the working directory. The policy expands `~` itself. */
export function resolveAllowedPath(path: string): string {
  return path.startsWith('~') ? path : resolve(path);
}

/** Returns the check that `loadAccessCheck` would, for rules that are already known. */
export function createAccessCheck(lines: CommandRules): AccessCheck {
  const rules = lines.map(parseRule);
  const rulesByDirectory = new Map<string, readonly Rule[]>([['', rules]]);

  function findRulesNear(path: string): readonly Rule[] {
    const directory = path.slice(0, Math.max(path.lastIndexOf('/'), 0));
    return rulesByDirectory.getOrInsertComputed(directory, () =>
      selectRulesFor(findRulesNear(directory), directory),
    );
  }

  return (path, action) => isPermitted(findRulesNear(path), path, action);
}

/** Returns the rules that can concern a directory's entries. There are hundreds, but few for most. */
function selectRulesFor(rules: readonly Rule[], directory: string): Rule[] {
  const spellings = [directory, normalize(directory)];
  const concerns = ({ path }: Rule): boolean =>
    spellings.some((each) => covers(path, each) || liesBelow(path, each));
  return rules.filter((rule) => getDepth(rule) === Infinity || concerns(rule));
}

function parseRule(line: string): Rule {
  const [kind, path] = line.split(/ (.*)/s) as [Rule['kind'], string];
  return { kind, path: isRestriction({ kind, path }) ? normalize(path) : path };
}

/**
 * Converts a path to the form in which restrictions match it. They ignore case, because some
 * filesystems do. In their patterns, `#` is a user ID.
 */
function normalize(path: string): string {
  return path
    .toLowerCase()
    .toUpperCase()
    .replaceAll(/(?<=\/DSH-)\d+/g, '#');
}

function isPermitted(rules: readonly Rule[], path: string, action: Action): boolean {
  const stats = orUndefined(() => lstatSync(path, { bigint: true }), ignoreInaccessible);
  const matching = findMatchingRules(rules, path, stats);
  const depth = (...kinds: Rule['kind'][]): number =>
    Math.max(0, ...matching.filter(({ kind }) => kinds.includes(kind)).map(getDepth));

  if (depth('allow') > 0) return true;
  const exemptDepth = action === 'read' ? depth('usable', 'readable') : depth('usable');
  const isGuarded = depth('private') > exemptDepth;
  if (stats && isGuarded && isOwnerOnly(path.split('/'), depth('private'))) return false;
  if (action === 'read') return depth('secret') <= depth('readable');

  const normalized = normalize(path);
  const isRedirection = action === 'link' && rules.some((rule) => liesBelow(rule.path, normalized));
  return depth('secret', 'read-only') === 0 && !isRedirection;
}

/**
 * Returns the rules that cover a file. A grant must match the path itself. A restriction may also
 * match the inode, or any one name.
 */
function findMatchingRules(
  rules: readonly Rule[],
  path: string,
  stats: BigIntStats | undefined,
): Rule[] {
  const normalized = normalize(path);
  const aliases = [normalized, `/PROC/INODE/${stats?.dev}/${stats?.ino}`, ...normalized.split('/')];
  return rules.filter((rule) => {
    const candidates = isRestriction(rule) ? aliases : [path];
    return candidates.some((each) => covers(rule.path, each));
  });
}

/**
 * Returns a rule's depth, because the deeper rule wins. Nothing overrides one for a name in any
 * directory, or for an inode.
 */
function getDepth({ path }: Rule): number {
  if (!path.startsWith('/') || path.startsWith('/PROC/INODE')) return Infinity;
  return path.split('/').length;
}

/**
 * Returns whether a file is owner-only, or any of its ancestors that have at least `depth`
 * components.
 */
function isOwnerOnly(names: readonly string[], depth: number): boolean {
  const stats = lstatSync(names.join('/'));
  const groupAndOtherAccess = stats.isDirectory() ? 0o011 : 0o044;
  if ((stats.mode & groupAndOtherAccess) === 0) return true;
  return names.length > depth && isOwnerOnly(names.slice(0, -1), depth);
}
