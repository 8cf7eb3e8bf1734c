/** Installs an upload in a workspace, with one script that first checks what it is about to replace. */
import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { quoteForShell } from '../core/text/shell-command.ts';
import { type Entry, groupByParent, isBytecode, parseTimes } from '../project/listing.ts';
import { groupByAge } from '../project/timestamps.ts';
import type { Comparison } from './comparison.ts';
import { formatEntry, parseFileVersion, parseListing } from './remote-listing.ts';
import { formatBatches, formatCommand } from './shell-session.ts';
import type { UploadPlan } from './upload-plan.ts';

/** For more files than this, it is faster to flush their whole filesystem. */
const SYNCED_FILES_MAX = 50;
const SEPARATOR = String.raw`printf 'separator\0\0\0'`;

/**
 * Performs a plan whose files are in `staging`, and removes that directory.
 *
 * @returns The node's version of each file that has arrived, which is undefined if a command has
 *   already changed it. Returns undefined, having changed nothing, if the listing is out of date.
 */
export async function commitUpload(
  comparison: Comparison,
  plan: UploadPlan,
  staging: string,
): Promise<Map<string, string | undefined> | undefined> {
  const { shell } = comparison.workspace;
  const describeFiles = formatDescribe(plan.files.map(({ name }) => name));
  const changed = [...plan.removals.map(({ name }) => name), ...plan.moves];
  const parents = listParents([...changed, ...plan.directories]).filter(
    (name) => name === '.' || comparison.remote.entries.get(name)?.kind === 'directory',
  );
  const inStaging = (lines: readonly string[]): string =>
    lines.length === 0 ? ':' : `(${[formatCommand('cd', staging), ...lines].join('\n')})`;
  const fields = await shell.run(
    [
      'trap remove_uploads EXIT',
      inStaging([
        ...formatFlush(plan.files),
        ...formatTouches(comparison, plan.files),
        ...describeFiles,
      ]),
      `if ${formatCheck(comparison, changed)}; then ${SEPARATOR}`,
      ...formatBatches('make_writable', parents),
      ...formatRemovals(plan.removals),
      inStaging(formatMoves(comparison.workspace.root, plan.moves)),
      ...formatBatches('mkdir -p', plan.directories),
      ...describeFiles,
      'fi; remove_uploads',
    ].join('\n'),
  );

  const separator = fields.findIndex((field, at) => at % 3 === 0 && field === 'separator');
  if (separator < 0) return undefined;
  const staged = parseListing(fields.slice(0, separator)).entries;
  const installed = parseListing(fields.slice(separator + 3)).entries;
  return new Map(
    [...staged].map(([name, entry]) => [name, findVersion(entry, installed.get(name))]),
  );
}

function formatDescribe(names: readonly string[]): string[] {
  return formatBatches('describe', names, '-maxdepth 0');
}

/** After a crash of the node, a file that had not reached the disk would look like an empty result. */
function formatFlush(entries: readonly Entry[]): string[] {
  const names = entries.filter(({ kind }) => kind === 'file').map(({ name }) => name);
  return names.length > SYNCED_FILES_MAX
    ? ['sync -f .']
    : formatBatches('ignore_missing sync', names);
}

/**
 * Gives the files the node's current time (`timestamps.ts`). That takes a process for each distinct
 * time, so files that go into an empty workspace keep theirs, unless it is in the node's future.
 */
function formatTouches({ workspace, remote }: Comparison, entries: readonly Entry[]): string[] {
  const files = entries
    .filter(({ kind }) => kind === 'file')
    .map((entry) => ({ name: entry.name, ...parseTimes(entry) }))
    .filter(({ mtimeMs }) => remote.entries.size > 0 || mtimeMs > workspace.openedSeconds * 1000);
  const touches = groupByAge(files).flatMap(({ names, offsetSeconds }) =>
    formatBatches(`touch -ch -r . -d '+${offsetSeconds.toFixed(6)} seconds'`, names),
  );
  return touches.length > 0 ? ['touch .', ...touches.map((line) => `ignore_missing ${line}`)] : [];
}

function listParents(names: readonly string[]): string[] {
  return [...new Set(names.map(dirname))];
}

/** Returns a test of whether some names and their directories are as listed. */
function formatCheck({ remote }: Comparison, changed: readonly string[]): string {
  const names = [...changed, ...listParents(changed).filter((name) => name !== '.')];
  const expected = names.flatMap((name) => remote.entries.get(name) ?? []).map(formatEntry);
  const hash = createHash('sha256').update(expected.join('')).digest('hex');
  return `[ "$({ :\n${formatDescribe(names).join('\n')}\n} | sha256sum)" = '${hash}  -' ]`;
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

function formatMoves(root: string, names: readonly string[]): string[] {
  return [...groupByParent(names.map((name) => ({ name })))].flatMap(([parent, group]) =>
    formatBatches(
      `ignore_missing mv -f -t ${quoteForShell(`${root}/${parent}`)}`,
      group.map(({ name }) => name),
    ),
  );
}

/** A rename changes a file's ctime, so the rest of its version must show that it is the staged one. */
function findVersion(staged: Entry, installed: Entry | undefined): string | undefined {
  if (installed?.kind !== staged.kind) return undefined;
  const identify = (entry: Entry): string =>
    entry.kind === 'file' ? JSON.stringify([entry.size, parseFileVersion(entry)]) : entry.version;
  return identify(installed) === identify(staged) ? installed.version : undefined;
}
