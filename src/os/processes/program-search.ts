/** Finds programs in PATH. */
import { constants, existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { hasAccess } from '../read-files.ts';

/** The directories in PATH. */
export const searchPath = (process.env['PATH'] ?? '/usr/bin:/bin').split(':');

/** Returns the absolute path of the program that execvp(3) would run, by default with this process's PATH. */
export function findProgram(
  name: string,
  candidates: readonly string[] = searchPath,
): string | undefined {
  const directories = name.includes('/') ? ['.'] : candidates;
  const isDirectory = (path: string): boolean => existsSync(`${path}/`);
  return directories
    .map((directory) => resolve(directory, name))
    .find((path) => hasAccess(path, constants.X_OK) && !isDirectory(path));
}

/** Returns `name`, or throws an error that says what to install where. */
export function requireProgram(name: string): string {
  if (findProgram(name)) return name;
  throw new Error(`${name} is missing; install it on ${hostname()}, as with apt install ${name}`);
}
