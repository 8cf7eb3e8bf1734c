/** Recognizes the compiler of a build command, so that the agent can tell which nodes have fetched it. */
import { deriveDryCompilation } from '../../core/text/compiler-command.ts';
import { peekArguments } from '../../core/wire/command.ts';
import type { JobRequest } from '../request.ts';

/** Only this much of a command is searched for a compiler. */
const COMMAND_BYTES_MAX = 16_384;

/** For a command that compiles, returns the arguments of a compilation without any effect. */
export function findDryCompilation({ command, isWarmUp }: JobRequest): string[] | undefined {
  if (isWarmUp) return undefined;
  const argv = peekArguments(command, COMMAND_BYTES_MAX);
  return deriveDryCompilation(argv.map((argument) => Buffer.from(argument).toString()));
}
