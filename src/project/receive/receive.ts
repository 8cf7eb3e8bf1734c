/**
 * Brings a local directory up to date with a node's results. Without conflicts, several calls have
 * the same effect as one at the end, even if some are killed. With any conflict, nothing changes.
 */
import { dirname } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { formatNames } from '../../core/text/name-list.ts';
import { acquireLock, syncFilesystem } from '../../os/blocking-calls.ts';
import { SizeLimitError } from '../copy/size-limit.ts';
import { type Base, type BaseUpdate, type RemoteChanges, updateBase } from '../files/base.ts';
import { readDigests } from '../files/digest.ts';
import type { Entry } from '../files/entry.ts';
import { isAtOrBelow } from '../files/names.ts';
import { type Origins, prepareBases } from './basis.ts';
import { type FileUpdate, selectDeferred } from './deferral.ts';
import { isPrefix } from '../files/file-prefix.ts';
import { type Installation, type InstallResult, performSteps } from './install.ts';
import {
  type InstallPlan,
  type InstallStep,
  type Listings,
  planInstallation,
  selectEntries,
  selectNames,
} from './install-plan.ts';
import { planSafely } from './refusals.ts';
import { InterruptedError, INTERRUPTING_SIGNALS, isOutOfSpace } from '../files/rsync.ts';
import { locateStaging, openStaging, removeStaging, type Staging } from './staging.ts';
import { listTarget, type Target } from './target.ts';

/** A project's copy on a node, and how it differs from the base. */
export interface Source extends RemoteChanges, Origins {
  /** The absolute path on the node. */
  readonly root: string;
  /**
   * Copies regular files into a new directory. If it rejects, those that have arrived are complete.
   *
   * @param bases Directories with earlier versions of some of the files.
   */
  download(names: readonly string[], directory: string, bases: readonly string[]): Promise<void>;
  /** Runs `readDigests` on the node. */
  readDigests(names: readonly string[]): Promise<readonly (readonly [string, string])[]>;
  /** Returns the names of those files that have changed since the listing, or are open for writing. */
  listChanging(files: readonly Entry[]): Promise<readonly string[]>;
}

/** The local state that belongs to one source and one target. The caller must have locked it. */
export interface ReceiverState extends Pick<Installation, 'trash' | 'trashesLinks'> {
  /** The current base, which must have no pending downloads (`settleDownloads`). */
  readonly base: Base;
  /** An existing path to lock while the target changes, if other sources have the same target. */
  readonly lockPath?: string;
  /** Replaces the stored base durably. */
  save(base: Base): void;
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
  const listings = await compareSides(source, target, state.base);
  const { steps, updates } = planInstallation(listings);
  const conflicts = steps.filter(isConflict);
  if (conflicts.length > 0) return { steps: conflicts };
  if (steps.length === 0 && !target.addsSteps) {
    removeStaging(staging);
    state.save(updateBase(state.base, updates));
    return { steps };
  }

  return withStaging(staging, async () => {
    const staged = await download(source, staging, listings, selectEntries(steps, 'download'));
    using _lock = state.lockPath ? acquireLock(state.lockPath) : undefined;
    const outcome = commit(staging, target, state, staged);
    const { error } = staged;
    const isResumable = !!error && !isOutOfSpace(error) && !(error instanceof SizeLimitError);
    return { steps: outcome.steps, error: error ?? outcome.error, isResumable };
  });
}

/** Lists both sides. The node hashes the files that may conflict, so that a conflict precedes any download. */
async function compareSides(source: Source, target: Target, base: Base): Promise<Listings> {
  const results = { base, changes: source.changes, removals: source.removals };
  const listings = {
    ...results,
    ...listTarget(target, results),
    remoteRoot: source.root,
    remoteDigests: new Map(),
    deferredNames: new Set<string>(),
  };
  const names = selectNames(planInstallation(listings).steps, 'compare');
  if (names.length === 0) return listings;
  // A digest for any other name would let the node skip a file's download.
  const requested = new Set(names);
  const digests = (await source.readDigests(names)).filter(([name]) => requested.has(name));
  return { ...listings, remoteDigests: new Map(digests) };
}

/**
 * Calls `use` with the staging directory, and then removes it, unless the next transfer can resume
 * from it. Defers the signals that would interrupt an installation.
 */
async function withStaging(
  staging: Staging,
  use: () => Promise<InstallResult & { readonly isResumable: boolean }>,
): Promise<InstallResult> {
  let interruption: Error | undefined;
  const onSignal = (): void => {
    interruption = new InterruptedError();
  };

  using _lock = openStaging(staging);
  let isKept = false;
  for (const signal of INTERRUPTING_SIGNALS) process.on(signal, onSignal);
  try {
    const { steps, error, isResumable } = await use();
    isKept = isResumable;
    // A signal's handler runs only in the event loop.
    await setImmediate();
    return { steps, error: interruption ?? error };
  } finally {
    for (const signal of INTERRUPTING_SIGNALS) process.off(signal, onSignal);
    if (!isKept) removeStaging(staging);
  }
}

async function download(
  source: Source,
  staging: Staging,
  listings: Listings,
  entries: readonly Entry[],
): Promise<Download> {
  const files = entries.filter((entry) => entry.kind === 'file');
  const names = files.map(({ name }) => name);
  const bases = prepareBases(staging, listings, files, source);
  const error = await source.download(names, staging.files, bases).then(
    () => undefined,
    (cause: Error) => cause,
  );
  // The node may delete what has been installed, so the contents must reach the disk first.
  if (names.length > 0) syncFilesystem(staging.path);

  const remoteDigests = new Map([...listings.remoteDigests, ...readDigests(staging.files, names)]);
  const staged = { ...listings, remoteDigests };
  // After an error, `planAdditions` replaces no file anyway.
  if (error) return { listings: staged, error };
  const deferredNames = selectDeferred(await listUpdates(source, staging, staged));
  return { listings: { ...staged, deferredNames }, error };
}

