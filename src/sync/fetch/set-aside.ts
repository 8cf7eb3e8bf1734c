/**
 * Handles the results that cannot go into the project: copies them elsewhere, or leaves them on the
 * node.
 */
import { mkdirSync, mkdtempSync, realpathSync } from 'node:fs';
import { basename } from 'node:path';
import { removeTree } from '../../os/write-files.ts';
import {
  type BaseUpdate,
  parseBase,
  type Rejection,
  type RemoteChanges,
  serializeBase,
} from '../../project/files/base.ts';
import { type Entry, toStoredEntry } from '../../project/files/entry.ts';
import { isTooLong } from '../../project/files/fetchable.ts';
import {
  groupByReason,
  type InstallStep,
  selectEntries,
  selectNames,
} from '../../project/receive/install-plan.ts';
import { receiveResults, type Source } from '../../project/receive/receive.ts';
import { PROTECTED_REASON } from '../../project/receive/target.ts';
import type { Comparison } from '../compare/comparison.ts';
import { describeChoice, describeRefusal, recordConflict } from '../state/conflicts.ts';
import { applyUpdates } from '../state/record.ts';
import { createSource } from './source.ts';
import { locateConflicts } from '../state/state-paths.ts';

/**
 * The most characters of a name that a message shows, so that the agent does not truncate the
 * reason after it.
 */
const NAME_CHARACTERS_MAX = 200;

/**
 * Copies all results into a new directory, so that the project never mixes two runs. Updates the
 * record, and reports a failure.
 *
 * @param conflicts The names that both sides have changed, for the message.
 * @throws If the results cannot all be copied.
 */
export async function setAsideConflict(
  comparison: Comparison,
  results: RemoteChanges,
  conflicts: string,
): Promise<void> {
  const { workspace, record, local, projectId, report } = comparison;
  const base = serializeBase(record.base);
  const { directory, steps } = await copyAside(comparison, results.changes, 'conflict');
  const changes = [...selectEntries(steps, 'install'), ...selectEntries(steps, 'skip')];
  const { repositories } = local;
  const remote = { remoteRoot: workspace.root, remoteNowMs: workspace.openedSeconds * 1000 };
  recordConflict(
    directory,
    { ...results, changes: changes.map(toStoredEntry), projectId, repositories, ...remote, base },
    conflicts,
  );

  const rejection = { remoteVersion: undefined, reason: 'conflict', directory } as const;
  applyUpdates(
    record,
    results.removals.map((name) => ({ type: 'reject', name, rejection })),
  );
  record.lastConflict = directory;
  report(
    'failure',
    `the results from ${workspace.peer.host.name} are in ${directory}, and the project is unchanged, because of a conflict in ${conflicts}`,
  );
  report('failure', describeChoice(directory));
  await setAsideRefused(comparison, steps);
}

/** Copies the refused results into a new directory. Updates the record, and reports a failure. */
export async function setAsideRefused(
  comparison: Comparison,
  steps: readonly InstallStep[],
): Promise<void> {
  const refused = selectEntries(steps, 'refuse');
  if (refused.length === 0) return;
  const { directory, steps: copies } = await copyAside(comparison, refused, 'refused');
  const remaining = new Set(selectNames(copies, 'refuse'));
  const copied = steps.filter(({ entry }) => !remaining.has(entry.name));
  for (const [reason, names] of groupByReason(copied, 'refuse')) {
    const explanation = reason === PROTECTED_REASON ? `${reason} (see --allow)` : reason;
    comparison.report('failure', describeRefusal(names, explanation, directory));
  }
  // The parts of a repository must not meet in this directory either.
  await setAsideRefused(comparison, copies);
}

/** Copies results into a new directory. They have then reached the caller, so local files may replace them. */
async function copyAside(
  comparison: Comparison,
  changes: readonly Entry[],
  reason: Rejection['reason'],
): Promise<{ directory: string; steps: readonly InstallStep[] }> {
  const directory = createDirectory(comparison.local.root);
  const source = createSource(comparison, { changes, removals: [] });
  const steps = await receiveInto(directory, source).catch((error: Error) => {
    removeTree(directory);
    throw error;
  });
  const copied = selectEntries(steps, 'install');
  applyUpdates(
    comparison.record,
    copied.map((entry) => reject(entry, { reason, directory })),
  );
  recordSkips(comparison, steps);
  return { directory, steps };
}

function createDirectory(root: string): string {
  const parent = locateConflicts();
  mkdirSync(parent, { recursive: true, mode: 0o700 });
  const day = new Date().toISOString().slice(0, 'YYYY-MM-DD'.length);
  return mkdtempSync(`${realpathSync(parent)}/${basename(root)}-${day}-`);
}

async function receiveInto(path: string, source: Source): Promise<readonly InstallStep[]> {
  const state = { base: parseBase(), trash: path, save() {} };
  const { steps, error } = await receiveResults(source, { path, policy: () => true }, state);
  if (error) throw error;
  for (const step of steps) {
    if (step.action === 'conflict') {
      throw new Error(`cannot save ${step.entry.name}: ${step.reason}`);
    }
  }
  return steps;
}

/** Reports each skipped entry, once for each version of it. Only a socket, pipe or device is no failure. */
export function recordSkips({ record, report }: Comparison, steps: readonly InstallStep[]): void {
  for (const step of steps) {
    if (step.action !== 'skip') continue;
    const { entry } = step;
    const { name } = entry;
    // The contents of a directory with such a name are not listed.
    const holdsData = isTooLong(name) || !(entry.kind === 'other' && entry.isSpecial);
    const label =
      name.length > NAME_CHARACTERS_MAX ? `${name.slice(0, NAME_CHARACTERS_MAX)}...` : name;
    report(holdsData ? 'failure' : 'notice', `skipped ${label}: ${step.reason}`);
  }
  const skipped = selectEntries(steps, 'skip');
  applyUpdates(
    record,
    skipped.map((entry) => reject(entry, { reason: 'skipped' })),
  );
}

function reject({ name, version }: Entry, cause: Omit<Rejection, 'remoteVersion'>): BaseUpdate {
  return { type: 'reject', name, rejection: { ...cause, remoteVersion: version } };
}
