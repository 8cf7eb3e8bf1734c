/** Queries other programs, in the processes that cannot afford to load execa. */
import { execFile, type ExecFileOptions } from 'node:child_process';

/** Returns a program's stdout, or undefined if the program cannot start, fails or times out. */
export function readProgramOutput(
  [program, ...args]: readonly string[],
  options: Pick<ExecFileOptions, 'cwd' | 'env' | 'timeout' | 'maxBuffer'>,
): Promise<string | undefined> {
  return new Promise<string | undefined>((resolve) => {
    execFile(program!, args, options, (error, output) => resolve(error ? undefined : output));
  }).catch(() => undefined);
}
