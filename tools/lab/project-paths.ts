/**
 * Locates the source tree and its build output, for code that runs from either `tools/` or
 * `build/tools/`.
 */
import { existsSync } from 'node:fs';
import { machine } from 'node:os';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root of the source tree. */
export const projectDirectory = findProjectDirectory(dirname(fileURLToPath(import.meta.url)));

/** The directory of the native programs for this architecture. */
export const nativeProgramDirectory = `${projectDirectory}/dist/${machine()}`;

/** The directory of dsh's Slurm commands. */
export const slurmDirectory = `${projectDirectory}/bin/slurm`;

/**
 * Returns the path of the bundled daemon.
 *
 * @throws If the project has not been built.
 */
export function builtDaemonPath(): string {
  const path = `${projectDirectory}/dist/dshd.js`;
  if (!existsSync(path)) throw new Error(`${path} is missing: run \`npm run build\` first`);
  return path;
}

/** Returns the nearest enclosing directory that contains a package.json. */
function findProjectDirectory(directory: string): string {
  if (existsSync(`${directory}/package.json`)) return directory;
  const parent = dirname(directory);
  if (parent === directory) throw new Error(`no package.json above ${import.meta.url}`);
  return findProjectDirectory(parent);
}
