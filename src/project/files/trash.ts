/** Keeps the files that a transfer takes out of a project, because each may be the only copy. */
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { hasCode } from '../../os/system-error.ts';
import { copyDurably } from './durable-copy.ts';
import { readEntry } from './listing.ts';
import { listAncestors } from './names.ts';

/**
 * Moves a file or a link to `trash/name`. If that is taken, it becomes `trash/~2~/name`, and so on.
 *
 * @returns Its new path.
 * @throws If it cannot be moved. It then stays where it is.
 */
export function moveToTrash(root: string, name: string, trash: string): string {
  const destination = `${trash}/${findFreeName(trash, name)}`;
  mkdirSync(dirname(destination), { recursive: true, mode: 0o700 });
  try {
    renameSync(`${root}/${name}`, destination);
  } catch (error) {
    if (!hasCode(error, 'EXDEV')) throw error;
    moveAcrossFilesystems(root, name, destination);
  }
  return destination;
}

function findFreeName(trash: string, name: string): string {
  let candidate = name;
  for (let number = 2; !isFree(trash, candidate); number += 1) candidate = `~${number}~/${name}`;
  return candidate;
}

function isFree(trash: string, name: string): boolean {
  const isBlocked = listAncestors(name).some(
    (each) => (readEntry(trash, each)?.kind ?? 'directory') !== 'directory',
  );
  return !isBlocked && readEntry(trash, name) === undefined;
}

function moveAcrossFilesystems(root: string, name: string, destination: string): void {
  const { version } = readEntry(root, name)!;
  copyDurably(`${root}/${name}`, destination);
  if (readEntry(root, name)?.version !== version) {
    throw new Error('it has just been changed locally');
  }
  rmSync(`${root}/${name}`);
}
