/** Brings a workspace's changes into the project, with the code that `dshctl fetch` uses too. */
import { formatNames } from '../../core/text/name-list.ts';
import {
  agreeOnDirectory,
  type Base,
  forgetNames,
  getKind,
  type RemoteChanges,
} from '../../project/files/base.ts';
import type { DirectoryEntry } from '../../project/files/entry.ts';
import { selectNeighbors } from '../../project/files/names.ts';
import { type InstallStep, selectNames } from '../../project/receive/install-plan.ts';
import { describeDeferred } from '../../project/receive/receive.ts';
import { checkSizeLimit, SizeLimitError } from '../../project/copy/size-limit.ts';
import type { Changes } from './changes.ts';
import type { Comparison } from '../compare/comparison.ts';
import { installResults } from './install.ts';
import { applyUpdates, saveRecord } from '../state/record.ts';
import { recordSkips, setAsideConflict, setAsideRefused } from './set-aside.ts';
import { createSource } from './source.ts';
import { trackBuild } from './uncopied.ts';

/**
 * The outcome of a fetch. `conflict` means that the project is unchanged, and that the results are
 * in another directory.
 */
export type FetchOutcome = 'unchanged' | 'changed' | 'conflict';

/** The changes that one fetch is to apply. `removals` are those of a command. */
interface Fetch extends RemoteChanges {
  /** The directories that get a new time. */
  readonly retimed: readonly DirectoryEntry[];
  /** The files that have disappeared from the node while no command ran. */
  readonly lostNames: readonly string[];
  /**
   * Whether this fetch may report a conflict. If not, a conflict is an error, and is left for a
   * running command to report.
   */
  readonly mayReportConflict: boolean;
}

/**
 * Fetches the changes, and updates the record, which the caller must save.
 *
 * @param phase Whether this precedes or follows the caller's command.
 * @throws If some changes have not arrived. The next call completes the work.
 */
export async function fetchChanges(
  comparison: Comparison,
  { changes, removals, ignoredRemovals, uncopied, retimed }: Changes,
  phase: 'before' | 'after',
): Promise<FetchOutcome> {
  const { record, isShared } = comparison;
  const hasCommandRun =
    phase === 'after' || isShared || record.pendingCommandCount > 0 || record.hasDeferredChanges;
  if (hasCommandRun) await trackBuild(comparison, uncopied);
  applyUpdates(record, forgetNames(ignoredRemovals));

  const lostNames = hasCommandRun
    ? []
    : removals.filter((name) => getKind(record.base.common.get(name)!) === 'file');
  const steps = await receiveWithinLimit(comparison, {
    changes,
    removals: hasCommandRun ? removals : [],
    retimed: hasCommandRun ? retimed : [],
    lostNames,
    mayReportConflict: phase === 'after' || !isShared,
  });
  const deferredNames = selectNames(steps, 'defer');
  record.isRestored = false;
  record.hasDeferredChanges = deferredNames.length > 0;
  if (!hasCommandRun) undoRemovals(comparison, removals, deferredNames);
  forgetDirectoryTimes(comparison, retimed, steps);

  if (steps.some(({ action }) => action === 'conflict')) return 'conflict';
  return steps.length > 0 ? 'changed' : 'unchanged';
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

/**
 * Receives the results, subject to the size limit. If they exceed it, it still receives the
 * included ones, and then throws.
 */
async function receiveWithinLimit(
  comparison: Comparison,
  fetch: Fetch,
): Promise<readonly InstallStep[]> {
  const { root, filter } = comparison.local;
  const isExempt = (name: string): boolean => filter.isIncluded(name);
  try {
    const entries = fetch.changes.filter(({ name }) => !isExempt(name));
    checkSizeLimit('the output', { root, entries });
    return await receive(comparison, fetch);
  } catch (error) {
    if (!(error instanceof SizeLimitError)) throw error;
    const changes = fetch.changes.filter(({ name }) => isExempt(name));
    const removals = fetch.removals.filter(isExempt);
    await receive(comparison, { ...fetch, changes, removals, retimed: [] });
    saveRecord(comparison.record);
    throw error;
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
    throw new Error(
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
  { changes, removals, retimed, lostNames }: Fetch,
): Promise<readonly InstallStep[]> {
  const { workspace, record, local, projectId, isShared, policy, outputFiles, report } = comparison;
  const { root, repositories } = local;
  // A running command may be saving a file through a writer that the node's /proc does not show.
  const keeps = isShared ? 'larger' : 'none';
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
