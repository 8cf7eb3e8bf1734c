/** Tells the daemon which nodes a command's options rule out. */
import type { Request } from '../../core/wire/request.ts';
import type { DaemonLink } from './control-client.ts';

/**
 * Returns the local node for a command of `--sync`, which needs a remote one. If `-H` names no other,
 * the command's state machine refuses it with a better message than the daemon's.
 */
export async function listImpliedExclusions(
  daemon: DaemonLink,
  { files, only }: Pick<Request, 'files' | 'only'>,
): Promise<string[]> {
  if (files !== 'sync' || only.length === 1) return [];
  return [(await daemon.about()).node];
}
