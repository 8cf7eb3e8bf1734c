/** Runs a user's command as a shell would run it in the foreground. */
import { constants } from 'node:os';
import { execa, type Options } from 'execa';

/**
 * Runs a command with this process's standard streams. From then on, the command decides how to
 * react to signals, and they no longer terminate this process.
 *
 * @returns The exit status, or 128 plus the number of the signal that killed the command.
 * @throws If the command cannot be started.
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

  const { exitCode, signal, shortMessage } = await child;
  if (signal) return 128 + constants.signals[signal];
  if (exitCode === undefined) throw new Error(shortMessage);
  return exitCode;
}
