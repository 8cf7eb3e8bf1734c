/** Installs an upload in a workspace, with one script that first checks what it is about to replace. */
import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { quoteForShell } from '../../core/text/shell-command.ts';
import type { DirectoryEntry, Entry, FileEntry } from '../../project/files/entry.ts';
import { groupByParent, isBytecode } from '../../project/files/names.ts';
import type { Comparison } from '../compare/comparison.ts';
import { formatEntry, parseDescription } from '../node/description.ts';
import { formatBatches, formatCommand } from '../node/shell-session.ts';
import type { NewTime } from '../compare/timestamps.ts';
import type { UploadPlan } from './upload-plan.ts';

/** The absolute paths on the node that a commit uses. */
export interface CommitPaths {
  /** The directory that holds the files to install. */
  readonly staging: string;
  /** The directory for the plan's trashed files, which does not exist yet. */
  readonly trash: string;
}

/** What a commit has left on the node. */
export interface CommitResult {
  /** The version of each file that has arrived, which is undefined if a command has already changed it. */
  readonly versions: ReadonlyMap<string, string | undefined>;
  /** The entries of those files, and of the plan's directories. */
  readonly installed: ReadonlyMap<string, Entry>;
}

/** The most files to flush. For more, `recovery.ts` recognizes what a crash has truncated. */
const FLUSHED_FILES_MAX = 50;
const SEPARATOR = String.raw`printf 'separator\0'`;

/**
 * Performs a plan, and removes its staging directory.
 *
 * @param inline The lines that fill that directory, unless rsync has done so.
 * @returns Undefined, having changed nothing, if the listing is out of date.
 */
export async function commitUpload(
  comparison: Comparison,
  plan: UploadPlan,
  paths: CommitPaths,
  inline: readonly string[] | undefined,
): Promise<CommitResult | undefined> {
  const script = formatScript(comparison, plan, paths, inline);
  const fields = await comparison.workspace.shell.run(script);
  const separator = fields.indexOf('separator');
  if (separator < 0) return undefined;
  const staged = parseDescription(fields.slice(0, separator)).entries;
  const installed = parseDescription(fields.slice(separator + 1)).entries;
  const versions = new Map(
    [...staged].map(([name, entry]) => [name, findVersion(entry, installed.get(name))]),
  );
  for (const { name, size } of plan.touched) {
    const entry = installed.get(name);
    versions.set(name, entry?.size === size ? entry.version : undefined);
  }
  return { versions, installed };
}

/** Returns a script that describes the staged files, and after a separator, the installed ones. */
function formatScript(
  comparison: Comparison,
  plan: UploadPlan,
  { staging, trash }: CommitPaths,
  inline: readonly string[] | undefined,
): string {
  const { workspace, remote } = comparison;
  const sentNames = plan.files.map(({ name }) => name);
  const touchedNames = plan.touched.map(({ name }) => name);
  const retimedNames = plan.retimed.map(({ name }) => name);
  const directories = [...new Set([...plan.directories, ...retimedNames])];
  const timed = inline ? new Set() : listTimed(plan);
  const touch = (names: readonly string[]): string[] =>
    formatTouches(
      comparison,
      plan,
      names.filter((name) => !timed.has(name)),
    );
  const changed = [...plan.removals.map(({ name }) => name), ...plan.moves];
  const parents = listParents(changed).filter(
    (name) => name === '.' || remote.entries.get(name)?.kind === 'directory',
  );
  const inStaging = (lines: readonly string[]): string =>
    lines.length === 0 ? ':' : `(${[formatCommand('cd', staging), ...lines].join('\n')})`;
  return [
    'trap remove_uploads EXIT',
    ...(inline ?? []),
    inStaging(formatFlush(plan.files)),
    'read_clock',
    inStaging([...touch(sentNames), ...formatDescribe(sentNames)]),
    `if ${formatCheck(comparison, [...changed, ...touchedNames])}; then ${SEPARATOR}`,
    ...touch(touchedNames),
    ...formatBatches('make_writable', parents),
    ...formatMoves(
      trash,
      plan.trashed.map(({ name }) => name),
      'move_to_trash',
    ),
    ...formatRemovals(plan.removals),
    inStaging(formatMoves(workspace.root, plan.moves, 'ignore_missing mv -f -t')),
    ...touch(retimedNames).map((line) => `${line} || :`),
    ...formatDescribe([...sentNames, ...touchedNames, ...directories]),
    'fi; remove_uploads; trap - EXIT',
  ].join('\n');
}

