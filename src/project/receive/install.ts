/** Changes a target as `install-plan.ts` has decided. */
import { lstatSync, mkdirSync, rmdirSync, rmSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import { setModificationTime } from '../../os/blocking-calls.ts';
import { describeError } from '../../os/system-error.ts';
import { removeTree } from '../../os/write-files.ts';
import { agreeOnDirectory, type BaseUpdate } from '../files/base.ts';
import { readDigest } from '../files/digest.ts';
import { type Entry, getStableVersion } from '../files/entry.ts';
import { isBytecode } from '../files/names.ts';
import {
  describeBlockingEntry,
  type InstallStep,
  type Listings,
  listRequiredDirectories,
} from './install-plan.ts';
import { readEntry, readReachableEntry } from '../files/listing.ts';
import type { Listing } from '../files/reconcile.ts';
import { type FileChange, mayBeJournal } from './problems.ts';
import { moveIntoPlace, type Staging } from './staging.ts';
import { moveToTrash } from '../files/trash.ts';

/** The steps that have been performed, and why the others were not. */
export interface InstallResult {
  readonly steps: readonly InstallStep[];
  readonly error?: Error | undefined;
}

/** The state that all steps of one installation share. */
export interface Installation extends Pick<Listings, 'base' | 'local'> {
  readonly staging: Staging;
  /** The directory that gets the removed files, which need not exist. */
  readonly trash: string;
  /**
   * Whether removed links go to the trash too. They hold no data, unless the user has made them.
   */
  readonly trashesLinks?: boolean | undefined;
}

/** The error for a step that has failed because of the target, so another target may work. */
export class InstallError extends Error {}

type Step<Action> = Extract<InstallStep, { action: Action }>;

/**
 * Performs the steps of a plan without conflicts. One that fails stops only those that depend on it.
 * Each step checks the target again, because the user or an earlier step may have changed it since
 * the listing.
 *
 * @returns Also the updates that record the performed steps in the base.
 */
export function performSteps(
  installation: Installation,
  steps: readonly InstallStep[],
): InstallResult & { readonly updates: readonly BaseUpdate[] } {
  const [performed, updates]: [InstallStep[], BaseUpdate[]] = [[], []];
  const failures = new Map<string, FileChange[]>();
  let error: InstallError | undefined;
  for (const step of steps) {
    const change = toFileChange(step);
    const { name } = step.entry;
    if (change && failures.get(dirname(name))?.some((each) => mayBeJournal(change, each))) continue;
    try {
      const keptPath = step.action === 'install' ? keepPrevious(installation, step) : undefined;
      const update = performStep(installation, step);
      if (update) updates.push(update);
      performed.push(step.action === 'install' ? { ...step, keptPath } : step);
    } catch (cause) {
      error ??= new InstallError(`cannot update ${name}: ${describeError(cause)}`, { cause });
      if (change) failures.getOrInsert(dirname(name), []).push(change);
    }
  }
  return { steps: performed, updates, error };
}

function toFileChange(step: InstallStep): FileChange | undefined {
  const { name, kind } = step.entry;
  if (kind === 'directory') return undefined;
  if (step.action === 'install') return { name, effect: step.isNew ? 'create' : 'replace' };
  return step.action === 'remove' ? { name, effect: 'remove' } : undefined;
}

/** Moves the file that a step replaces to the trash, if it is to be kept. Returns its path there. */
function keepPrevious(
  { staging, trash, local }: Installation,
  { entry: { name }, keepsPrevious }: Step<'install'>,
): string | undefined {
  if (!keepsPrevious) return undefined;
  checkAsListed(staging.target, local, name);
  return moveToTrash(staging.target, name, trash);
}

function performStep(installation: Installation, step: InstallStep): BaseUpdate | undefined {
  const { name, version: remoteVersion } = step.entry;
  if (step.action === 'retime') return retime(installation, step);
  if (step.action === 'remove') remove(installation, step.entry);
  if (step.action === 'remove' || step.action === 'keep') return { type: 'forget', name };
  if (step.action !== 'install' && step.action !== 'touch') return undefined;

  const localVersion =
    step.action === 'install' ? install(installation, step) : touch(installation, step);
  return { type: 'agree', name, state: { digest: step.digest, localVersion, remoteVersion } };
}

function remove(installation: Installation, { name, kind }: Entry): void {
  const { staging, trash, trashesLinks, local } = installation;
  const path = `${staging.target}/${name}`;
  checkAsListed(staging.target, local, name);
  if (kind === 'directory' && isBytecode(name)) removeTree(path);
  else if (kind === 'directory') rmdirSync(path);
  else if (kind === 'link' && !trashesLinks) rmSync(path);
  else moveToTrash(staging.target, name, trash);
}

/** Installs a result. Returns its local version, unless it has already been changed again. */
function install(installation: Installation, step: Step<'install'>): string | undefined {
  const { staging, local } = installation;
  const { target } = staging;
  const { entry, linkText, isNew } = step;
  createDirectories(target, entry);
  if (entry.kind === 'directory') return '';

  const stagedName = linkText === undefined ? `files/${entry.name}` : stageLink(staging, linkText);
  if (step.timeNs !== undefined) setModificationTime(`${staging.path}/${stagedName}`, step.timeNs);
  const staged = readEntry(staging.path, stagedName);
  if (!staged) throw new Error('it has not arrived');
  moveIntoPlace(staging, stagedName, entry.name, () => {
    if (!isNew && !step.keepsPrevious) checkAsListed(target, local, entry.name);
    else if (readEntry(target, entry.name)) throw new Error('it has just been created locally');
  });
  return linkText ?? findVersion(staged, readEntry(target, entry.name));
}

/** Gives a local file its new time, if it has one. Returns the local version to record. */
function touch(
  { staging: { target }, base, local }: Installation,
  { entry: { name }, timeNs }: Step<'touch'>,
): string | undefined {
  const path = `${target}/${name}`;
  const isCurrent = timeNs === undefined || timeNs === lstatSync(path, { bigint: true }).mtimeNs;
  if (isCurrent) return base.common.get(name)?.localVersion;
  checkAsListed(target, local, name);
  setModificationTime(path, timeNs);
  return getStableVersion(readEntry(target, name)!);
}

/** Gives a directory its time, if it is still there. Returns the update that records a new one. */
function retime(
  { staging: { target } }: Installation,
  { entry: { name }, timeNs, remoteMs }: Step<'retime'>,
): BaseUpdate | undefined {
  if (readReachableEntry(target, name)?.kind !== 'directory') return undefined;
  // Only its owner may set the time of a shared directory, which must not keep results out of it.
  orUndefined(() => setModificationTime(`${target}/${name}`, timeNs));
  if (remoteMs === undefined) return undefined;
  return agreeOnDirectory(name, [lstatSync(`${target}/${name}`).mtimeMs, remoteMs]);
}

/**
 * Creates the directories that an entry needs, like `mkdir -p`, but never follows a symbolic link.
 */
function createDirectories(target: string, entry: Entry): void {
  for (const name of listRequiredDirectories(entry)) {
    const local = readEntry(target, name);
    if (!local) mkdirSync(`${target}/${name}`);
    else if (local.kind !== 'directory') throw new Error(describeBlockingEntry(local));
  }
}

/** Creates a link in the staging directory, and returns its name there. */
function stageLink(staging: Staging, text: string): string {
  rmSync(`${staging.path}/link`, { force: true });
  symlinkSync(text, `${staging.path}/link`);
  return 'link';
}

/** Returns the version of an installed file, if it is still the staged one. A rename changes the ctime. */
function findVersion(staged: Entry, installed: Entry | undefined): string | undefined {
  if (installed?.kind !== 'file' || staged.kind !== 'file') return undefined;
  const isSame = installed.size === staged.size && installed.mtimeMs === staged.mtimeMs;
  return isSame ? getStableVersion(installed) : undefined;
}

function checkAsListed(target: string, local: Listing, name: string): void {
  if (!isAsListed(target, local, name)) throw new Error('it has just been changed locally');
}

function isAsListed(target: string, local: Listing, name: string): boolean {
  const current = readEntry(target, name);
  if (current?.version === local.entries.get(name)?.version) return true;
  // Replacing another hard link to a file changes its version, but not its contents.
  if (!current || readDigest(target, current) !== local.digests.get(name)) return false;
  // Computing the digest of a large file leaves time for another edit.
  return readEntry(target, name)?.version === current.version;
}
