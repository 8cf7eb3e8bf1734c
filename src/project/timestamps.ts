/**
 * Chooses the modification times of copied files. make must see a file that arrives as newer than
 * whatever was built from its previous version, and the two clocks may differ. So the files get the
 * receiver's current time, plus offsets that preserve their order.
 */
import { lstatSync, utimesSync } from 'node:fs';

/** Files that had the same modification time. */
export interface AgeGroup {
  readonly names: readonly string[];
  /** What to add to the current time. It is positive. */
  readonly offsetSeconds: number;
}

/** Node.js sets times in whole microseconds, and may round down by one. */
const STEP_SECONDS = 2e-6;

/** Groups files by their modification time, oldest first. */
export function groupByAge(files: readonly { name: string; mtimeMs: number }[]): AgeGroup[] {
  const groups = new Map<number, string[]>();
  for (const { name, mtimeMs } of files.toSorted((one, other) => one.mtimeMs - other.mtimeMs)) {
    const names = groups.get(mtimeMs) ?? [];
    names.push(name);
    groups.set(mtimeMs, names);
  }
  return [...groups.values()].map((names, at) => ({
    names,
    offsetSeconds: (at + 1) * STEP_SECONDS,
  }));
}

/** Gives local regular files the current time. */
export function renewTimes(root: string, names: readonly string[]): void {
  const files = names.map((name) => ({ name, mtimeMs: lstatSync(`${root}/${name}`).mtimeMs }));
  // The clock's value has been rounded down.
  const nowSeconds = (Date.now() + 1) / 1000;
  for (const { names: group, offsetSeconds } of groupByAge(files)) {
    const seconds = nowSeconds + offsetSeconds;
    for (const name of group) utimesSync(`${root}/${name}`, seconds, seconds);
  }
}
