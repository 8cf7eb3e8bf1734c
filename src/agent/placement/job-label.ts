/** Describes a command for the daemon's list of jobs. */
import { orUndefined } from '../../core/result.ts';
import { shortenText } from '../../core/text/clean-text.ts';
import { peekArguments } from '../../core/wire/command.ts';
import { LABEL_COMMAND_MAX } from '../../core/wire/constraints.ts';
import type { JobLabel } from '../../core/wire/control-request.ts';
import { identifyProcess } from '../../os/processes/process-tree.ts';
import { readUser } from '../../os/user.ts';
import { getWatchablePid } from '../filesystem/session/fence.ts';
import type { JobRequest } from '../request.ts';

/** Enough UTF-8 to tell that a command is too long for a label, at 3 bytes per character. */
const PEEKED_BYTES = 3 * (LABEL_COMMAND_MAX + 1);

let userName: string | undefined;

/**
 * Returns the job's label: the user name, command line and IDs that dshd shows to other users.
 * DSH_SHOW selects how much of the command the label reveals: the value `command` reveals all
 * arguments, and `program` reveals only the program name. dsh's own commands use `internal`.
 */
export function createJobLabel(request: JobRequest): JobLabel {
  const { command, environment, detached, isWarmUp } = request;
  const client = orUndefined(() => identifyProcess(getWatchablePid(request)));
  const visibility = environment['DSH_SHOW'] || 'command';
  const args = peekArguments(command, PEEKED_BYTES).slice(0, countVisibleArguments(visibility));
  const text = args.map((arg) => Buffer.from(arg).toString()).join(' ');
  userName ??= readUser().name;

  return {
    user: userName,
    command: shortenText(text, LABEL_COMMAND_MAX),
    ...((isWarmUp || visibility === 'internal') && { isInternal: true }),
    ...(client && { clientPid: client.pid, clientStartTicks: Number(client.startTicks) }),
    ...(detached !== undefined && { detached }),
  };
}

function countVisibleArguments(visibility: string): number {
  if (visibility === 'command') return Infinity;
  if (visibility === 'program') return 1;
  // An unknown value hides the whole command, so that a typo reveals nothing.
  return 0;
}
