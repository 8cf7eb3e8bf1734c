/** Keeps the files that a transfer takes out of a project, because each may be the only copy. */
import {
  copyFileSync,
  lstatSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { syncFilesystem } from '../../os/blocking-calls.ts';
import { hasCode } from '../../os/system-error.ts';
import { readEntry } from './listing.ts';
import { listAncestors } from './names.ts';

/**
 * Moves a file or a link to `trash/name`. If that is taken, it becomes `trash/~2~/name`, and so on.
 *
 * @throws If it cannot be moved. It then stays where it is.
 */
export function moveToTrash(root: string, name: string, trash: string): void {
  const destination = `${trash}/${findFreeName(trash, name)}`;
  mkdirSync(dirname(destination), { recursive: true, mode: 0o700 });
  try {
    renameSync(`${root}/${name}`, destination);
  } catch (error) {
    if (!hasCode(error, 'EXDEV')) throw error;
    moveAcrossFilesystems(root, name, destination);
  }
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
  const source = `${root}/${name}`;
  const entry = readEntry(root, name)!;
  if (entry.kind === 'link') {
    symlinkSync(entry.text, destination);
  } else {
    const { atime, mtime } = lstatSync(source);
    // On failure, this removes the partial copy.
    copyFileSync(source, destination);
    utimesSync(destination, atime, mtime);
  }
  syncFilesystem(dirname(destination));
  if (readEntry(root, name)?.version !== entry.version) {
    throw new Error('it has just been changed locally');
  }
  rmSync(source);
}
