/**
 * Reads /proc and /sys, and what the administrator has written. If a file of /proc or /sys is missing, forbidden or
 * just gone, the result is `undefined`.
 *
 * Each reading opens the file again. Keeping it open would save 80 us with cold caches (Node 20,
 * Linux 6.18, 2026), which is 0.04 % of a core. But the daemon would then miss new mounts and
 * replaced files.
 */
import { closeSync, openSync, readdirSync, readFileSync, readlinkSync, readSync } from 'node:fs';

export function readText(path: string): string | undefined {
  return orUndefined(() => readFileSync(path, 'utf8'));
}

export function readLink(path: string): string | undefined {
  return orUndefined(() => readlinkSync(path));
}

/** The entries that are numbers, such as the processes in /proc, in the directory's order: smallest first. */
export function listNumbers(directory: string): string[] {
  return listNames(directory).filter((name) => /^\d+$/.test(name));
}

export function listNames(directory: string): string[] {
  return orUndefined(() => readdirSync(directory)) ?? [];
}

function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** More than ten times the size of a cluster file with ten thousand nodes. */
const SETTINGS_BYTES_MAX = 16 * 1024 * 1024;

/** Reads a file of the administrator. It may be a pipe, but no device without an end. Throws an Error. */
export function readSettingsFile(path: string): string {
  const descriptor = openSync(path, 'r');
  try {
    const bytes = Buffer.allocUnsafeSlow(SETTINGS_BYTES_MAX);
    let length = 0;
    for (let read = -1; read !== 0; length += read) {
      if (length === bytes.length) throw new Error('longer than 16 MiB');
      read = readSync(descriptor, bytes, length, bytes.length - length, null);
    }
    return bytes.toString('utf8', 0, length);
  } finally {
    closeSync(descriptor);
  }
}
