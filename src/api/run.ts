/** Runs a command in the foreground, through the dsh client. */
import { OUTCOME_VARIABLE } from '../core/names.ts';
import { exitStatuses } from '../core/outcome.ts';
import { createFrameSplitter } from '../core/wire/frame-codec.ts';
import { decodeJobReport, outcomeKinds, toResult } from '../core/wire/job-frames.ts';
import { formatOptions, splitParameters } from './arguments.ts';
import type { CommandOptions } from './definitions.generated.ts';
import {
  type CommandParameters,
  DshError,
  type Outcome,
  type ProcessOptions,
  type StreamOptions,
} from './types.ts';
import { runNativeProgram } from './programs.ts';

/** The options of `run`. */
export interface RunOptions extends CommandOptions, ProcessOptions, StreamOptions {
  /**
   * Whether to reject if the command has failed, which is the default. If false, a failed command
   * resolves to its result too.
   */
  readonly reject?: boolean | undefined;
}

/** A finished command. Its output is decoded as UTF-8, without the final newline. */
export interface RunResult extends Outcome {
  readonly stdout: string;
  readonly stderr: string;
  /** The node that ran the command, or empty if that is unknown. */
  readonly node: string;
}

/**
 * Runs a command on the least busy node, without a shell.
 * @throws A `DshError` unless the command exits with status 0.
 */
export async function run(
  command: string,
  ...parameters: CommandParameters<RunOptions>
): Promise<RunResult> {
  const { argv, options } = splitParameters(command, parameters);
  const { cwd, env, signal, input, stdout, stderr, maxBuffer, reject = true, ...flags } = options;
  if ('detach' in flags) throw new TypeError('unknown option detach; use submit');

  const client = await runNativeProgram(
    'dsh',
    [...formatOptions(flags), '--', ...argv],
    { cwd, signal, env: { ...env, [OUTCOME_VARIABLE]: '3' } },
    { input, stdout, stderr, maxBuffer },
  );

  const report = decodeReport(client.report, client.exitCode);
  const waitStatus = report.waitStatus ?? (client.signalNumber || client.exitCode << 8);
  const { kind, status, message } = toResult({ ...report, waitStatus })!;
  const outcome = { kind, exitCode: status, reason: message || undefined } as Outcome;
  const result = { ...outcome, node: report.node, stdout: client.stdout, stderr: client.stderr };
  if (reject && (kind !== 'exited' || status !== 0)) throw new DshError(command, result);
  return result;
}

/**
 * Decodes the client's report of the outcome. Without a report, the status is the client's own, as
 * after a usage error.
 */
function decodeReport(bytes: Uint8Array, status: number) {
  const frame = createFrameSplitter().push(bytes)[0]?.frame;
  const report = frame?.type === 'job-report' ? decodeJobReport(frame.fields) : undefined;
  if (report?.ok) return report.value;

  const isRefused = status === exitStatuses.notStarted || status === exitStatuses.incoherent;
  const outcomeKind = isRefused ? outcomeKinds.notStarted : outcomeKinds.lost;
  return { outcomeKind, waitStatus: undefined, node: '', message: '' };
}
