/**
 * Loads the core with a few lines changed, to plant bugs and to vary constants. So the shipped
 * code needs no switches for either.
 */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { rolldown } from 'rolldown';
import type { Core } from './daemon.ts';

export interface Patch {
  /** Path below src/core. */
  readonly file: string;
  /** Must occur exactly once. */
  readonly find: string;
  readonly replace: string;
}

/** Throws if a patch no longer fits its file. */
export async function loadPatchedCore(patches: readonly Patch[]): Promise<Core> {
  const root = findProject();
  const left = new Set(patches);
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
            left.delete(patch);
          }
          return patched;
        },
      },
    ],
  });
  const { output } = await bundle.generate({ format: 'esm' });
  await bundle.close();
  for (const { file } of left) throw new Error(`src/core/${file} is no part of the core`);
  const source = Buffer.from(output[0].code).toString('base64');
  return (await import(`data:text/javascript;base64,${source}`)) as Core;
}

function apply(code: string, { file, find, replace }: Patch): string {
  const pieces = code.split(find);
  if (pieces.length === 2) return pieces.join(replace);
  throw new Error(`${file} has ${pieces.length - 1} times '${find}'; expected once`);
}

/**
 * The project's folder: the nearest one above this file that contains the sources. This also
 * works for a bundle in build/tools.
 */
function findProject(): string {
  let folder = import.meta.dirname;
  while (!existsSync(join(folder, 'tools/sim/core.ts'))) {
    if (dirname(folder) === folder) throw new Error('the sources of the core are not here');
    folder = dirname(folder);
  }
  return folder;
}
