/** Measures the local trashes, for `dshctl clean`. */
import { lstatSync } from 'node:fs';
import { listIfExists } from '../../os/read-files.ts';
import { walkTree } from '../../project/files/listing.ts';
import { locateTrashes } from '../../sync/state/state-paths.ts';
import type { Inspection, StoredItem } from './stored-item.ts';

/** Returns the trashes of `dsh --sync`, which dsh never deletes. */
export function listProjectTrashes(): StoredItem[] {
  return listIfExists(locateTrashes()).map((name) => {
    const path = `${locateTrashes()}/${name}`;
    return {
      kind: 'trash',
      name: path,
      inspect: () => inspectTrash(path, 'delete it yourself'),
      remove: () => ({ isDeleted: false, lines: [`kept the trash ${path}; delete it yourself`] }),
    };
  });
}

/** Measures a trash. `advice` says how to delete it. */
export function inspectTrash(path: string, advice: string): Inspection {
  let [bytes, usedMs] = [0, 0];
  for (const { name, kind, size } of walkTree(path, '.', () => false)) {
    if (kind === 'file') bytes += size;
    // A file keeps its time when it moves here, but that of its new directory changes.
    if (kind === 'directory') usedMs = Math.max(usedMs, lstatSync(`${path}/${name}`).mtimeMs);
  }
  return { bytes, usedMs, obstacle: `it may have the only copy of its files; ${advice}` };
}
