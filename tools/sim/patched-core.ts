/**
 * Loads a copy of the core (`src/core`) with a few lines of source replaced, to inject bugs or vary
 * constants without adding test hooks to production code.
 */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { rolldown } from 'rolldown';
import type { Core } from './daemon.ts';

/** A textual replacement in one source file of the core. */
export interface Patch {
  /** The path relative to src/core. */
  readonly file: string;
  /** The text to replace, which must occur exactly once. */
  readonly find: string;
  readonly replace: string;
}

/**
 * Bundles the core with the patches applied, and imports it. Throws if a patch no longer matches
 * its file.
 */
export async function loadPatchedCore(patches: readonly Patch[]): Promise<Core> {
  const root = findProjectRoot();
  const unapplied = new Set(patches);
  const bundle = await rolldown({
    input: join(root, 'tools/sim/core.ts'),
    plugins: [
      {
        name: 'patches',
        transform(code, id) {
          let patched = code;
          for (const patch of patches) {
            if (id !== join(root, 'src/core', patch.file)) continue;
            patched = apply(patched, patch);
            unapplied.delete(patch);
          }
          return patched;
        },
      },
    ],
  });
  const { output } = await bundle.generate({ format: 'esm' });
  await bundle.close();
  for (const { file } of unapplied) throw new Error(`src/core/${file} is not part of the core`);
  const source = Buffer.from(output[0].code).toString('base64');
  return (await import(`data:text/javascript;base64,${source}`)) as Core;
}

function apply(code: string, { file, find, replace }: Patch): string {
  const pieces = code.split(find);
  if (pieces.length === 2) return pieces.join(replace);
  throw new Error(`${file} has ${pieces.length - 1} occurrences of '${find}'; expected one`);
}

/**
 * Returns the project root: the nearest ancestor directory that contains the sources. Searching for
 * it also works when this code runs from the bundle in build/tools.
 */
function findProjectRoot(): string {
  let directory = import.meta.dirname;
  while (!existsSync(join(directory, 'tools/sim/core.ts'))) {
    if (dirname(directory) === directory) throw new Error('cannot find the sources of the core');
    directory = dirname(directory);
  }
  return directory;
}