/** Describes the planned updates in each directory where a local file would get new contents. */
async function listUpdates(
  source: Source,
  { files, target }: Staging,
  listings: Listings,
): Promise<FileUpdate[]> {
  const { steps } = planInstallation(listings);
  const directories = listUpdatedDirectories(steps, listings);
  const nearby = steps.filter(
    ({ entry }) => entry.kind === 'file' && directories.has(dirname(entry.name)),
  );
  const installs = selectEntries(nearby, 'install');
  const changing = new Set(installs.length > 0 ? await source.listChanging(installs) : []);

  function describeInstall({ name }: Entry): FileUpdate {
    const isChanging = changing.has(name);
    if (!listings.local.entries.get(name)?.size) return { name, effect: 'create', isChanging };
    // Only a changing file is worth reading again.
    const isExtended = isChanging && isPrefix(`${target}/${name}`, `${files}/${name}`);
    return { name, effect: isExtended ? 'extend' : 'replace', isChanging };
  }

  // These have not arrived, because they were truncated or removed during the download.
  const unfinished = selectNames(nearby, 'download').filter(
    (name) => listings.local.entries.get(name)?.kind === 'file',
  );
  // A file that makes room for a directory cannot stay.
  const remoteNames = new Set(listings.changes.map(({ name }) => name));
  const removals = selectNames(nearby, 'remove').filter((name) => !remoteNames.has(name));
  return [
    ...installs.map(describeInstall),
    ...unfinished.map((name): FileUpdate => ({ name, effect: 'replace', isChanging: true })),
    ...removals.map((name): FileUpdate => ({ name, effect: 'remove', isChanging: false })),
  ];
}

/** Returns the directories of the local files whose new contents have arrived, or are still due. */
function listUpdatedDirectories(steps: readonly InstallStep[], { local }: Listings): Set<string> {
  const names = [...selectNames(steps, 'install'), ...selectNames(steps, 'download')];
  return new Set(names.filter((name) => local.entries.get(name)?.kind === 'file').map(dirname));
}

/** Installs what has arrived. It plans again, because the target may have changed during the download. */
function commit(
  staging: Staging,
  target: Target,
  state: ReceiverState,
  staged: Download,
): InstallResult {
  const listing = listTarget(target, staged.listings, staged.listings);
  const listings = { ...staged.listings, ...listing };
  const plan = planSafely(
    staging,
    target,
    listings,
    staged.error ? planAdditions : planInstallation,
  );
  const conflicts = plan.steps.filter(isConflict);
  if (conflicts.length > 0) return { steps: conflicts };
  const steps = target.adjustSteps?.(plan.steps, listings, staging) ?? plan.steps;
  if (steps.some(isConflict)) return { steps };

  // A file that is installed but not recorded would later look like the user's own.
  const base = updateBase(state.base, plan.updates);
  state.save(updateBase(base, steps.flatMap(beginDownload)));
  const outcome = performSteps({ ...state, staging, base, local: listing.local }, steps);
  state.save(updateBase(base, outcome.updates));
  return outcome;
}

function beginDownload(step: InstallStep): BaseUpdate[] {
  if (step.action !== 'install') return [];
  const { name, version: remoteVersion } = step.entry;
  return [{ type: 'begin', name, copy: { receiver: 'local', digest: step.digest, remoteVersion } }];
}

/**
 * Plans the steps after a failed download. The new files that have arrived are installed, so that a
 * large transfer makes progress. Nothing is replaced or removed, and nothing is added beside an
 * outdated file, because any of that could pair a database with another version's journal.
 */
function planAdditions(listings: Listings): InstallPlan {
  const { steps } = planInstallation(listings);
  const outdated = listUpdatedDirectories(steps, listings);
  const removed = new Set(selectNames(steps, 'remove'));
  const isAddition = (step: InstallStep): boolean =>
    step.action === 'install' &&
    step.isNew &&
    !isAtOrBelow(step.entry.name, removed) &&
    !outdated.has(dirname(step.entry.name));
  return { steps: steps.filter(isAddition), updates: [] };
}

/** Returns the notice about the deferred updates, if there are any. */
export function describeDeferred(steps: readonly InstallStep[], node: string): string | undefined {
  const names = selectNames(steps, 'defer');
  if (names.length === 0) return undefined;
  const list = formatNames(names);
  if (names.length === 1) {
    return `kept the local copy of ${list}, which is being written on ${node}`;
  }
  // The others may be the journals of that file.
  return `kept the local copies of ${list}, because at least one is being written on ${node}`;
}

/**
 * Returns the notice about the files that `keepLargerFiles` has kept, if there are any.
 *
 * @param author The job or command that has changed them.
 */
export function describeShrunk(steps: readonly InstallStep[], author: string): string | undefined {
  const shrunk = steps.filter((step) => step.action === 'install').filter((step) => step.keptPath);
  if (shrunk.length === 0) return undefined;
  const names = formatNames(shrunk.map(({ entry }) => entry.name));
  const paths = formatNames(shrunk.map(({ keptPath }) => keptPath!));
  const copies = shrunk.length > 1 ? 'copies are' : 'copy is';
  return `${author} has made ${names} smaller; the previous ${copies} ${paths}`;
}

function isConflict({ action }: InstallStep): boolean {
  return action === 'conflict';
}
