/** Brings a workspace's changes into the project, with the code that `dshctl fetch` uses too. */
import { formatNames } from '../../core/text/name-list.ts';
import { findBug } from '../../os/system-error.ts';
import {
  agreeOnDirectory,
  type Base,
  forgetNames,
  getKind,
  type RemoteChanges,
} from '../../project/files/base.ts';
import type { DirectoryEntry } from '../../project/files/entry.ts';
import { selectNeighbors } from '../../project/files/names.ts';
import { InterruptedError } from '../../project/files/rsync.ts';
import { type InstallStep, selectNames } from '../../project/receive/install-plan.ts';
import { describeDeferred } from '../../project/receive/receive.ts';
import { NodeError } from '../node/shell-session.ts';
import type { Changes } from './changes.ts';
import type { Comparison } from '../compare/comparison.ts';
import { type Destination, installResults } from './install.ts';
import { applyUpdates, saveRecord } from '../state/record.ts';
import { listUnapplied, predictProblems, type Problems } from './problems.ts';
import { recordSkips, setAsideConflict, setAsideRefused } from './set-aside.ts';
import { createSource } from './source.ts';
import { trackBuild } from './uncopied.ts';

/** What a fetch has done. */
export interface FetchResult {
  /** `conflict` means that the project is unchanged, and that the results are in another directory. */
  readonly outcome: 'unchanged' | 'changed' | 'conflict';
  readonly problems: Problems;
}

/** What precedes a fetch: the preparation of a command, or its end. */
export type FetchPhase = 'before' | 'after-success' | 'after-failure';

/** The changes that one fetch is to apply. `removals` are those of a command. */
interface Fetch extends RemoteChanges, Pick<Destination, 'retimed' | 'lostNames' | 'keeps'> {
  /**
   * Whether this fetch may report a conflict. If not, a conflict is an error, and is left for a
   * running command to report.
   */
  readonly mayReportConflict: boolean;
}

/** The error for a conflict that a running command has yet to report. */
class RunningConflictError extends Error {}

/**
 * Fetches the changes, and updates the record, which the caller must save.
 *
 * @throws If the fetch was interrupted. The next call completes the work.
 */
export async function fetchChanges(
  comparison: Comparison,
  { changes, removals, ignoredRemovals, uncopied, retimed }: Changes,
  phase: FetchPhase,
): Promise<FetchResult> {
  const { record, isShared } = comparison;
  const hasCommandRun =
    phase !== 'before' || isShared || record.pendingCommandCount > 0 || record.hasDeferredChanges;
  if (hasCommandRun) await trackBuild(comparison, uncopied);
  applyUpdates(record, forgetNames(ignoredRemovals));

  const lostNames = hasCommandRun
    ? []
    : removals.filter((name) => getKind(record.base.common.get(name)!) === 'file');
  // Any other writer may have died in the middle of a save, or be invisible in the node's /proc.
  const isOnlyWriter = !isShared && record.pendingCommandCount <= 1 && !record.hasDeferredChanges;
  const { steps, problems } = await receiveWhatFits(comparison, {
    changes,
    removals: hasCommandRun ? removals : [],
    retimed: hasCommandRun ? retimed : [],
    lostNames,
    keeps: phase === 'after-success' && isOnlyWriter ? 'none' : 'larger',
    mayReportConflict: phase !== 'before' || !isShared,
  });
  const waitingNames = [...selectNames(steps ?? [], 'defer'), ...problems.keys()];
  record.isRestored &&= problems.size > 0;
  record.hasDeferredChanges = waitingNames.length > 0;
  if (!hasCommandRun) undoRemovals(comparison, removals, waitingNames);
  forgetDirectoryTimes(comparison, retimed, steps ?? []);

  if (steps?.some(({ action }) => action === 'conflict')) return { outcome: 'conflict', problems };
  return { outcome: steps?.length === 0 ? 'unchanged' : 'changed', problems };
}

