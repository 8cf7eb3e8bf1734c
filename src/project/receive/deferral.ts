/**
 * Decides which updates must wait for a later transfer, because a file is being written on the node.
 * This file touches no filesystem.
 */
import { dirname } from 'node:path';

/** The change that a transfer is about to make to one local file. */
export interface FileUpdate {
  readonly name: string;
  /**
   * The kind of change. `create` also covers a file whose local copy is empty. `extend` only
   * appends to the copy.
   */
  readonly effect: 'create' | 'extend' | 'replace' | 'remove';
  /** Whether the download may be incomplete. */
  readonly isChanging: boolean;
}

/**
 * Returns the names whose local state must stay as it is.
 *
 * A file that is being written, such as a checkpoint that is saved in place, may only extend its
 * copy, as a log does. The copy that stays may be a database, which would be corrupted if it gained
 * or lost a journal. So nothing beside it is removed, and only complete files are added.
 */
export function selectDeferred(updates: readonly FileUpdate[]): Set<string> {
  const torn = updates.filter(({ effect, isChanging }) => effect === 'replace' && isChanging);
  const directories = new Set(torn.map(({ name }) => dirname(name)));
  const possibleJournals = updates
    .filter(({ name }) => directories.has(dirname(name)))
    .filter(({ effect, isChanging }) => effect === 'remove' || (effect === 'create' && isChanging));
  return new Set([...torn, ...possibleJournals].map(({ name }) => name));
}
