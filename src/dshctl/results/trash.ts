/** Measures the local trashes, for `dshctl clean`. */
import { lstatSync } from 'node:fs';
import { listIfExists } from '../../os/read-files.ts';
import { walkTree } from '../../project/files/listing.ts';
import { locateConflicts, locateTrashes } from '../../sync/state/state-paths.ts';
import type { Inspection, StoredItem } from './stored-item.ts';

/** Returns the trashes and the conflicts' results of `dsh --sync`, which dsh never deletes. */
export function listProjectTrashes(): StoredItem[] {
  const trashes = listIfExists(locateTrashes()).map((name) => `${locateTrashes()}/${name}`);
  const conflicts = listIfExists(locateConflicts())
    .map((name) => `${locateConflicts()}/${name}`)
    .filter((path) => lstatSync(path).isDirectory());
  return [
    ...trashes.map((path) => openTrash(path, 'the trash')),
    ...conflicts.map((path) => openTrash(path, 'the conflict')),
  ];
}

function openTrash(path: string, title: string): StoredItem {
  return {
    kind: 'trash',
    name: path,
    inspect: () => inspectTrash(path, 'delete it yourself'),
    remove: () => ({ isDeleted: false, lines: [`kept ${title} ${path}; delete it yourself`] }),
  };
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