/** Lets the next upload restore the times that the project has not taken, as after a conflict. */
function forgetDirectoryTimes(
  { record }: Comparison,
  retimed: readonly DirectoryEntry[],
  steps: readonly InstallStep[],
): void {
  const { common, rejected } = record.base;
  const taken = new Set(selectNames(steps, 'retime'));
  const names = retimed
    .map(({ name }) => name)
    .filter((name) => !taken.has(name) && common.get(name)?.times && !rejected.has(name));
  applyUpdates(
    record,
    names.map((name) => agreeOnDirectory(name)),
  );
}

/** Receives the results that can be copied. After a failure, it is unknown which steps were performed. */
async function receiveWhatFits(
  comparison: Comparison,
  all: Fetch,
): Promise<{ readonly steps?: readonly InstallStep[]; readonly problems: Problems }> {
  const problems = predictProblems(comparison, all);
  const fetch = {
    ...all,
    changes: all.changes.filter(({ name }) => !problems.has(name)),
    removals: all.removals.filter((name) => !problems.has(name)),
  };
  try {
    return { steps: await receive(comparison, fetch), problems };
  } catch (error) {
    const classes = [InterruptedError, NodeError, RunningConflictError];
    if (classes.some((each) => error instanceof each) || findBug(error)) throw error;
    const unapplied = listUnapplied(comparison.record.base, fetch, error as Error);
    if (unapplied.size === 0) throw error;
    return { problems: new Map([...problems, ...unapplied]) };
  }
}

/** Installs the results, or sets them aside. Returns the steps. */
async function receive(comparison: Comparison, fetch: Fetch): Promise<readonly InstallStep[]> {
  const { workspace, report } = comparison;
  const { changes, removals, retimed, lostNames, mayReportConflict } = fetch;
  if (changes.length + removals.length + retimed.length === 0) return [];
  const steps = await install(comparison, fetch);
  const conflictNames = selectNames(steps, 'conflict');
  const conflicts = formatNames(conflictNames);
  if (conflicts && !mayReportConflict) {
    throw new RunningConflictError(
      `you and a running command have both changed ${conflicts}; try again when that command has finished`,
    );
  }
  if (conflicts) {
    const results = {
      changes,
      removals: [...removals, ...selectNeighbors(lostNames, conflictNames)],
    };
    await setAsideConflict(comparison, results, conflicts);
  }
  await setAsideRefused(comparison, steps);
  recordSkips(comparison, steps);
  const deferred = describeDeferred(steps, workspace.peer.host.name);
  if (deferred) report('notice', `${deferred}; a later command will fetch the changes`);
  return steps;
}

function install(
  comparison: Comparison,
  { changes, removals, retimed, lostNames, keeps }: Fetch,
): Promise<readonly InstallStep[]> {
  const { workspace, record, local, projectId, policy, outputFiles, report } = comparison;
  const { root, repositories } = local;
  const remoteNowMs = workspace.openedSeconds * 1000;
  const project = {
    id: projectId,
    root,
    retimed,
    repositories,
    policy,
    keeps,
    lostNames,
    isRestored: record.isRestored,
    remoteNowMs,
    outputFiles,
    report,
  } as const;

  function save(base: Base): void {
    record.base = base;
    saveRecord(record);
  }

  const source = createSource(comparison, { changes, removals });
  return installResults(source, project, { base: record.base, save });
}

/**
 * Lets the next upload restore the files that have disappeared while no command ran. One beside a file
 * that is being written may be its journal, so it waits for that file.
 */
function undoRemovals(
  { workspace, record, report }: Comparison,
  removals: readonly string[],
  deferredNames: readonly string[],
): void {
  const waiting = new Set(selectNeighbors(removals, deferredNames));
  const names = removals.filter((name) => !waiting.has(name));
  const files = names.filter((name) => getKind(record.base.common.get(name)!) === 'file');
  applyUpdates(record, forgetNames(names));
  if (files.length === 0) return;
  const node = workspace.peer.host.name;
  report(
    'notice',
    `restoring files that disappeared from ${node} while no command was running: ${formatNames(files)}`,
  );
}
