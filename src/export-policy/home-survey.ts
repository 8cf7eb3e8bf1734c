/**
 * Keeps the rules for a home directory current. The scan that they depend on (`protected-paths.ts`)
 * is too slow to run for each command, so it is repeated when inotify reports a change.
 */
import { type FSWatcher, watch } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readLocalMounts } from '../os/mounts/local-mounts.ts';
import { findMount, type MountTable } from '../os/mounts/mount-table.ts';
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
import { isWithin } from '../core/text/path.ts';

/** The result of a scan. `rules` includes the defaults, and their copies for other paths. */
export interface Survey {
  readonly aliases: readonly Alias[];
  readonly rules: readonly Rule[];
}

/** A scan that is under way. */
interface RunningScan {
  readonly done: Promise<void>;
  /** Resolves when the scan has finished, failed or taken too long. */
  readonly doneOrOverdue: Promise<unknown>;
  /** Whether a known change has caused the scan, so that commands wait for it. */
  readonly isUrgent: boolean;
}

/** How often the scan is repeated in the background, for the changes that inotify misses. */
const SCAN_INTERVAL_MS = 10_000;

/** Surveys a home directory and the parts of it that have been relocated. */
export class Surveyor {
  readonly #options: ScanOptions;
  readonly #seenMountStates = new WeakSet<object>();
  #latest: { survey: Survey; findings: Findings; key: string } | undefined;
  #watchers: FSWatcher[] = [];
  #runningScan: RunningScan | undefined;
  #isOutdated = true;
  #dueMs = 0;

  constructor(options: ScanOptions) {
    this.#options = options;
  }

  /**
   * Returns the current survey, which is the same object for as long as nothing changes. It waits
   * for the first scan. Whatever a later one cannot examine in time keeps its last known protection.
   *
   * @param mountState Any object that is replaced when the local mounts change.
   * @throws A one-line error if no scan has succeeded yet. The next call tries again.
   */
  async getSurvey(mountState: object): Promise<Survey> {
    if (!this.#seenMountStates.has(mountState)) {
      this.#seenMountStates.add(mountState);
      this.#isOutdated = true;
      if (this.#latest) this.#publish(this.#latest.findings);
    }

    // A scan that is under way may already have passed the change.
    if (this.#isOutdated) await this.#runningScan?.doneOrOverdue;

    const needsScan = !this.#latest || this.#isOutdated || performance.now() >= this.#dueMs;
    if (needsScan) this.#runningScan ??= this.#startScan();

    if (!this.#latest) await this.#runningScan!.done;
    else if (this.#runningScan?.isUrgent) await this.#runningScan.doneOrOverdue;
    return this.#latest!.survey;
  }

  #startScan(): RunningScan {
    const isUrgent = this.#isOutdated;
    this.#isOutdated = false;
    const done = this.#scan().finally(() => {
      this.#runningScan = undefined;
    });
    const timeout = sleep(SHORT_TIMEOUT_MS, undefined, { ref: false });
    return { done, doneOrOverdue: Promise.race([done.catch(() => {}), timeout]), isUrgent };
  }

  async #scan(): Promise<void> {
    const { mounts } = readLocalMounts();
    const oldWatchers = this.#watchers;
    this.#watchers = [];
    const findings = await scanHome(this.#options, (directory) => {
      const watcher = watchDirectory(directory, this.#options.home, mounts, () => {
        this.#isOutdated = true;
      });
      if (watcher) this.#watchers.push(watcher);
    });
    for (const watcher of oldWatchers) watcher.close();

    this.#dueMs = performance.now() + SCAN_INTERVAL_MS;
    // No watcher reports when such a gap closes.
    if (findings.gaps.some(({ isTolerable }) => !isTolerable)) this.#isOutdated = true;
    this.#publish(fillGaps(findings, this.#latest?.findings));
  }

  #publish(findings: Findings): void {
    const { mountinfo, mounts } = readLocalMounts();
    const key = JSON.stringify(findings) + mountinfo;
    if (this.#latest?.key === key) return;
    this.#latest = { survey: addRules(findings, this.#options.home, mounts), findings, key };
  }
}

/** Adds what the previous scan has found in the places that this one could not examine. */
function fillGaps({ aliases, rules, gaps }: Findings, previous: Findings | undefined): Findings {
  const fatalGap = gaps.find(({ isTolerable }) => !isTolerable);
  if (fatalGap && !previous) throw toRefusal(fatalGap.from, fatalGap.error);

  function merge<Found extends { from: string }>(found: Found[], earlier: Found[] = []): Found[] {
    const kept = earlier.filter(({ from }) => gaps.some((gap) => isWithin(from, gap.from)));
    const unique = new Map([...found, ...kept].map((each) => [JSON.stringify(each), each]));
    return [...unique.values()];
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

/**
 * Calls `onChange` when a scanned name in a directory changes. Network filesystems are not watched,
 * because adding a watch could block the event loop.
 */
function watchDirectory(
  { from, to }: Alias,
  home: string,
  mounts: MountTable,
  onChange: () => void,
): FSWatcher | undefined {
  if (findMount(mounts, to)?.isNetwork) return undefined;
  try {
    const watcher = watch(to, { persistent: false }, (event, name) => {
      if (isScannedName(home, join(from, name ?? '.'), event === 'change')) onChange();
    });
    return watcher.on('error', onChange);
  } catch {
    return undefined;
  }
}
