/**
 * Keeps the rules for a home directory current. The scan that they depend on (`protected-paths.ts`)
 * is too slow to run for each command, so it is repeated when inotify reports a change.
 */
import { type FSWatcher, watch } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readLocalMounts } from '../mounts/local-mounts.ts';
import { listHomeRules, listSystemRules, type Rule } from './export-rules.ts';
import { findMount, type MountTable } from '../mounts/mount-table.ts';
import { applyAliases, applyMounts } from './path-aliases.ts';
import { type Alias, type Findings, isScannedName, scanHome } from './protected-paths.ts';

/** The result of a scan. `rules` includes the defaults, and their copies for other paths. */
export type Survey = Findings;

/**
 * Returns the current survey, which is the same object for as long as nothing changes.
 *
 * @param mountState Any object that is replaced when the local mounts change.
 */
export type Surveyor = (mountState: object) => Promise<Survey>;

/** How often the scan is repeated in the background, for the changes that inotify misses. */
const SCAN_INTERVAL_MS = 10_000;
const FILE_TIMEOUT_MS = 2000;

/** Creates the surveyor for a home directory and the parts of it that have been relocated. */
export function createSurveyor(home: string, relocated: readonly Alias[]): Surveyor {
  const seenMountStates = new WeakSet<object>();
  let latest: { survey: Survey; key: string } | undefined;
  let watchers: FSWatcher[] = [];
  let pending: Promise<void> | undefined;
  let background: Promise<void> | undefined;
  let isScanning = false;
  let isOutdated = true;
  let dueMs = 0;

  async function scan(): Promise<void> {
    const { mountinfo, mounts } = readLocalMounts();
    const findings: Findings = { aliases: [], rules: [], harmlessSettings: [] };
    function publish(): void {
      const key = JSON.stringify(findings) + mountinfo;
      if (latest?.key !== key) latest = { survey: addRules(findings, home, mounts), key };
    }
    const oldWatchers = watchers;
    watchers = [];
    isScanning = true;
    isOutdated = false;
    const onDirectory = (directory: Alias): void =>
      void watchers.push(...watchDirectory(directory, home, mounts, () => (isOutdated = true)));
    const finished = scanHome(home, relocated, findings, onDirectory).then(() => {
      for (const watcher of oldWatchers) watcher.close();
      publish();
      isScanning = false;
      dueMs = performance.now() + SCAN_INTERVAL_MS;
    });
    await withFileTimeout(finished, undefined);
    if (!latest) publish();
  }

  return async (mountState) => {
    isOutdated ||= !seenMountStates.has(mountState);
    seenMountStates.add(mountState);
    await pending;
    if (isOutdated) await background;
    // Only one scan runs at a time, so a dead mount ties up only one thread.
    if (!isScanning && isOutdated) pending = scan();
    else if (!isScanning && performance.now() >= dueMs) background = scan();
    await pending;
    return latest!.survey;
  };
}

/** Resolves to `fallback` if a file operation takes so long that it may be stuck on a dead mount. */
export function withFileTimeout<T>(operation: Promise<T>, fallback: T): Promise<T> {
  return Promise.race([operation, sleep(FILE_TIMEOUT_MS, fallback, { ref: false })]);
}

function addRules(findings: Findings, home: string, mounts: MountTable): Survey {
  const defaults = [...listHomeRules(home), ...listSystemRules(process.getuid!() === 0)];
  const rules: Rule[] = [...applyAliases(defaults, findings.aliases, home), ...findings.rules];
  return { ...structuredClone(findings), rules: applyMounts(rules, mounts) };
}

/** Network filesystems are not watched, because adding a watch could block the event loop. */
function watchDirectory(
  { from, to }: Alias,
  home: string,
  mounts: MountTable,
  onChange: () => void,
): FSWatcher[] {
  if (findMount(mounts, to)?.isNetwork) return [];
  try {
    const watcher = watch(to, { persistent: false }, (event, name) => {
      if (isScannedName(home, join(from, name ?? '.'), event === 'change')) onChange();
    });
    return [watcher.on('error', onChange)];
  } catch {
    return [];
  }
}
