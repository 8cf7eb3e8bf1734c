/**
 * Examines what commands have written outside the copied set. That stays on the node.
 *
 * After a command, the node searches an ignored directory for one file if it is undecided, and for
 * one change if the last build was on another node.
 */
import { toRuleKey } from '../../project/copy/decisions.ts';
import { isDisposable } from '../../project/copy/disposable.ts';
import { findIgnoreRules } from '../../project/copy/ignored.ts';
import { recordUndecided, takeMissingResults } from '../../project/copy/remote-results.ts';
import { createRuleFor, type Undecided } from '../../project/copy/undecided.ts';
import type { Entry } from '../../project/files/entry.ts';
import { isForbiddenName } from '../../project/files/fetchable.ts';
import { isBytecode, listAncestors, trimSlash } from '../../project/files/names.ts';
import type { Comparison } from '../compare/comparison.ts';
import { formatBatches } from '../node/shell-session.ts';
import type { Workspace } from '../node/workspace.ts';
import type { SyncRequest } from '../protocol.ts';
import { isLatestBuildHost, recordBuildHost } from '../state/build-hosts.ts';
import type { UncopiedEntry } from './changes.ts';

/** Covers the rounding of a timestamp to a double. */
const ROUNDING_SECONDS = 1e-6;

/**
 * Makes this node the one for the project's later commands, if a command has written such files
 * since the last call. Updates the record.
 */
export async function trackBuild(
  comparison: Comparison,
  uncopied: readonly UncopiedEntry[],
): Promise<void> {
  const { workspace, record, projectId, isShared } = comparison;
  const sinceSeconds = record.searchedSeconds;
  // A command that is still running may write later.
  if (!isShared) record.searchedSeconds = workspace.openedSeconds;
  const host = describeHost(workspace);
  // In the usual loop, this saves searching a build for the one file that has changed.
  if (isLatestBuildHost(projectId, host)) return;

  const entries = uncopied.map(({ entry }) => entry).filter(({ name }) => !isBytecode(name));
  const changed = await selectChanged(workspace, entries, sinceSeconds + ROUNDING_SECONDS);
  if (changed.size > 0) recordBuildHost(projectId, host);
}

/** Reports a failure if any node has ignored files about which the user has not decided. */
export async function reportUndecided(
  comparison: Comparison,
  uncopied: readonly UncopiedEntry[],
  { directory, jobId }: Pick<SyncRequest, 'directory' | 'jobId'>,
): Promise<void> {
  const { workspace, local, projectId, report } = comparison;
  const undecided = await findUndecidedResults(comparison, uncopied);
  recordUndecided(projectId, describeHost(workspace), undecided, jobId);
  // The other tasks and the dependents of a job find these files where they are.
  const severity = jobId === undefined ? 'failure' : 'warning';
  const project = { id: projectId, root: local.root };
  for (const message of takeMissingResults(project, local.filter, directory)) {
    report(severity, message);
  }
}

async function findUndecidedResults(
  { workspace, local: { root, filter }, remote }: Comparison,
  uncopied: readonly UncopiedEntry[],
): Promise<Undecided[]> {
  const isMarked = (name: string): boolean => remote.markedNames.has(name);
  const candidates = uncopied.filter(({ entry: { name, kind } }) => {
    const path = kind === 'directory' ? `${name}/` : name;
    return !isForbiddenName(name) && !filter.isLeftOut(name) && !isDisposable(path, isMarked);
  });
  // A pattern lists ignored directories, whose files all have the directory's rule.
  const findSubject = (entry: Entry): Entry =>
    remote.entries.get(
      listAncestors(entry.name).find((each) => remote.ignoredNames.has(each)) ?? '',
    ) ?? entry;
  const rules = findIgnoreRules(root, [
    ...new Set(candidates.map(({ entry }) => findSubject(entry))),
  ]);
  const ruled = candidates
    .map((each) => ({ ...each, rule: rules.get(findSubject(each.entry).name) }))
    .map(({ entry, top, rule }) => ({ entry, top, rule: rule ?? createRuleFor(trimSlash(top)) }))
    .filter(({ rule }) => !filter.hasLeftOut(rule));

  const entries = ruled.map(({ entry }) => entry);
  const withFiles = await selectChanged(workspace, entries, 0);
  const groups = Map.groupBy(
    ruled.filter(({ entry }) => withFiles.has(entry.name)),
    ({ rule }) => toRuleKey(rule),
  );
  return [...groups.values()].map((group) => ({
    rule: group[0]!.rule,
    paths: [...new Set(group.map(({ top }) => top))].sort(),
  }));
}

/** Returns the names of the entries that are or have a file which has changed since a time of the node's. */
async function selectChanged(
  { shell }: Workspace,
  entries: readonly Entry[],
  sinceSeconds: number,
): Promise<Set<string>> {
  const files = entries.filter((entry) => entry.kind === 'file');
  const changed = files.filter(({ ctimeMs }) => ctimeMs > sinceSeconds * 1000);
  // No command can search what is unreadable, or not named in UTF-8.
  const opaque = entries.filter((entry) => entry.kind === 'other' && !entry.isSpecial);
  const others = entries
    .filter(({ kind }) => kind === 'directory' || kind === 'link')
    .map(({ name }) => name);
  const commands = formatBatches(`print_changed ${sinceSeconds.toFixed(6)}`, others);
  const paths = others.length > 0 ? await shell.run(commands.join('\n')) : [];
  return new Set([
    ...[...changed, ...opaque].map(({ name }) => name),
    ...paths.map((path) => path.slice('./'.length)),
  ]);
}

function describeHost({ peer: { host } }: Workspace) {
  return { node: host.name, destination: host.destination };
}
