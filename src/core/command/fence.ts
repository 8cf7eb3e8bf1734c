/** The result of fencing a command, and what its user is told about it. */
import type { Result } from '../result.ts';

/** What the file server reports once it accepts no more of a command's changes. */
export interface Fence<Changes = unknown> {
  /**
   * Whether every local disk responded in time. If not, one change per filesystem may still take
   * effect, and files may stay open and locked, so the command must not be run again.
   */
  readonly isComplete: boolean;
  /** The absolute paths of up to 100 files that the command had open for writing. */
  readonly openFiles: readonly string[];
  /** What the command has changed. A failure unless it had a journal. */
  readonly journal: Result<Changes>;
}

/** What a recipe command has done that no rollback undoes. It is `unknown` without a syscall broker. */
export type SideEffect = 'connected' | 'locked' | 'unknown';

/** The limits on the files that a message names, which keep it within a frame, and readable. */
const NAMED_FILES_MAX = 5;
const NAMED_BYTES_MAX = 1500;

/** Returns the clauses to append to a message about a lost command. Each starts with a semicolon. */
export function describeFence(fence: Fence | undefined): string {
  if (!fence) return '';
  const warning = fence.isComplete
    ? ''
    : '; a local disk is not responding, so its last change may still take effect';
  return `${describeOpenFiles(fence.openFiles)}${warning}`;
}

function describeOpenFiles(paths: readonly string[]): string {
  if (paths.length === 0) return '';
  const named = paths.slice(0, NAMED_FILES_MAX);
  while (new TextEncoder().encode(named.join(', ')).length > NAMED_BYTES_MAX) named.pop();
  if (named.length < paths.length) named.push('...');
  return `; these files were open for writing and may be incomplete: ${named.join(', ')}`;
}
