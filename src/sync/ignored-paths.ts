/** Tells the user about the results that stay on the node, because git ignores them. */
import { formatNames } from '../core/text/name-list.ts';
import { quoteForShell } from '../core/text/shell-command.ts';
import { listNames } from '../os/read-files.ts';
import { isForbiddenName } from '../project/fetchable.ts';
import { isBytecode } from '../project/listing.ts';
import { readLocalEntry } from '../project/target.ts';
import type { Comparison } from './comparison.ts';
import { parseFileVersion } from './remote-listing.ts';
import { formatBatches } from './shell-session.ts';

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
  const { workspace, record, local, report } = comparison;
  const paths = ignoredPaths.filter((name) => !isBytecode(name));
  const shadowed = hasCommandRun ? paths.filter((name) => hasLocalVersion(local.root, name)) : [];
  const known = new Set(record.reportedPaths);
  const added = paths.filter((name) => !known.has(name));
  const rewritten = await selectRewritten(
    comparison,
    shadowed.filter((name) => known.has(name)),
  );
  record.reportedPaths = paths;
  record.reportedSeconds = workspace.openedSeconds;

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
 * Returns the paths in which a file has changed since the last report. The listing does not enter
 * ignored directories, so the node has to search those.
 */
async function selectRewritten(
  { workspace, record, remote }: Comparison,
  paths: readonly string[],
): Promise<string[]> {
  const sinceSeconds = record.reportedSeconds + ROUNDING_SECONDS;
  const directories = paths.filter(isDirectory);
  const commands = formatBatches(`print_changed_trees ${sinceSeconds.toFixed(6)}`, directories);
  const found = new Set(commands.length > 0 ? await workspace.shell.run(commands.join('\n')) : []);
  return paths.filter((name) => {
    if (isDirectory(name)) return found.has(`./${name}`);
    const entry = remote.entries.get(name);
    return entry?.kind === 'file' && Number(parseFileVersion(entry).ctime) > sinceSeconds;
  });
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
