/** What every benchmark gets: a folder, its options, and a way to clean up. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** How much to measure. */
export interface Extent {
  /** Fewer and shorter runs: shows that the benchmark works, not how fast dsh is. */
  readonly isQuick: boolean;
  /** Duration of benchmarks that look for slow changes; undefined: the benchmark's default. */
  readonly minutes: number | undefined;
  /** For builds: the only contender, and its number of jobs. */
  readonly only?: string | undefined;
  readonly jobs?: number | undefined;
}

export interface Setting extends Extent {
  /** The benchmark's own folder; it is removed at the end. */
  readonly directory: string;
  /** Returns `full`, or `quick` in a quick run. */
  count(full: number, quick: number): number;
  /** Whether all of `needs` are available. If not, prints that `who` is left out, and why. */
  has(who: string, needs: readonly string[]): boolean;
  say(line: string): void;
  /** Runs `action` at the end, even after a failure. The last action registered runs first. */
  atEnd(action: () => Promise<void>): void;
}

export interface OwnedSetting extends Setting {
  /** Runs the actions given to `atEnd` and removes the folder. A second call does nothing. */
  close(): Promise<void>;
}

/** @param missing names of Debian packages that could not be installed; `root` if this user is not root. */
export function openSetting(extent: Extent, missing: readonly string[]): OwnedSetting {
  const directory = mkdtempSync(join(tmpdir(), 'dsh-bench-'));
  const actions: (() => Promise<void>)[] = [];
  const say = (line: string): void => void process.stderr.write(`bench: ${line}\n`);

  return {
    ...extent,
    directory,
    say,
    count: (full, quick) => (extent.isQuick ? quick : full),
    has(who, needs) {
      const lacking = needs.filter((name) => missing.includes(name));
      if (lacking.length > 0) say(`left out: ${who}: this needs ${lacking.join(', ')}`);
      return lacking.length === 0;
    },
    atEnd: (action) => void actions.push(action),
    async close() {
      for (let action = actions.pop(); action; action = actions.pop()) await action();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
