/**
 * Drain files, which let any user drain a node. A drain file is active while its modification time
 * is in the future. Every daemon on the node honors an active drain file, including the daemons of
 * other users' single-user clusters and daemons that start later.
 */
import { randomUUID } from 'node:crypto';
import {
  closeSync,
  futimesSync,
  lstatSync,
  opendirSync,
  openSync,
  rmSync,
  type Stats,
} from 'node:fs';
import { orUndefined } from '../core/result.ts';
import { ignoreMissing } from '../os/system-error.ts';

/**
 * The directory of the drain files. It is not /tmp, because a systemd service may have a private
 * /tmp, but always sees the same /dev/shm as the users do.
 */
const DIRECTORY = '/dev/shm';
const PREFIX = 'dsh-drain';
/**
 * The most directory entries to scan, because any user can fill the directory. The kernel lists the
 * newest entries first.
 */
const ENTRIES_MAX = 500;

/**
 * The maximum duration of a drain. The limit guarantees that a node returns to service by itself.
 */
const DRAIN_MS_MAX = 86_400_000;

/** Returns whether any user has an active drain file on the local node. */
export function hasActiveDrainFile(): boolean {
  return listActiveDrainFiles().length > 0;
}

/** Returns the paths of the active drain files. */
export function listActiveDrainFiles(): readonly string[] {
  return orUndefined(listAllDrainFiles)?.filter(isActive) ?? [];
}

function listAllDrainFiles(): readonly string[] {
  const directory = orUndefined(() => opendirSync(DIRECTORY), ignoreMissing);
  if (!directory) return [];

  const paths: string[] = [];
  for (let count = 0; count < ENTRIES_MAX; count += 1) {
    const entry = directory.readSync();
    if (!entry) break;
    if (entry.name.startsWith(PREFIX)) paths.push(`${DIRECTORY}/${entry.name}`);
  }
  directory.closeSync();
  return paths;
}

function isActive(path: string): boolean {
  const { mtimeMs = 0, ctimeMs = 0 } = readStats(path) ?? {};
  return Date.now() < Math.min(mtimeMs, ctimeMs + DRAIN_MS_MAX);
}

/**
 * Returns a file's status, or undefined on any error. Any user can create a name that is too long
 * once Node.js has replaced its invalid UTF-8.
 */
function readStats(path: string): Stats | undefined {
  return orUndefined(() => lstatSync(path));
}

/**
 * Drains the local node for `durationMs`, replacing the user's earlier drain files. A duration of 0
 * removes those files without creating a new one.
 */
export function drainFor(durationMs: number): void {
  for (const path of listAllDrainFiles()) {
    if (readStats(path)?.uid === process.getuid!()) rmSync(path);
  }
  if (durationMs === 0) return;
  // The name is random because another user could create a predictable one first.
  const descriptor = openSync(`${DIRECTORY}/${PREFIX}-${randomUUID()}`, 'wx');
  futimesSync(descriptor, new Date(), new Date(Date.now() + durationMs));
  closeSync(descriptor);
}