function formatDescribe(names: readonly string[]): string[] {
  return formatBatches('describe', names, '-maxdepth 0');
}

/** Returns the lines that flush files. After a crash of the node, they would look like empty results. */
function formatFlush(entries: readonly Entry[]): string[] {
  const names = entries.filter(({ kind }) => kind === 'file').map(({ name }) => name);
  return names.length > FLUSHED_FILES_MAX ? [] : formatBatches('ignore_missing sync -d', names);
}

/** Returns the lines that give some files their planned times, with one process for each time. */
function formatTouches(
  comparison: Comparison,
  { times }: UploadPlan,
  names: readonly string[],
): string[] {
  const namesByCommand = Map.groupBy(
    names.filter((name) => times.has(name)),
    (name) => formatTouch(comparison, times.get(name)!),
  );
  return [...namesByCommand].flatMap(([command, group]) => formatBatches(command, group));
}

function formatTouch({ workspace, remote }: Comparison, time: NewTime): string {
  if (time.type === 'absolute') return `touch -chm -d @${(time.timeUs / 1e6).toFixed(6)}`;
  if (time.type === 'anchor') {
    const { exactMtime } = remote.entries.get(time.name) as FileEntry | DirectoryEntry;
    return formatCommand('touch', '-chm', '-d', `@${exactMtime}`);
  }
  // With whole seconds, any age would be rounded to a second.
  return `touch_aged ${Number.isInteger(workspace.openedSeconds) ? 0 : time.ageUs}`;
}

/** Returns the names of the staged entries whose planned time is the one that rsync has given them. */
function listTimed({ files, retimed, directories, times }: UploadPlan): Set<string> {
  const created = new Set(directories);
  const staged = [...files, ...retimed.filter(({ name }) => created.has(name))];
  const hasOwnTime = (entry: Entry): boolean => {
    const time = times.get(entry.name);
    return (
      time?.type === 'absolute' &&
      'mtimeMs' in entry &&
      time.timeUs === Math.round(entry.mtimeMs! * 1000)
    );
  };
  return new Set(staged.filter(hasOwnTime).map(({ name }) => name));
}

function listParents(names: readonly string[]): string[] {
  return [...new Set(names.map(dirname))];
}

/** Returns a test of whether some names and their directories are as listed. */
function formatCheck({ remote }: Comparison, changed: readonly string[]): string {
  const names = [...changed, ...listParents(changed).filter((name) => name !== '.')];
  const expected = names.flatMap((name) => remote.entries.get(name) ?? []).map(formatEntry);
  const hash = createHash('sha256').update(expected.join('')).digest('hex');
  return `[ "$({ directory_time=\n${formatDescribe(names).join('\n')}\n} | sha256sum)" = '${hash}  -' ]`;
}

function formatRemovals(entries: readonly Entry[]): string[] {
  const select = (isSelected: (entry: Entry) => boolean): string[] =>
    entries.filter(isSelected).map(({ name }) => name);
  const isCache = ({ name }: Entry): boolean => isBytecode(name);
  return [
    ...formatBatches('rm -rf', select(isCache)),
    ...formatBatches(
      'rm -f',
      select(({ kind }) => kind !== 'directory'),
    ),
    ...formatBatches(
      'rmdir --ignore-fail-on-non-empty',
      select((entry) => entry.kind === 'directory' && !isCache(entry)),
    ),
  ];
}

/** Returns the lines that move files to the same names below `root`. `command` takes a directory and files. */
function formatMoves(root: string, names: readonly string[], command: string): string[] {
  return [...groupByParent(names.map((name) => ({ name })))].flatMap(([parent, group]) =>
    formatBatches(
      `${command} ${quoteForShell(`${root}/${parent}`)}`,
      group.map(({ name }) => name),
    ),
  );
}

/** Returns an installed file's version, if it is still the staged one. A rename changes the ctime. */
function findVersion(staged: Entry, installed: Entry | undefined): string | undefined {
  if (installed?.kind !== staged.kind) return undefined;
  const identify = (entry: Entry): string =>
    entry.kind === 'file' ? [entry.size, entry.exactMtime, entry.mode].join() : entry.version;
  return identify(installed) === identify(staged) ? installed.version : undefined;
}
