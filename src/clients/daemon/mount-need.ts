/** Tells the daemon what the current user's commands need in order to see their files. */
import { isVariableOn } from '../../core/text/boolean.ts';
import type { JobConstraints } from '../../core/wire/constraints.ts';
import type { Request } from '../../core/wire/request.ts';

/** The part of a request that says what kind of mount a command needs. */
export type MountNeed = Pick<JobConstraints, 'mount'>;

/** Returns the need of a command with these options. The default is a command without options. */
export function getMountNeed(
  command: Pick<Request, 'usesNodeSystem' | 'files'> = {
    files: 'mount',
    usesNodeSystem: isVariableOn(process.env, 'DSH_NODE_SYSTEM'),
  },
): MountNeed {
  // With --node-system, only a login can tell whether the node shares the remaining directories.
  if (command.files !== 'mount' || command.usesNodeSystem) return { mount: 'optional' };
  return process.getuid!() === 0 ? { mount: 'as-root' } : {};
}
