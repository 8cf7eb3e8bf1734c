/** Brings a workspace's changes into the project, with the rules and the code of `dshctl fetch`. */
import { formatNames } from '../core/text/name-list.ts';
import type { Delivery, Transfer, TransferHistory } from '../project/history.ts';
import { InstallError } from '../project/install.ts';
import { type InstallStep, PROTECTED_RESULT } from '../project/install-plan.ts';
import type { Entry } from '../project/listing.ts';
import { describeDeferred, describeShrunk, receiveResults } from '../project/receive.ts';
import { checkSizeLimit } from '../project/size-limit.ts';
import { type Changes, findRemoteChanges, reportIgnoredPlaces } from './changes.ts';
import type { Comparison } from './comparison.ts';
import { divertResults, recordSkips, toSource } from './diversion.ts';
import { readLocalEntry } from './file-set.ts';
import { locateTrash, saveRecord, locateState, type SyncRecord, updateState } from './record.ts';
import { findLocalVersions, mergeDeliveries } from './recovery.ts';

/** `conflict` means that the project is unchanged, and that the results are in another directory. */
export type FetchOutcome = 'unchanged' | 'changed' | 'conflict';

/**
 * Fetches the changes, and updates the record, which the caller must save.
 *
 * @param mayDivert If false, a conflict is an error, and is left for a running command to report.
 * @throws If some changes have not arrived. The next call completes the work.
 */
export async function fetchChanges(
  comparison: Comparison,
  mayDivert: boolean,
): Promise<FetchOutcome> {
  const changes = findRemoteChanges(comparison);
  reportIgnoredPlaces(comparison, changes);
  if (changes.entries.length + changes.missingNames.length === 0) return 'unchanged';
  checkSizeLimit('the output', { root: comparison.local.root, entries: changes.entries });

  const steps = await installResults(comparison, changes);
  const conflicts = formatNames(selectEntries(steps, 'conflict').map(({ name }) => name));
  if (conflicts && !mayDivert) {
    throw new Error(
      `try again when the running commands have finished, because they have changed the same files as you: ${conflicts}`,
    );
  }

  // A deferred removal stays out of the record, so that the next command finds it again.
  const deferred = new Set(selectEntries(steps, 'defer').map(({ name }) => name));
  const missingNames = changes.missingNames.filter((name) => !deferred.has(name));
  if (conflicts) await divertConflict(comparison, changes, conflicts);
  else await handleLeftovers(comparison, missingNames, steps);
  for (const name of missingNames) {
    updateState(comparison.record, name, { version: undefined, isCreated: false });
  }
  return conflicts ? 'conflict' : 'changed';
}

async function installResults(
  comparison: Comparison,
  changes: Changes,
): Promise<readonly InstallStep[]> {
  const { record, local, isShared, policy, report } = comparison;
  const trash = locateTrash(record);
  // A running command may be saving a file through a writer that the node's /proc does not show.
  const target = { path: local.root, policy, renewsTimes: true, keepsLargerFiles: isShared };
  const { steps, error } = await receiveResults(toSource(comparison, changes.entries), target, {
    history: toHistory(record, changes),
    trash,
    lockPath: locateState('workspaces'),
    save(deliveries) {
      record.deliveries = deliveries;
      saveRecord(record);
    },
  });

  const moved = selectEntries(steps, 'remove').filter(({ kind }) => kind === 'file');
  if (moved.length > 0) {
    const names = formatNames(moved.map(({ name }) => name));
    report('notice', `the command has removed ${names}; the local copies are now below ${trash}`);
  }
  const shrunk = describeShrunk(steps, 'a command', trash);
  if (shrunk) report('notice', shrunk);
  const deferred = describeDeferred(steps, comparison.workspace.peer.host.name);
  if (deferred) report('notice', `${deferred}; a later command will fetch the changes`);
  if (error instanceof InstallError) {
    throw new Error(`${error.message}; fix that, or make git ignore it`);
  }
  if (error) throw error;
  mergeDeliveries(record, local.root);
  findLocalVersions(record, local.root);
  if (selectEntries(steps, 'install').length > 0) reportUnsentEdits(comparison);
  return steps;
}

/** The results are now newer than these edits. */
function reportUnsentEdits({ record, local, report }: Comparison): void {
  const edited = [...record.files].filter(([name, { localVersion }]) => {
    if (!localVersion) return false;
    return (readLocalEntry(local.root, name)?.version ?? localVersion) !== localVersion;
  });
  if (edited.length === 0) return;
  const names = formatNames(edited.map(([name]) => name));
  report(
    'notice',
    `a local build may consider the results up to date, but they predate your changes to ${names}; touch those files`,
  );
}

/** Any file that a fetch has not created counts as sent, however it has become common. */
function toHistory({ files }: SyncRecord, { entries, missingNames }: Changes): TransferHistory {
  const sent: Transfer[] = [];
  const delivered: Delivery[] = [];
  for (const name of [...entries.map((entry) => entry.name), ...missingNames]) {
    const { version = 'absent', digest, isCreated } = files.get(name) ?? {};
    if (digest === undefined) continue;
    if (isCreated) delivered.push({ name, version, digest, isCreated });
    else sent.push({ name, version, digest });
  }
  return { sent, delivered };
}

/** All results stay together, so that the project never mixes two runs. */
async function divertConflict(
  comparison: Comparison,
  changes: Changes,
  conflicts: string,
): Promise<void> {
  const { record, workspace, report } = comparison;
  record.lastConflict = await divertResults(comparison, changes.entries);
  report(
    'failure',
    `the results from ${workspace.peer.host.name} are in ${record.lastConflict}, and the project is unchanged, because of a conflict in ${conflicts}`,
  );
}

async function handleLeftovers(
  comparison: Comparison,
  missingNames: readonly string[],
  steps: readonly InstallStep[],
): Promise<void> {
  const { local, report } = comparison;
  const isProtected = (step: InstallStep): boolean =>
    step.action === 'skip' && step.reason === PROTECTED_RESULT;
  const guarded = steps.filter(isProtected).map(({ entry }) => entry);
  if (guarded.length > 0) {
    const directory = await divertResults(comparison, guarded);
    const names = formatNames(guarded.map(({ name }) => name));
    report(
      'failure',
      `some results are in ${directory}, because they are protected (see --allow): ${names}`,
    );
  }
  recordSkips(
    comparison,
    steps.filter((step) => !isProtected(step)),
  );

  const kept = missingNames.filter((name) => readLocalEntry(local.root, name)?.kind === 'file');
  if (kept.length > 0) {
    report(
      'notice',
      `the command has removed files that stay in your project, and will be copied again: ${formatNames(kept)}`,
    );
  }
}

function selectEntries(steps: readonly InstallStep[], action: InstallStep['action']): Entry[] {
  return steps.filter((step) => step.action === action).map(({ entry }) => entry);
}
