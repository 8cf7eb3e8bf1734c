/** Runs the programs of this package, whatever is in PATH. */
import type { ChildProcess, IOType } from 'node:child_process';
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { constants, machine } from 'node:os';
import { Stream } from 'node:stream';
import { parseJson } from '../core/schema.ts';
import { startProcess } from '../os/processes/child-process.ts';
import { type BufferedOutput, connectStreams } from './streams.ts';
import { DshError, type ProcessOptions, type StreamOptions } from './types.ts';

interface ProgramResult extends BufferedOutput {
  /** The fatal signal, or 0. */
  readonly signalNumber: number;
  readonly exitCode: number;
}

/**
 * Runs a program in `dist/ARCH`. After an abort or a stream error, stops the program and throws.
 * @param streams Those of a foreground command, whose outcome is then read from descriptor 3.
 */
export async function runNativeProgram(
  name: string,
  args: readonly string[],
  { cwd, env, signal, ...unknown }: ProcessOptions,
  streams?: StreamOptions,
): Promise<ProgramResult> {
  const [unknownOption] = Object.keys(unknown);
  if (unknownOption !== undefined) throw new TypeError(`unknown option ${unknownOption}`);
  signal?.throwIfAborted();

  const defaults = { DSH_CALLER_NODEJS: process.execPath, ...(cwd && { PWD: realpathSync(cwd) }) };
  // The input may fail before the program runs. `connectStreams` then reports that.
  if (streams?.input instanceof Stream) streams.input.once('error', () => {});
  const child = await startProcess([`${import.meta.dirname}/${machine()}/${name}`, ...args], {
    cwd,
    env: { ...process.env, ...defaults, ...env },
    stdio: streams ? chooseStdio(streams) : ['ignore'],
  });
  const exited = once(child, 'exit');

  try {
    signal?.throwIfAborted();
    const work = Promise.all([exited, connectStreams(child, streams ?? {})]);
    const [, output] = await unlessAborted(work, signal);
    const signalNumber = child.signalCode ? constants.signals[child.signalCode] : 0;
    return { ...output, signalNumber, exitCode: child.exitCode ?? 128 + signalNumber };
  } catch (error) {
    stop(child, streams ? 'SIGSTKFLT' : 'SIGTERM');
    await exited;
    for (const pipe of child.stdio) pipe?.destroy();
    throw error;
  }
}

/**
 * Runs this build's dshctl with `--json`. Returns its response, and the error for a status other than 0.
 * @throws That error, if there is no response.
 */
export async function queryDshctl(
  subcommand: string,
  args: readonly string[],
  options: ProcessOptions,
): Promise<{ response: unknown; failure: DshError | undefined; stderr: string }> {
  const argv = [`${import.meta.dirname}/dshctl.cjs`, subcommand, '--json', ...args];
  const dshctl = await runNativeProgram('dsh-node', argv, options);
  const response = parseJson(dshctl.stdout);
  const error = new DshError(`dshctl ${subcommand}`, { ...dshctl, kind: 'request-failed' });
  if (!response) throw error;
  return { response, failure: dshctl.exitCode === 0 ? undefined : error, stderr: dshctl.stderr };
}

function chooseStdio({ input, stdout, stderr }: StreamOptions): IOType[] {
  const outputs = [stdout, stderr].map((to) => (typeof to === 'string' ? to : 'pipe'));
  return [input === undefined ? 'ignore' : 'pipe', ...outputs, 'pipe'];
}

function unlessAborted<T>(work: Promise<T>, signal?: AbortSignal): Promise<T> {
  // With a dependent signal, many calls can share `signal` without a warning about its listeners.
  const dependent = AbortSignal.any(signal ? [signal] : []);
  const settled = new AbortController();
  const aborted = once(dependent, 'abort', settled).then(() => Promise.reject(signal?.reason));
  return Promise.race([work, aborted]).finally(() => settled.abort());
}

/**
 * Signals the program, and discards its further output. SIGSTKFLT is CANCEL_SIGNAL. The pipes stay
 * open, so that the command can still save its state.
 */
function stop(child: ChildProcess, signal: NodeJS.Signals): void {
  child.kill(signal);
  for (const pipe of [child.stdout, child.stderr]) pipe?.unpipe().resume();
}
