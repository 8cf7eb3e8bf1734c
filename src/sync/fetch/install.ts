/** Installs results in the user's project, and reports what that has done to the user's files. */
import { mkdirSync } from 'node:fs';
import { formatNames } from '../../core/text/name-list.ts';
import { formatSize } from '../../core/text/quantity.ts';
import type { AccessCheck } from '../../export-policy/path-access.ts';
import { sumSizes } from '../../project/files/entry.ts';
import { selectNeighbors } from '../../project/files/names.ts';
import {
  groupByReason,
  type InstallStep,
  keepLargerFiles,
  type Listings,
} from '../../project/receive/install-plan.ts';
import { listTree } from '../../project/files/listing.ts';
import {
  describeShrunk,
  type ReceiverState,
  receiveResults,
  type Source,
} from '../../project/receive/receive.ts';
import type { Target } from '../../project/receive/target.ts';
import { acquireLinkLock } from '../state/link-lock.ts';
import { assignTimes, type DownloadContext } from './local-times.ts';
import { locateWorkspaceRecords } from '../../project/copy/unfetched.ts';
import { locateTrash } from '../state/state-paths.ts';
import { findWideningSteps } from './widening.ts';

/** The project that gets results. */
export interface Destination extends DownloadContext {
  readonly policy: AccessCheck;
  /** The replaced files that go to the trash. `larger` means those that a smaller one replaces. */
  readonly keeps: 'none' | 'larger' | 'all';
  /** The local files that stay, although the node has lost them. */
  readonly lostNames: readonly string[];
  /** Whether the results may be old files from a backup. */
  readonly isRestored: boolean;
}

/**
 * Installs results, and returns the steps. If there are conflicts, they are the only steps.
 *
 * @throws If some results have not arrived. The next call completes the work.
 */
export async function installResults(
  source: Source,
  project: Destination,
  state: Pick<ReceiverState, 'base' | 'save'>,
): Promise<readonly InstallStep[]> {
  const { id, root, policy, repositories } = project;
  const target: Target = {
    path: root,
    policy,
    addsSteps: project.retimed.length > 0,
    findRefusals: (steps, staging) => findWideningSteps(steps, state.base, staging, repositories),
    adjustSteps(steps, listings, staging) {
      const conflicts = findAmbiguousSteps(project, steps);
      if (conflicts.length > 0) return conflicts;
      return assignTimes(keepReplaced(project, steps, listings), staging, listings, project);
    },
  };
  const [trash, lockPath] = [locateTrash(id), locateWorkspaceRecords()];
  mkdirSync(lockPath, { recursive: true, mode: 0o700 });
  const hasLinks = source.changes.some(({ kind }) => kind === 'link');
  using _lock = hasLinks ? acquireLinkLock(id, 'exclusive') : undefined;
  const receiver = { ...state, trash, trashesLinks: true, lockPath };
  const { steps, error } = await receiveResults(source, target, receiver);

  reportTrash(project, steps, trash);
  if (error) throw error;
  for (const [reason, names] of groupByReason(steps, 'keep')) {
    project.report(
      'failure',
      `kept ${formatNames(names)}, which the command has removed: ${reason}`,
    );
  }
  return steps;
}

/**
 * Returns a conflict for each result that only the user can judge. A restored workspace may have files
 * that have since been removed. And a lost file may be the journal of a database beside it, which was
 * opened outside of dsh. It would corrupt the new version.
 */
function findAmbiguousSteps(
  { lostNames, isRestored }: Destination,
  steps: readonly InstallStep[],
): InstallStep[] {
  const installs = steps.filter((step) => step.action === 'install');
  const replacedNames = installs.filter(({ isNew }) => !isNew).map(({ entry }) => entry.name);
  const besideLost = new Set(selectNeighbors(replacedNames, lostNames));
  return installs
    .filter(({ entry }) => isRestored || besideLost.has(entry.name))
    .map(({ entry }) => ({ entry, action: 'conflict', reason: 'no command has made this change' }));
}

function keepReplaced(
  { keeps }: Destination,
  steps: readonly InstallStep[],
  listings: Listings,
): readonly InstallStep[] {
  if (keeps === 'none') return steps;
  if (keeps === 'larger') return keepLargerFiles(steps, listings);
  return steps.map((step) =>
    step.action === 'install' ? { ...step, keepsPrevious: !step.isNew } : step,
  );
}

function reportTrash(
  { keeps, report }: Destination,
  steps: readonly InstallStep[],
  trash: string,
): void {
  const isTrashed = (step: InstallStep): boolean =>
    step.action === 'remove' || (keeps === 'all' && step.action === 'install' && !step.isNew);
  const files = steps.filter((step) => isTrashed(step) && step.entry.kind !== 'directory');
  if (files.length > 0) {
    const names = formatNames(files.map(({ entry }) => entry.name));
    const size = formatSize(sumSizes(listTree(trash, '.')));
    const what =
      keeps === 'all' ? `your version of ${names}` : `${names}, which a command removed,`;
    report('notice', `moved ${what} to the trash at ${trash} (${size} in total)`);
  }
  const shrunk = keeps === 'larger' && describeShrunk(steps, 'a command');
  if (shrunk) report('notice', shrunk);
}
