/**
 * Keeps the edits that the user has made during a command newer than its results. Those were built
 * without them, but get their local times only when they arrive.
 */
import { orUndefined } from '../../core/result.ts';
import { setModificationTime } from '../../os/blocking-calls.ts';
import { listNames } from '../../os/read-files.ts';
import { hasDisposableName } from '../../project/copy/disposable.ts';
import type { Project } from '../../project/copy/identity.ts';
import { isAmong } from '../../project/copy/undecided.ts';
import type { Base } from '../../project/files/base.ts';
import type { DirectoryEntry, Entry, FileEntry } from '../../project/files/entry.ts';
import { isForbiddenName } from '../../project/files/fetchable.ts';
import { readLocalEntry, walkTree } from '../../project/files/listing.ts';
import { joinName } from '../../project/files/names.ts';
import { selectCopied } from '../compare/file-set.ts';
import { type Anchor, findTimes } from '../compare/timestamps.ts';

/** A file or a directory, with its local time. */
type Edit = FileEntry | DirectoryEntry;

/**
 * Returns what the user has written, touched or created in the copied set since the last upload.
 *
 * @param anchors What is unchanged since then.
 * @param receivedNames The results, which get a time anyway.
 */
export function listLateEdits(
  context: Project & {
    readonly repositories: readonly string[];
    readonly outputFiles: readonly string[];
  },
  base: Base,
  anchors: readonly Anchor[],
  receivedNames: readonly string[],
): Edit[] {
  const { root, repositories, outputFiles } = context;
  const settled = new Set([...anchors.map(({ name }) => name), ...receivedNames]);
  const changed = [...base.common].flatMap(([name, state]) => {
    const localMs = settled.has(name) ? undefined : findTimes(state)?.[0];
    const entry = localMs === undefined ? undefined : readLocalEntry(root, name);
    return isEdit(entry) && entry.mtimeMs !== localMs ? entry : [];
  });

  const newestMs = anchors.reduce((newest, { receiverMs }) => Math.max(newest, receiverMs), 0);
  const isOld = (entry: Entry): boolean =>
    !isEdit(entry) ||
    entry.mtimeMs! < newestMs ||
    base.common.has(entry.name) ||
    settled.has(entry.name);
  const isSkipped = (entry: Entry): boolean =>
    isOld(entry) || isForbiddenName(entry.name) || hasDisposableName(entry.name);
  const parents = [
    '.',
    ...changed.filter(({ kind }) => kind === 'directory').map(({ name }) => name),
  ];
  const created = parents
    .flatMap((name) => listNames(`${root}/${name}`).map((child) => joinName(name, child)))
    .filter((name) => !base.common.has(name))
    .flatMap((name) => walkTree(root, name, isSkipped).filter(isEdit).toArray());

  const edits = [...changed, ...created].filter(
    ({ name }) => !isAmong(`${root}/${name}`, outputFiles),
  );
  // The base still has the files that are no longer copied, whose edits no upload has seen.
  const copied = new Set(selectCopied(context, repositories, edits));
  return edits.filter(({ name }) => copied.has(name));
}

function isEdit(entry: Entry | undefined): entry is Edit {
  return entry?.kind === 'file' || entry?.kind === 'directory';
}

/**
 * Gives the edits times after `resultsNs`, in their own order.
 *
 * @param stepNs The smallest difference that the filesystem keeps.
 */
export function touchLateEdits(
  root: string,
  edits: readonly Edit[],
  resultsNs: bigint,
  stepNs: bigint,
): void {
  const groups = Map.groupBy(
    edits.toSorted((one, other) => one.mtimeMs! - other.mtimeMs!),
    ({ mtimeMs }) => mtimeMs!,
  );
  for (const [at, [mtimeMs, group]] of [...groups].entries()) {
    const timeNs = resultsNs + BigInt(at + 1) * stepNs;
    if (mtimeMs * 1e6 >= timeNs) continue;
    for (const { name } of group) {
      // An editor may be replacing the file, which then gets the current time anyway.
      orUndefined(() => setModificationTime(`${root}/${name}`, timeNs));
    }
  }
}
