/**
 * Any user keeps dsh off a machine by a file whose time of modification is in the future. All daemons there see it, also
 * those of other users' clusters and those that start later.
 */
import { randomUUID } from 'node:crypto';
import { closeSync, futimesSync, lstatSync, opendirSync, openSync, rmSync } from 'node:fs';

/** Unlike /tmp, a service of systemd sees the same one as users. */
const DIRECTORY = '/dev/shm';
const PREFIX = 'dsh-drain';
/** Anybody can fill the directory. The kernel lists the newest entries first. */
const ENTRIES_MAX = 500;

/** So a machine always comes back by itself. */
export const DRAIN_MS_MAX = 86_400_000;

export function isDrained(): boolean {
  return listDrainFiles().length > 0;
}

/** The paths of those that count now. */
export function listDrainFiles(): readonly string[] {
  return listFiles().filter(isInForce);
}

function listFiles(): readonly string[] {
  try {
    const directory = opendirSync(DIRECTORY);
    const paths: string[] = [];
    for (let count = 0; count < ENTRIES_MAX; count += 1) {
      const entry = directory.readSync();
      if (!entry) break;
      if (entry.name.startsWith(PREFIX)) paths.push(`${DIRECTORY}/${entry.name}`);
    }
    directory.closeSync();
    return paths;
  } catch {
    return [];
  }
}

function isInForce(path: string): boolean {
  const { mtimeMs = 0, ctimeMs = 0 } = lstatSync(path, { throwIfNoEntry: false }) ?? {};
  return Date.now() < Math.min(mtimeMs, ctimeMs + DRAIN_MS_MAX);
}

/** Replaces this user's files, or removes them if `ms` is 0. */
export function drainFor(ms: number): void {
  for (const path of listFiles()) {
    if (lstatSync(path, { throwIfNoEntry: false })?.uid === process.getuid!()) rmSync(path);
  }
  if (ms === 0) return;
  // Another user could take a name that is known.
  const file = openSync(`${DIRECTORY}/${PREFIX}-${randomUUID()}`, 'wx');
  futimesSync(file, new Date(), new Date(Date.now() + ms));
  closeSync(file);
}
