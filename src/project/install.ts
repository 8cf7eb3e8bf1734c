/** Moves staged results into their target, as `install-plan.ts` decides. */
import { mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import {
  describeBlockingEntry,
  EDIT_CONFLICT,
  type InstallStep,
  type Listings,
  listRequiredDirectories,
  planInstallation,
} from './install-plan.ts';
import { type Entry, readDigest, readEntry } from './listing.ts';
import type { Staging } from './staging.ts';
import { syncFilesystem } from '../os/blocking-calls.ts';

type Installation = Extract<InstallStep, { action: 'install' }>;

/**
 * Plans and performs an installation, and returns its steps. A step that fails is returned as a
 * `report`, and does not affect the others.
 *
 * @throws If the staged files cannot be made durable. Nothing has been installed then.
 */
export function installResults(staging: Staging, listings: Listings): InstallStep[] {
  // The node may delete what has been installed, so the contents must reach the disk first.
  if (listings.stagedDigests.size > 0) syncFilesystem(staging.path);
  return planInstallation(listings).map((step) => {
    try {
      if (step.action === 'install') install(staging, listings, step);
      return step;
    } catch (error) {
      return { entry: step.entry, action: 'report', reason: (error as Error).message };
    }
  });
}

/** Checks the target again, because the user or an earlier step may have changed it since the listing. */
function install(staging: Staging, listings: Listings, { entry, linkText }: Installation): void {
  const { target } = staging;
  createDirectories(target, entry);
  if (entry.kind === 'directory') return;

  const source =
    linkText === undefined ? `${staging.files}/${entry.name}` : stageLink(staging, linkText);
  if (!isAsListed(target, listings, entry.name)) throw new Error(EDIT_CONFLICT);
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

function isAsListed(target: string, listings: Listings, name: string): boolean {
  const current = readEntry(target, name);
  if (current?.version === listings.localEntries.get(name)?.version) return true;
  // Replacing another hard link to a file changes its version, but not its contents.
  if (!current || readDigest(target, current) !== listings.localDigests.get(name)) return false;
  // Computing the digest of a large file leaves time for another edit.
  return readEntry(target, name)?.version === current.version;
}
