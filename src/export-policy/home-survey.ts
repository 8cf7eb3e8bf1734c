/**
 * Keeps the rules for a home directory current. The scan that they depend on (`protected-paths.ts`)
 * is too slow to run for each command, so it is repeated when inotify reports a change.
 */
import { type FSWatcher, watch } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readLocalMounts } from '../os/mounts/local-mounts.ts';
import { findMount, isWithin, type MountTable } from '../os/mounts/mount-table.ts';
import { describeError } from '../os/system-error.ts';
import { listHomeRules, listSystemRules, type Rule } from './export-rules.ts';
import { SHORT_TIMEOUT_MS } from './file-probes.ts';
import { applyAliases, applyMounts } from './path-aliases.ts';
import {
  type Alias,
  type Findings,
  isScannedName,
  scanHome,
  type ScanOptions,
} from './protected-paths.ts';

/** The result of a scan. `rules` includes the defaults, and their copies for other paths. */
export interface Survey {
  readonly aliases: readonly Alias[];
  readonly rules: readonly Rule[];
}

/**
 * Returns the current survey, which is the same object for as long as nothing changes. It waits for
 * the first scan. Whatever a later one cannot examine in time keeps its last known protection.
 *
 * @param mountState Any object that is replaced when the local mounts change.
 * @throws A one-line error if no scan has succeeded yet. The next call tries again.
 */
export type Surveyor = (mountState: object) => Promise<Survey>;

/** How often the scan is repeated in the background, for the changes that inotify misses. */
const SCAN_INTERVAL_MS = 10_000;

/** Creates the surveyor for a home directory and the parts of it that have been relocated. */
export function createSurveyor(options: ScanOptions): Surveyor {
  const { home } = options;
  const seenMountStates = new WeakSet<object>();
  let latest: { survey: Survey; findings: Findings; key: string } | undefined;
  let watchers: FSWatcher[] = [];
  /** The scan that is under way. */
  let current:
    | { done: Promise<void>; doneOrOverdue: Promise<unknown>; isUrgent: boolean }
    | undefined;
  let isOutdated = true;
  let dueMs = 0;

  async function scan(): Promise<void> {
    const { mounts } = readLocalMounts();
    const oldWatchers = watchers;
    watchers = [];
    const findings = await scanHome(options, (directory) => {
      watchers.push(...watchDirectory(directory, home, mounts, () => (isOutdated = true)));
    });
    for (const watcher of oldWatchers) watcher.close();
    dueMs = performance.now() + SCAN_INTERVAL_MS;
    // No watcher reports when such a gap closes.
    isOutdated ||= findings.gaps.some(({ isTolerable }) => !isTolerable);
    publish(fillGaps(findings, latest?.findings));
  }

  function publish(findings: Findings): void {
    const { mountinfo, mounts } = readLocalMounts();
    const key = JSON.stringify(findings) + mountinfo;
    if (latest?.key !== key) latest = { survey: addRules(findings, home, mounts), findings, key };
  }

  function startScan(): NonNullable<typeof current> {
    const isUrgent = isOutdated;
    isOutdated = false;
    const done = scan().finally(() => (current = undefined));
    const timeout = sleep(SHORT_TIMEOUT_MS, undefined, { ref: false });
    return { done, doneOrOverdue: Promise.race([done.catch(() => {}), timeout]), isUrgent };
  }

  return async (mountState) => {
    const hasNewMounts = !seenMountStates.has(mountState);
    seenMountStates.add(mountState);
    isOutdated ||= hasNewMounts;
    if (latest && hasNewMounts) publish(latest.findings);
    // A scan that is under way may already have passed the change.
    if (isOutdated) await current?.doneOrOverdue;
    if (!latest || isOutdated || performance.now() >= dueMs) current ??= startScan();
    if (!latest) await current!.done;
    else if (current?.isUrgent) await current.doneOrOverdue;
    return latest!.survey;
  };
}

/** Adds what the previous scan has found in the places that this one could not examine. */
function fillGaps({ aliases, rules, gaps }: Findings, previous: Findings | undefined): Findings {
  const fatalGap = gaps.find(({ isTolerable }) => !isTolerable);
  if (fatalGap && !previous) throw toRefusal(fatalGap.from, fatalGap.error);
  function merge<Found extends { from: string }>(found: Found[], earlier: Found[] = []): Found[] {
    const kept = earlier.filter(({ from }) => gaps.some((gap) => isWithin(from, gap.from)));
    return [...new Map([...found, ...kept].map((each) => [JSON.stringify(each), each])).values()];
  }
  return {
    aliases: merge(aliases, previous?.aliases),
    rules: merge(rules, previous?.rules),
    gaps: [],
  };
}

/** Returns the error with which a command is refused, because `path` could not be examined. */
export function toRefusal(path: string, cause: unknown): Error {
  const problem = `cannot check ${path} for links to protected files: ${describeError(cause)}`;
  return new Error(`${problem}; make it accessible, or run the command locally`, { cause });
}

function addRules({ aliases, rules }: Findings, home: string, mounts: MountTable): Survey {
  const defaults = [...listHomeRules(home), ...listSystemRules(process.getuid!() === 0)];
  const all = [...applyAliases(defaults, aliases, home), ...rules];
  return { aliases, rules: applyMounts(all, mounts) };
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
