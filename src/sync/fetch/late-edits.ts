/** Finds the local edits that results predate, although their times say otherwise. */
import { lstatSync } from 'node:fs';
import { formatNames } from '../../core/text/name-list.ts';
import type { Base } from '../../project/files/base.ts';
import { isFileDigest } from '../../project/files/digest.ts';
import { parseFileVersion } from '../../project/files/entry.ts';
import { readLocalEntry } from '../../project/files/listing.ts';
import { updateProjectRecord } from '../state/project-record.ts';
import type { Reporter } from '../protocol.ts';

/**
 * Returns those of `names` that the user has written or touched since the last upload.
 *
 * @param outputFiles `DEVICE INODE` of the files to leave out, because they get dsh's own output.
 */
export function findLateEdits(
  root: string,
  base: Base,
  names: readonly string[],
  outputFiles: readonly string[],
): string[] {
  return names.filter((name) => {
    const { digest, localVersion } = base.common.get(name)!;
    if (!isFileDigest(digest) || localVersion === undefined) return false;
    const mtimeMs = readMtimeMs(root, name);
    if (mtimeMs === undefined || mtimeMs === parseFileVersion('node', localVersion).mtimeMs)
      return false;
    const stats = lstatSync(`${root}/${name}`, { bigint: true, throwIfNoEntry: false });
    return !outputFiles.includes(`${stats?.dev} ${stats?.ino}`);
  });
}

/**
 * Records edits that were made while a command ran, so that later uploads date them after its
 * results. dsh does not change their local times, so it asks the user to.
 */
export function recordLateEdits(
  root: string,
  names: readonly string[],
  resultsMs: number,
  report: Reporter,
): void {
  if (names.length === 0) return;
  const added = names.map((name) => ({ name, mtimeMs: readMtimeMs(root, name) ?? 0, resultsMs }));
  const addedNames = new Set(names);
  updateProjectRecord(root, ({ lateEdits }) => {
    const remaining = lateEdits.filter(
      ({ name, mtimeMs }) => !addedNames.has(name) && readMtimeMs(root, name) === mtimeMs,
    );
    return { lateEdits: [...remaining, ...added] };
  });
  const files = names.length > 1 ? 'those files' : 'that file';
  report(
    'notice',
    `you changed ${formatNames(names)} after the command started, so its results may be out of date although they look newer; touch ${files} before a local build`,
  );
}

function readMtimeMs(root: string, name: string): number | undefined {
  const entry = readLocalEntry(root, name);
  return entry?.kind === 'file' ? entry.mtimeMs : undefined;
}
