/** Tells the user about the results that stay on the node, because git ignores them. */
import { formatNames } from '../../core/text/name-list.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { listNames } from '../../os/read-files.ts';
import { isForbiddenName } from '../../project/files/fetchable.ts';
import { readLocalEntry } from '../../project/files/listing.ts';
import { isBytecode } from '../../project/files/names.ts';
import type { Comparison } from '../compare/comparison.ts';
import { formatBatches } from '../node/shell-session.ts';

/** Covers the rounding of a timestamp to a double. */
const ROUNDING_SECONDS = 1e-6;

/**
 * Names the ignored paths that are new on the node, because they may hold checkpoints. Names a path
 * again whenever a command has written to it and the project has a version of its own, which could
 * be taken for the result. Updates the record.
 *
 * @param ignoredPaths As in `Changes`.
 * @param hasCommandRun Whether a command may have run since the last call.
 */
export async function reportIgnoredPaths(
  comparison: Comparison,
  ignoredPaths: readonly string[],
  hasCommandRun: boolean,
): Promise<void> {
  const { workspace, record, local, isShared, report } = comparison;
  const paths = ignoredPaths.filter((name) => !isBytecode(name));
  const shadowed = hasCommandRun ? paths.filter((name) => hasLocalVersion(local.root, name)) : [];
  const known = new Set(record.reportedPaths);
  const added = paths.filter((name) => !known.has(name));
  const rewritten = await selectRewritten(
    comparison,
    shadowed.filter((name) => known.has(name)),
  );
  record.reportedPaths = paths;
  // A command that is still running has yet to report its own writes.
  if (hasCommandRun && !isShared) record.reportedSeconds = workspace.openedSeconds;

  const names = new Set([...added, ...rewritten]);
  if (names.size === 0) return;
  const outdated = shadowed.filter((name) => names.has(name));
  report('notice', describeUnfetched(comparison, [...names], outdated));
}

/** Returns whether the project has a file of this name, or a directory that is not empty. */
function hasLocalVersion(root: string, path: string): boolean {
  const name = path.replace(/\/$/, '');
  const entry = isForbiddenName(name) ? undefined : readLocalEntry(root, name);
  if (entry?.kind !== 'directory') return entry !== undefined;
  return listNames(`${root}/${name}`).length > 0;
}

/**
 * Returns the paths that have changed since the last report. The listing does not enter ignored
 * directories, so the node has to search them.
 */
async function selectRewritten(
  { workspace, record }: Comparison,
  paths: readonly string[],
): Promise<string[]> {
  if (paths.length === 0) return [];
  const since = (record.reportedSeconds + ROUNDING_SECONDS).toFixed(6);
  const commands = formatBatches(`print_changed ${since}`, paths);
  const found = new Set(await workspace.shell.run(commands.join('\n')));
  return paths.filter((name) => found.has(`./${name}`));
}

/** Returns the notice. Only the user knows which of several paths is worth fetching. */
function describeUnfetched(
  { workspace, local }: Comparison,
  names: readonly string[],
  outdated: readonly string[],
): string {
  const node = workspace.peer.host.name;
  const sorted = [...names.filter(isDirectory), ...names.filter((name) => !isDirectory(name))];
  const [all, one, path] =
    names.length > 1
      ? ['them', 'one', 'PATH']
      : ['it', 'it', quoteForShell(`${local.root}/${names[0]}`)];
  const warning =
    outdated.length > 0 ? `, so your ${formatNames(outdated)} may be out of date` : '';
  const action =
    outdated.length > 0 ? 'run this, and dshctl accept if it reports a conflict' : 'run';
  const command = `dsh --sync -H ${node} --include ${path} true`;
  return `did not fetch ${formatNames(sorted)} from ${node}, because git ignores ${all}${warning}; to fetch ${one}, ${action}: ${command}`;
}

function isDirectory(path: string): boolean {
  return path.endsWith('/');
}
