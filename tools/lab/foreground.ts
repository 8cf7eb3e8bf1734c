/** Runs a user's command as a shell would run it in the foreground. */
import { constants } from 'node:os';
import { execa, type Options } from 'execa';

/**
 * Runs a command with this process's standard streams. From then on, the command decides how to
 * react to signals, and they no longer terminate this process.
 *
 * @returns A shell's status: 128 plus the number of a fatal signal, or, after printing the reason,
 *   127 for a missing program and 126 for one that cannot be started.
 */
export async function runInForeground(
  [file, ...args]: readonly string[],
  options: Pick<Options, 'env' | 'extendEnv'>,
): Promise<number> {
  const child = execa(file!, args, {
    ...options,
    stdio: 'inherit',
    reject: false,
    forceKillAfterDelay: false,
  });
  // The terminal delivers these to the command too.
  for (const signal of ['SIGINT', 'SIGQUIT']) process.on(signal, () => {});
  for (const signal of ['SIGTERM', 'SIGHUP'] as const) process.on(signal, () => child.kill(signal));

  const { exitCode, signal, code } = await child;
  if (signal) return 128 + constants.signals[signal];
  if (exitCode !== undefined) return exitCode;
  const isMissing = code === 'ENOENT';
  console.error(`${file}: ${isMissing ? 'command not found' : `cannot execute: ${code}`}`);
  return isMissing ? 127 : 126;
}
