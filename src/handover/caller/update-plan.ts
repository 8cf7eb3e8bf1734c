/** Decides how a snapshot gets a project's current files. This file touches no filesystem. */
import { DIRECTORY_DIGEST } from '../../project/files/digest.ts';
import type { Entry } from '../../project/files/entry.ts';
import { isBytecode, listAncestors } from '../../project/files/names.ts';
import type { SubmittedFile } from './record-format.ts';

/** The input of `planUpdate`. */
export interface UpdateSides {
  readonly submitted: readonly SubmittedFile[];
  /** The files and directories that a new snapshot would get, and their digests. */
  readonly entries: readonly Entry[];
  readonly digests: ReadonlyMap<string, string>;
  /** What the jobs have created or changed, and the directories that lead to that. */
  readonly results: ReadonlyMap<string, Entry>;
  /** The digests of the results that `listRivals` has named. */
  readonly resultDigests: ReadonlyMap<string, string>;
  /** The results that have a local copy in the results directory. */
  readonly fetchedNames: ReadonlySet<string>;
}

/** The changes to a snapshot. */
export interface UpdatePlan {
  readonly uploads: readonly Entry[];
  /** The submitted names that the project no longer has. */
  readonly droppedNames: readonly string[];
  /** The names to delete: the dropped ones, and those that change between a file and a directory. */
  readonly removals: readonly string[];
  /** The edits that would replace a result. */
  readonly conflicts: readonly string[];
}

/** Returns the entries that are new or edited since the submission. */
function listEdits({
  submitted,
  entries,
  digests,
}: Pick<UpdateSides, 'submitted' | 'entries' | 'digests'>): Entry[] {
  const before = new Map(submitted.map(({ name, digest }) => [name, digest]));
  // Merely running Python changes its bytecode.
  return entries.filter(({ name }) => !isBytecode(name) && before.get(name) !== digests.get(name));
}

/** Returns the names of the results that have the name of an edit, and may have its contents. */
export function listRivals(sides: Omit<UpdateSides, 'resultDigests'>): string[] {
  const isRival = ({ name, size }: Entry): boolean => {
    const result = sides.results.get(name);
    return result?.kind === 'file' && result.size === size;
  };
  return listEdits(sides)
    .filter(isRival)
    .map(({ name }) => name);
}

/** Plans an update that replaces and removes no result. */
export function planUpdate(sides: UpdateSides): UpdatePlan {
  const { submitted, digests, results, resultDigests, fetchedNames } = sides;
  const isDirectory = (name: string): boolean => results.get(name)?.kind === 'directory';
  const isOther = (name: string): boolean => results.has(name) && !isDirectory(name);

  // The user has copied such a file from the results, or an interrupted update has sent it.
  function isEqual(entry: Entry): boolean {
    const { name, kind, version } = entry;
    if (kind === 'link') return results.get(name)?.version === version;
    return kind === 'directory' ? isDirectory(name) : resultDigests.get(name) === digests.get(name);
  }

  const edits = listEdits(sides).filter((each) => !(isEqual(each) && fetchedNames.has(each.name)));
  const isBlocked = (entry: Entry): boolean =>
    (results.has(entry.name) && !isEqual(entry)) || listAncestors(entry.name).some(isOther);

  // The digest is empty for what the node has created.
  const own = submitted.filter(({ name, digest }) => digest !== '' && !isBytecode(name));
  const droppedNames = own.filter(({ name }) => !digests.has(name)).map(({ name }) => name);
  const retyped = own.filter(
    ({ name, digest }) =>
      digests.has(name) &&
      (digest === DIRECTORY_DIGEST) !== (digests.get(name) === DIRECTORY_DIGEST),
  );
  const gone = [...droppedNames, ...retyped.map(({ name }) => name)];
  return {
    uploads: edits,
    droppedNames,
    removals: gone.filter((name) => !results.has(name)),
    conflicts: edits.filter(isBlocked).map(({ name }) => name),
  };
}
