/** Finds and reports the results that cannot be copied. They stay on the node, and block no command. */
import { statfsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { formatNames } from '../../core/text/name-list.ts';
import { formatSize } from '../../core/text/quantity.ts';
import { readSizeLimitBytes } from '../../project/copy/size-limit.ts';
import { suggestSyncCommand } from '../../project/copy/workspace-command.ts';
import {
  type Base,
  findRejection,
  findRemoteChanges,
  type RemoteChanges,
} from '../../project/files/base.ts';
import { type Entry, sumSizes } from '../../project/files/entry.ts';
import { isForbiddenName } from '../../project/files/fetchable.ts';
import { readLocalEntry } from '../../project/files/listing.ts';
import { groupByParent } from '../../project/files/names.ts';
import {
  type Budget,
  type FileChange,
  mayBeJournal,
  selectOversized,
} from '../../project/receive/problems.ts';
import { removeAbandonedStaging } from '../../project/receive/staging.ts';
import type { Comparison } from '../compare/comparison.ts';
import type { FileSet } from '../compare/file-set.ts';

/** The reason for each name whose change has not reached the project. */
export type Problems = ReadonlyMap<string, string>;

/** The share of a disk's free space that results may take. dsh's own records need the rest. */
const USABLE_SHARE = 0.95;
const JOURNAL_REASON = 'that may be the journal of another file that has not arrived';

/** Returns the changes that exceed the size limit or a disk, and those that must wait for them. */
export function predictProblems(
  comparison: Comparison,
  { changes, removals }: RemoteChanges,
): Problems {
  const { record, local } = comparison;
  const files = changes.filter(({ name, kind }) => kind === 'file' && !isForbiddenName(name));
  if (files.length === 0) return new Map();
  const limit = findLimit(comparison, files);
  const select = () => selectOversized(files, createBudgetFinder(local, limit));
  let problems = select();
  if (problems.values().some((reason) => reason !== limit.reason)) {
    // The parts of an interrupted download may be what takes the space.
    removeAbandonedStaging(local.root);
    problems = select();
  }
  if (problems.size === 0) return problems;

  const all = [
    ...files.map(({ name }): FileChange => {
      return { name, effect: record.base.common.has(name) ? 'replace' : 'create' };
    }),
    ...removals.map((name): FileChange => ({ name, effect: 'remove' })),
  ];
  const failures = groupByParent(all.filter(({ name }) => problems.has(name)));
  for (const change of all.filter(({ name }) => !problems.has(name))) {
    const neighbors = failures.get(dirname(change.name));
    if (neighbors?.some((each) => mayBeJournal(change, each))) {
      problems.set(change.name, JOURNAL_REASON);
    }
  }
  return problems;
}

/**
 * Returns the budget of the results that are not included. Of those that exceed the limit, only as
 * many arrive as fit beside the project. It would otherwise outgrow the limit, which stops commands.
 */
function findLimit({ record, local, remote }: Comparison, files: readonly Entry[]): Budget {
  const limitBytes = readSizeLimitBytes();
  const reason = `the results exceed DSH_SNAPSHOT_LIMIT, ${formatSize(limitBytes)}, which does not apply to included paths`;
  const sumLimited = (entries: readonly Entry[]): number =>
    sumSizes(entries.filter(({ name }) => !local.filter.isIncluded(name)));
  if (!record.hasDeferredChanges && sumLimited(files) <= limitBytes) {
    return { bytes: limitBytes, reason };
  }
  const changed = new Set(files);
  const others = [...remote.entries.values()].filter(
    (entry) => record.base.common.has(entry.name) && !changed.has(entry),
  );
  return { bytes: limitBytes - sumLimited(others), reason };
}

/** Returns a function that lists a file's budgets: the limit, the project's disk, and its own. */
function createBudgetFinder({ root, filter }: FileSet, limit: Budget): (name: string) => Budget[] {
  const [disks, directories] = [new Map<number, Budget>(), new Map<string, Budget>()];

  function findDisk(directory: string): Budget {
    return directories.getOrInsertComputed(directory, () => {
      if (readLocalEntry(root, directory)?.kind !== 'directory') {
        return findDisk(dirname(directory));
      }
      const path = `${root}/${directory}`;
      return disks.getOrInsertComputed(statSync(path).dev, () => measureDisk(path));
    });
  }

  return (name) => [
    ...(filter.isIncluded(name) ? [] : [limit]),
    ...new Set([findDisk('.'), findDisk(dirname(name))]),
  ];
}

function measureDisk(path: string): Budget {
  const { bsize, bavail, blocks } = statfsSync(path);
  // Some filesystems do not report their size.
  if (blocks === 0) return { bytes: Infinity, reason: '' };
  const reason = `the local disk has only ${formatSize(bavail * bsize)} free`;
  return { bytes: bavail * bsize * USABLE_SHARE, reason };
}

/** Returns the changes that a failed fetch has not applied, each with the failure as its reason. */
export function listUnapplied(
  base: Base,
  { changes, removals }: RemoteChanges,
  { message }: Error,
): Problems {
  const names = [
    ...findRemoteChanges(base, changes).changes.map(({ name }) => name),
    ...removals.filter((name) => base.common.has(name) && !findRejection(base, name, undefined)),
  ];
  return new Map(names.map((name) => [name, message]));
}

/** Reports a failure for each reason. */
export function reportProblems(
  { workspace, remote, projectId, report }: Comparison,
  problems: Problems,
): void {
  const node = workspace.peer.host.name;
  const namesByReason = Map.groupBy(problems.keys(), (name) => problems.get(name)!);
  for (const [reason, names] of namesByReason) {
    const files = names.filter((name) => remote.entries.get(name)?.kind !== 'directory');
    const list = formatNames(files.length > 0 ? files : names);
    const advice =
      reason === JOURNAL_REASON
        ? ''
        : `; each command there tries again, until you fix that, remove the file with ${suggestSyncCommand(projectId, node, 'rm', 'PATH')}, or leave it out with dshctl uninclude PATH`;
    report('failure', `did not fetch ${list} from ${node}: ${reason}${advice}`);
  }
}
