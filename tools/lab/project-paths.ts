/** The directory of this project, for code that runs from `lab/` or `build/tools/`. */
import { existsSync } from 'node:fs';
import { machine } from 'node:os';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

export const projectDirectory = findProject(dirname(fileURLToPath(import.meta.url)));

/** The native programs for this kind of machine. */
export const builtPrograms = `${projectDirectory}/dist/${machine()}`;

export function builtDaemon(): string {
  const path = `${projectDirectory}/dist/dshd.js`;
  if (!existsSync(path)) throw new Error(`${path} is missing: run \`npm run build\` first`);
  return path;
}

/** The nearest parent folder with a package.json. */
function findProject(directory: string): string {
  if (existsSync(`${directory}/package.json`)) return directory;
  const parent = dirname(directory);
  if (parent === directory) throw new Error(`no package.json above ${import.meta.url}`);
  return findProject(parent);
}
