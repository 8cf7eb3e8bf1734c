/**
 * Reads files in /proc and /sys, and configuration files. A /proc or /sys file that is missing,
 * unreadable or has just disappeared is not an error.
 *
 * Each read opens the file again, because with files kept open, the daemon would miss new mounts
 * and replaced files. Keeping /proc/loadavg open would save only about 35 microseconds of CPU time
 * per read, or 0.02 % of a core at five reads a second (process.cpuUsage, Node.js 26.15).
 */
import { accessSync, constants, readdirSync, readFileSync, readlinkSync, readSync } from 'node:fs';
import * as v from 'valibot';
import { openFile } from './open-file.ts';
import { orUndefined } from '../core/result.ts';
import { ignoreMissing } from './system-error.ts';

/** Returns a file's contents as UTF-8, or undefined on any error. */
export function readText(path: string): string | undefined {
  return orUndefined(() => readFileSync(path, 'utf8'));
}

/**
 * Returns the value in a JSON file that dsh can rebuild, or undefined if the file is unreadable or
 * invalid. User data needs `src/installation/record-format.ts` instead.
 */
export function readCache<Schema extends v.GenericSchema>(
  schema: Schema,
  path: string,
): v.InferOutput<Schema> | undefined {
  return orUndefined(() => v.parse(schema, JSON.parse(readFileSync(path, 'utf8'))));
}

/** Returns the target of a symbolic link, or undefined on any error. */
export function readLink(path: string): string | undefined {
  return orUndefined(() => readlinkSync(path));
}

/**
 * Returns the all-digit names in a directory, such as the process IDs in /proc. This function does
 * not sort them, but /proc lists processes in ascending order. Throws as `listIfExists` does.
 */
export function listNumericNames(directory: string): string[] {
  return listIfExists(directory).filter((name) => /^\d+$/.test(name));
}

/** Returns a directory's entries, or none on any error. */
export function listNames(directory: string): string[] {
  return orUndefined(() => readdirSync(directory)) ?? [];
}

/** Returns a directory's entries, or none if it does not exist. Throws on any other error. */
export function listIfExists(directory: string): string[] {
  return orUndefined(() => readdirSync(directory), ignoreMissing) ?? [];
}

/** Returns whether this process may write to a file, or create files in a directory. */
export function isWritable(path: string): boolean {
  return hasAccess(path, constants.W_OK);
}

/** Returns whether this process has the permissions in `mode`, as for access(2). */
export function hasAccess(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return true;
  } catch {
    return false;
  }
}

/**
 * The size limit of a configuration file. It is more than ten times what a cluster of ten thousand
 * nodes needs.
 */
const CONFIGURATION_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Reads a configuration file. It may be a pipe, but not an endless device such as /dev/zero.
 *
 * @throws If the file is unreadable or longer than 16 MiB.
 */
export function readConfigurationFile(path: string): string {
  using file = openFile(path);
  const bytes = Buffer.allocUnsafeSlow(CONFIGURATION_BYTES_MAX);
  let length = 0;
  while (length < bytes.length) {
    const count = readSync(file.fd, bytes, length, bytes.length - length, null);
    if (count === 0) return bytes.toString('utf8', 0, length);
    length += count;
  }
  throw new Error('longer than 16 MiB');
}
