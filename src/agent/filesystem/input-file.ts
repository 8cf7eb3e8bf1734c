/**
 * Chooses what a node gets of a regular file on the caller's stdin: its path, its content, or both.
 * `native/runner/launch/input-file.h` describes how the runner uses them.
 */
import type { LaunchParameters } from '../../core/wire/command.ts';
import type { JobRequest } from '../request.ts';

/**
 * The size up to which a file's content is sent along with its path, which costs next to nothing.
 */
const SMALL_FILE_BYTES_MAX = 32 * 1024;

/**
 * Returns the launch parameters for the request's stdin.
 *
 * @param isCallerPath Tells whether a path names the same file on the node as for the caller.
 */
export function planInputFile(
  { stdinPath, stdinCopy, isStdinOwnerOnly }: JobRequest,
  isCallerPath: (path: string) => boolean,
): LaunchParameters {
  if (!stdinPath || !isCallerPath(Buffer.from(stdinPath).toString())) {
    return { inputCopy: stdinCopy };
  }
  // The export policy may still refuse the path. The files that it protects are small or owner-only.
  const mayBeRefused = isStdinOwnerOnly || (stdinCopy?.length ?? 0) <= SMALL_FILE_BYTES_MAX;
  return { inputPath: stdinPath, inputCopy: mayBeRefused ? stdinCopy : undefined };
}
