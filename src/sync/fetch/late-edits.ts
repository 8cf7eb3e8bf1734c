/**
 * Keeps the edits that the user has made during a command newer than its results. Those were built
 * without them, but get their local times only when they arrive.
 */
import { setModificationTime } from '../../os/blocking-calls.ts';
import { isAmong } from '../../project/copy/undecided.ts';
import type { Base } from '../../project/files/base.ts';
import { isFileDigest } from '../../project/files/digest.ts';
import { type FileEntry, parseFileVersion } from '../../project/files/entry.ts';
import { readLocalEntry } from '../../project/files/listing.ts';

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
): FileEntry[] {
  return names.flatMap((name) => {
    const { digest, localVersion } = base.common.get(name)!;
    if (!isFileDigest(digest) || localVersion === undefined) return [];
    const entry = readLocalEntry(root, name);
    if (entry?.kind !== 'file') return [];
    const isEdited = entry.mtimeMs !== parseFileVersion('node', localVersion).mtimeMs;
    return isEdited && !isAmong(`${root}/${name}`, outputFiles) ? entry : [];
  });
}

/**
 * Gives the edits times after `resultsNs`, in their own order.
 *
 * @param stepNs The smallest difference that the filesystem keeps.
 */
export function touchLateEdits(
  root: string,
  edits: readonly FileEntry[],
  resultsNs: bigint,
  stepNs: bigint,
): void {
  const groups = Map.groupBy(
    edits.toSorted((one, other) => one.mtimeMs - other.mtimeMs),
    ({ mtimeMs }) => mtimeMs,
  );
  for (const [at, [mtimeMs, group]] of [...groups].entries()) {
    const timeNs = resultsNs + BigInt(at + 1) * stepNs;
    if (mtimeMs * 1e6 >= timeNs) continue;
    for (const { name } of group) setModificationTime(`${root}/${name}`, timeNs);
  }
}
