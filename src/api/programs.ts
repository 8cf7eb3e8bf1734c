/** Runs the programs of this package, whatever is in PATH. */
import { constants, machine } from 'node:os';
import type { Options } from 'execa';
import type { ProcessOptions } from './types.ts';

/** Runs a program in `dist/ARCH`. Throws if it cannot start or is aborted, or if a stream fails. */
export async function runProgram(
  name: string,
  args: readonly string[],
  { cwd = '.', env = {}, signal, ...unknown }: ProcessOptions,
  streams: object = { stdin: 'ignore' },
) {
  for (const option of Object.keys(unknown)) throw new TypeError(`unknown option ${option}`);
  signal?.throwIfAborted();
  // Loading execa makes stdin non-blocking, which merely importing the API must not do.
  const { execa }: typeof import('execa') = require('execa');
  const options: Options = { ...streams, cwd, env, ...(signal && { cancelSignal: signal }) };
  const result = await execa(`${import.meta.dirname}/${machine()}/${name}`, args, {
    ...options,
    encoding: 'buffer',
    reject: false,
    // dsh has its own grace period, and exits only when the command's processes are gone.
    forceKillAfterDelay: false,
  });
  signal?.throwIfAborted();
  if (result.isMaxBuffer) throw new RangeError('the output exceeds maxBuffer; use a stream');
  if (result.cause) throw new Error(result.originalMessage, { cause: result.cause });
  const signalNumber = result.signal ? constants.signals[result.signal] : 0;
  const [, stdout, stderr, report] = result.stdio as (Uint8Array | undefined)[];
  const exitCode = result.exitCode ?? 128 + signalNumber;
  return { exitCode, signalNumber, stdout: decode(stdout), stderr: decode(stderr), report };
}

const decode = (bytes?: Uint8Array): string => Buffer.from(bytes ?? []).toString();
