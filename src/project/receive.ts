/**
 * Brings a local directory up to date with a node's results. Without conflicts, several calls have
 * the same effect as one at the end, even if some are killed. With any conflict, nothing changes.
 */
import { setImmediate } from 'node:timers/promises';
import { syncFilesystem, withLock } from '../os/blocking-calls.ts';
import {
  applySteps,
  type Delivery,
  findChanges,
  type TransferHistory,
  settleHistory,
} from './history.ts';
import { type InstallResult, performSteps } from './install.ts';
import { type InstallStep, type Listings, planInstallation } from './install-plan.ts';
import { type Entry, readDigests } from './listing.ts';
import { InterruptedError, INTERRUPTING_SIGNALS, receiveFiles, type RsyncPeer } from './rsync.ts';
import { createStaging, locateStaging, removeStaging, type Staging } from './staging.ts';
import { listTarget, type Target } from './target.ts';
import { renewTimes } from './timestamps.ts';

/** A project's copy on a node. */
export interface Source {
  readonly peer: RsyncPeer;
  /** The absolute path on the node. */
  readonly root: string;
  readonly entries: readonly Entry[];
  /** Runs `readDigests` on the node. */
  readDigests(names: readonly string[]): Promise<readonly (readonly [string, string])[]>;
}

/** The local state that belongs to one source and one target. The caller must have locked it. */
export interface ReceiverState {
  readonly history: TransferHistory;
  /** The directory for removed files, which need not exist. */
  readonly trash: string;
  /** An existing path, whose lock keeps different sources from changing a target at the same time. */
  readonly lockPath: string;
  /** Replaces `history.delivered` durably. */
  save(deliveries: readonly Delivery[]): void;
  /** Called under that lock before the steps are performed, to update other sources' histories. */
  onPlan?(steps: readonly InstallStep[]): void;
}

/** The listings with the digests of the files that have arrived, and why others have not. */
interface Download {
  readonly listings: Listings;
  readonly error: Error | undefined;
}

/**
 * Transfers and installs the results. If there are conflicts, they are the only steps returned.
 *
 * @throws If the node or the state cannot be accessed. The next call completes the work.
 */
export async function receiveResults(
  source: Source,
  target: Target,
  state: ReceiverState,
): Promise<InstallResult> {
  const staging = locateStaging(target.path, source.root);
  removeStaging(staging);
  const history = settleHistory(target.path, state.history);
  if (state.history.delivered.some(({ isPending }) => isPending)) state.save(history.delivered);

  const listings = await compareSides(source, target, history);
  const steps = planInstallation(listings);
  const conflicts = steps.filter(isConflict);
  if (conflicts.length > 0) return { steps: conflicts };
  if (steps.length === 0) return { steps };

  return withStaging(staging, async () => {
    const staged = await download(source, staging, listings, selectNames(steps, 'download'));
    const outcome = withLock(state.lockPath, () =>
      commit(staging, target, { ...state, history }, staged),
    );
    return { steps: outcome.steps, error: staged.error ?? outcome.error };
  });
}

/** The node hashes the files that may conflict, so that a conflict is known before any download. */
async function compareSides(
  source: Source,
  target: Target,
  history: TransferHistory,
): Promise<Listings> {
  const changes = findChanges(target.path, source.entries, history);
  const listings = {
    ...changes,
    ...listTarget(target, changes),
    remoteRoot: source.root,
    remoteDigests: new Map(),
  };
  const names = selectNames(planInstallation(listings), 'compare');
  if (names.length === 0) return listings;
  // A digest for any other name would let the node have a file installed that it has not sent.
  const requested = new Set(names);
  const digests = (await source.readDigests(names)).filter(([name]) => requested.has(name));
  return { ...listings, remoteDigests: new Map(digests) };
}

/** Defers the signals that would otherwise leave the staging directory behind. */
async function withStaging(
  staging: Staging,
  use: () => Promise<InstallResult>,
): Promise<InstallResult> {
  let interruption: Error | undefined;
  const onSignal = (): void => {
    interruption = new InterruptedError();
  };

  createStaging(staging);
  for (const signal of INTERRUPTING_SIGNALS) process.on(signal, onSignal);
  try {
    const { steps, error } = await use();
    // A signal's handler runs only in the event loop.
    await setImmediate();
    return { steps, error: interruption ?? error };
  } finally {
    for (const signal of INTERRUPTING_SIGNALS) process.off(signal, onSignal);
    removeStaging(staging);
  }
}

async function download(
  { peer, root }: Source,
  staging: Staging,
  listings: Listings,
  names: readonly string[],
): Promise<Download> {
  const error = await receiveFiles(peer, { names, from: root, to: staging.files }).then(
    () => undefined,
    (cause: Error) => cause,
  );
  // The node may delete what has been installed, so the contents must reach the disk first.
  if (names.length > 0) syncFilesystem(staging.path);

  const remoteDigests = new Map([...listings.remoteDigests, ...readDigests(staging.files, names)]);
  return { listings: { ...listings, remoteDigests }, error };
}

/** Plans again, because the target may have changed during the download. */
function commit(
  staging: Staging,
  target: Target,
  state: ReceiverState,
  staged: Download,
): InstallResult {
  const listing = listTarget(target, staged.listings, staged.listings);
  const listings = { ...staged.listings, ...listing };
  const steps = staged.error ? planAdditions(listings) : planInstallation(listings);
  const conflicts = steps.filter(isConflict);
  if (conflicts.length > 0) return { steps: conflicts };

  state.onPlan?.(steps);
  // A file that is installed but not recorded would later look like the user's own.
  const before = state.history.delivered;
  const installed = new Set(selectNames(steps, 'install'));
  const pending = applySteps(before, steps).filter(({ name }) => installed.has(name));
  state.save([...before, ...pending.map((each) => ({ ...each, isPending: true }))]);

  if (target.renewsTimes) {
    const files = steps.filter(({ entry }) => entry.kind === 'file');
    renewTimes(staging.files, selectNames(files, 'install'));
  }
  const outcome = performSteps(staging, state.trash, listing, steps);
  state.save(applySteps(before, outcome.steps));
  return outcome;
}

/**
 * After a failed download, the new files that have arrived are installed, so that a large transfer
 * makes progress. Nothing is replaced or removed, which could leave a database with a stale journal.
 */
function planAdditions(listings: Listings): InstallStep[] {
  const steps = planInstallation({ ...listings, removals: [] });
  return steps.filter((step) => step.action !== 'install' || step.isNew);
}

function isConflict({ action }: InstallStep): boolean {
  return action === 'conflict';
}

function selectNames(steps: readonly InstallStep[], action: InstallStep['action']): string[] {
  return steps.filter((step) => step.action === action).map(({ entry }) => entry.name);
}
