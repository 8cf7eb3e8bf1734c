/** Finds the ignored files about which the user has not decided, and says how to decide. */
import { lstatSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { formatSize } from '../../core/text/quantity.ts';
import { formatSuggestion } from '../../core/text/shell-command.ts';
import { type Entry, sumSizes } from '../files/entry.ts';
import { walkTree } from '../files/listing.ts';
import { trimSlash } from '../files/names.ts';
import { formatRule, type IgnoreRule, toRuleKey } from './decisions.ts';
import { createMarkerCheck, isDisposable } from './disposable.ts';
import type { Project } from './identity.ts';
import { findIgnoreRules } from './ignored.ts';
import type { PathFilter } from './path-filter.ts';
import type { Selection } from './selection.ts';
import { suggestSyncCommand } from './workspace-command.ts';

/** What one ignore rule hides. */
export interface Undecided {
  readonly rule: IgnoreRule;
  /** The files and directories, the latter with a trailing slash. */
  readonly paths: readonly string[];
}

/** The same, for local files. */
export interface UndecidedFiles extends Undecided {
  readonly sizeBytes: number;
  /** Whether there are more files than were measured. */
  readonly isPartial: boolean;
}

/** The most files to measure for one rule, so that a large data set gets a quick refusal. */
const MEASURED_FILES_MAX = 20_000;
/** The length of a list in a message, after which it only counts the further rules. */
const LIST_CHARACTERS_MAX = 900;

/**
 * Refuses a command that would run without an ignored local file, unless the user has decided that.
 *
 * @param outputFiles The `DEVICE INODE` of each file that dsh's own output goes to.
 */
export function checkDecided(
  root: string,
  selection: Pick<Selection, 'directories' | 'omitted'>,
  filter: PathFilter,
  outputFiles: readonly string[],
): void {
  const undecided = findUndecided(root, selection, filter, outputFiles);
  if (undecided.length === 0) return;
  const parts = undecided.map((each) => {
    const size = `${each.isPartial ? 'over ' : ''}${formatSize(each.sizeBytes)}`;
    return describeRule(each, [size]);
  });
  const option = formatSuggestion(['--include', suggestPath(root, undecided, process.cwd())]);
  throw new Error(
    `decide about what git ignores: ${joinParts(parts)}; to copy a path, add ${option}; to leave out all that is not included, run: dshctl uninclude --ignored`,
  );
}

/** Returns the undecided local files. The arguments are those of `checkDecided`. */
export function findUndecided(
  root: string,
  { directories, omitted }: Pick<Selection, 'directories' | 'omitted'>,
  filter: PathFilter,
  outputFiles: readonly string[],
): UndecidedFiles[] {
  const isMarked = createMarkerCheck(root);
  const needsDecision = ({ name, kind }: Pick<Entry, 'name' | 'kind'>): boolean =>
    !filter.isIncluded(name) &&
    !filter.isLeftOut(name) &&
    !isDisposable(kind === 'file' ? name : `${name}/`, isMarked);

  const directoryNames = new Set(directories);
  const candidates = omitted
    .map((name) => ({ name, kind: directoryNames.has(name) ? 'directory' : 'file' }) as const)
    .filter(needsDecision);
  const ruled = [...findIgnoreRules(root, candidates)].filter(
    ([, rule]) => !filter.hasLeftOut(rule),
  );

  const isOwnOutput = ({ name }: Entry): boolean => isAmong(`${root}/${name}`, outputFiles);
  const listFiles = (name: string): IteratorObject<Entry> =>
    walkTree(root, name, (entry) => !needsDecision(entry)).filter(
      (entry) => entry.kind !== 'directory' && !isOwnOutput(entry),
    );
  return [...Map.groupBy(ruled, ([, rule]) => toRuleKey(rule)).values()].flatMap((group) => {
    const names = group.map(([name]) => name).filter((name) => !listFiles(name).next().done);
    if (names.length === 0) return [];
    const files = names.values().flatMap(listFiles).take(MEASURED_FILES_MAX).toArray();
    return {
      rule: group[0]![1],
      paths: names.map((name) => (directoryNames.has(name) ? `${name}/` : name)),
      sizeBytes: sumSizes(files),
      isPartial: files.length === MEASURED_FILES_MAX,
    };
  });
}

/** Returns whether a local file has one of these `DEVICE INODE` pairs. */
export function isAmong(path: string, identities: readonly string[]): boolean {
  if (identities.length === 0) return false;
  const stats = lstatSync(path, { bigint: true, throwIfNoEntry: false });
  return identities.includes(`${stats?.dev} ${stats?.ino}`);
}

/** Returns the rule for a path that only a node's own `.gitignore` hides. */
export function createRuleFor(name: string): IgnoreRule {
  return { directory: dirname(name), pattern: `/${basename(name)}` };
}

/**
 * Returns the message about results that have stayed on a node.
 *
 * @param directory The working directory, to which the commands are relative.
 */
export function describeUnfetched(
  { id, root }: Project,
  node: string,
  undecided: readonly Undecided[],
  directory: string,
): string {
  const parts = joinParts(undecided.map((each) => describeRule(each, [])));
  const path = suggestPath(root, undecided, directory);
  const command = suggestSyncCommand(id, node, '--include', path, 'true');
  return `${node} has results that git ignores: ${parts}; to fetch a path, run: ${command}; to leave out all that is not included, run: dshctl uninclude --ignored`;
}

/** Names a rule, and what it hides unless that is obvious, as in `*.pt (a.pt and 2 more, 3GiB)`. */
export function describeRule({ rule, paths }: Undecided, details: readonly string[]): string {
  const label = formatRule(rule);
  const [first = '', ...others] = paths;
  const isObvious = others.length === 0 && trimSlash(first) === trimSlash(label);
  const example = others.length > 0 ? `${first} and ${others.length} more` : first;
  const notes = isObvious ? details : [example, ...details];
  return `${isObvious ? first : label}${notes.length > 0 ? ` (${notes.join(', ')})` : ''}`;
}

function joinParts(parts: readonly string[]): string {
  let length = 0;
  const listed = parts.filter((part, at) => {
    length += part.length + ', '.length;
    return at === 0 || length <= LIST_CHARACTERS_MAX;
  });
  const otherCount = parts.length - listed.length;
  return listed.join(', ') + (otherCount > 0 ? ` and ${otherCount} more rules` : '');
}

/** Returns the value for `--include`. Among several rules, only the user knows which is needed. */
function suggestPath(root: string, undecided: readonly Undecided[], directory: string): string {
  if (undecided.length > 1) return 'PATH';
  const { rule, paths } = undecided[0]!;
  const toWord = (name: string): string => relative(directory, join(root, name)) || '.';
  if (paths.length === 1) return toWord(paths[0]!).replaceAll(/[*?[\]{}()]/g, '\\$&');
  const isAnchored = trimSlash(rule.pattern).includes('/');
  return toWord(join(rule.directory, isAnchored ? '.' : '**', rule.pattern));
}
