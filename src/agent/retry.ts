/**
 * Decides whether a lost command runs again. With --retry, the user vouches for the command's
 * files. A recipe command is rerun only if dsh can undo all that it has done to them.
 */
import type { Fence } from './filesystem/fence.ts';
import { findFileUsers } from './recipes/local-processes.ts';
import type { RecipeOutput } from './recipes/recipe-output.ts';
import { rollBack } from './recipes/rollback.ts';
import type { ReplayBuffer } from './replay-buffer.ts';
import type { JobRequest } from './request.ts';

/** A command whose latest attempt was lost. */
export interface LostCommand {
  readonly request: JobRequest;
  readonly replay: ReplayBuffer;
  /** Present for a recipe command that may be rerun. */
  readonly output: RecipeOutput | undefined;
}

/** What is known about the files of a lost attempt. */
export interface LostFiles {
  /** Present if the command used file forwarding. */
  readonly fence?: Fence | undefined;
  /** Where a recipe command may have changed files that no journal records. */
  readonly unobservedDirectory?: string | undefined;
}

/**
 * Makes a lost command ready to run again. Resolves to undefined on success, and otherwise to the
 * reason why it must not run again.
 */
export async function prepareRetry(
  { request, replay, output }: LostCommand,
  { fence, unobservedDirectory }: LostFiles,
): Promise<string | undefined> {
  const obstacle = replay.obstacle ?? output?.obstacle;
  if (obstacle !== undefined) return obstacle;
  if (fence?.isComplete === false) return 'its files are still in use';
  if (!output) return undefined;
  if (!fence || unobservedDirectory !== undefined)
    return `dsh cannot tell what it has changed in ${unobservedDirectory ?? request.directory}, which is not forwarded`;
  if (!fence.journal.ok) return fence.journal.reason;
  const changes = fence.journal.value;
  try {
    if (changes.created.length + changes.backups.length > 0)
      await rollBack(changes, await findFileUsers(request.clientPid));
  } catch (error) {
    return (error as Error).message;
  }
  await output.restart();
  return undefined;
}
