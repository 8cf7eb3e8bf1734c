/** Changes a target as `install-plan.ts` has decided. */
import { mkdirSync, renameSync, rmdirSync, rmSync, symlinkSync } from 'node:fs';
import { describeError } from '../os/system-error.ts';
import {
  describeBlockingEntry,
  type InstallStep,
  listRequiredDirectories,
  type TargetListing,
} from './install-plan.ts';
import { type Entry, readDigest, readEntry } from './listing.ts';
import type { Staging } from './staging.ts';
import { moveToTrash } from './trash.ts';

/** The steps that have been performed, and why the others were not. */
export interface InstallResult {
  readonly steps: readonly InstallStep[];
  readonly error?: Error | undefined;
}

/** A step has failed because of the target, so another target may work. */
export class InstallError extends Error {}

type Installation = Extract<InstallStep, { action: 'install' }>;

/**
 * Performs the steps of a plan without conflicts, and stops at the first that fails. Each step checks
 * the target again, because the user or an earlier step may have changed it since the listing.
 *
 * @param trash The directory that gets the removed files.
 */
export function performSteps(
  staging: Staging,
  trash: string,
  listing: TargetListing,
  steps: readonly InstallStep[],
): InstallResult {
  for (const [index, step] of steps.entries()) {
    try {
      if (step.action === 'remove') remove(staging.target, trash, listing, step.entry);
      if (step.action === 'install') install(staging, trash, listing, step);
    } catch (cause) {
      const error = new InstallError(`stopped at ${step.entry.name}: ${describeError(cause)}`);
      return { steps: steps.slice(0, index), error };
    }
  }
  return { steps };
}

function remove(target: string, trash: string, listing: TargetListing, entry: Entry): void {
  const path = `${target}/${entry.name}`;
  checkAsListed(target, listing, entry.name);
  if (entry.kind === 'directory') rmdirSync(path);
  else if (entry.kind === 'link') rmSync(path);
  else moveToTrash(target, entry.name, trash);
}

function install(
  staging: Staging,
  trash: string,
  listing: TargetListing,
  step: Installation,
): void {
  const { target } = staging;
  const { entry, linkText, isNew } = step;
  createDirectories(target, entry);
  if (entry.kind === 'directory') return;

  const source =
    linkText === undefined ? `${staging.files}/${entry.name}` : stageLink(staging, linkText);
  if (!isNew) checkAsListed(target, listing, entry.name);
  else if (readEntry(target, entry.name)) throw new Error('it has just been created locally');
  if (step.keepsPrevious) moveToTrash(target, entry.name, trash);
  renameSync(source, `${target}/${entry.name}`);
}

/** Like `mkdir -p`, but never follows a symbolic link. */
function createDirectories(target: string, entry: Entry): void {
  for (const name of listRequiredDirectories(entry)) {
    const local = readEntry(target, name);
    if (!local) mkdirSync(`${target}/${name}`);
    else if (local.kind !== 'directory') throw new Error(describeBlockingEntry(local));
  }
}

function stageLink(staging: Staging, text: string): string {
  const path = `${staging.path}/link`;
  rmSync(path, { force: true });
  symlinkSync(text, path);
  return path;
}

function checkAsListed(target: string, listing: TargetListing, name: string): void {
  if (!isAsListed(target, listing, name)) throw new Error('it has just been changed locally');
}

function isAsListed(target: string, listing: TargetListing, name: string): boolean {
  const current = readEntry(target, name);
  if (current?.version === listing.localEntries.get(name)?.version) return true;
  // Replacing another hard link to a file changes its version, but not its contents.
  if (!current || readDigest(target, current) !== listing.localDigests.get(name)) return false;
  // Computing the digest of a large file leaves time for another edit.
  return readEntry(target, name)?.version === current.version;
}
