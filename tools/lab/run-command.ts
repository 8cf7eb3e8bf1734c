/** Runs one command to completion, for callers that examine its failures as well. */
import { execa } from 'execa';

export interface CommandOptions {
  readonly directory?: string | undefined;
  /** The whole environment. Default: this program's. */
  readonly environment?: NodeJS.ProcessEnv | undefined;
  /** All of its standard input. Default: empty. */
  readonly input?: string | Uint8Array | undefined;
  /** If the command takes longer, it is killed with SIGKILL. Default: a minute. */
  readonly deadlineMs?: number | undefined;
}

/** Only what a test may compare: unlike execa's result, it has no duration and no message. */
export interface CommandResult {
  /** Exit status; `null` when a signal ended it. */
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly stdoutBytes: Buffer;
}

const DEADLINE_MS = 60_000;

/**
 * Returns the exit status and the unmodified output. Throws only if the command cannot be started.
 * For a command that must succeed, call execa directly.
 */
export async function runCommand(
  [program = '', ...args]: readonly string[],
  { directory, environment, input = '', deadlineMs = DEADLINE_MS }: CommandOptions = {},
): Promise<CommandResult> {
  const result = await execa(program, args, {
    ...(directory !== undefined && { cwd: directory }),
    env: environment ?? process.env,
    extendEnv: false,
    input,
    timeout: deadlineMs,
    killSignal: 'SIGKILL',
    encoding: 'buffer',
    stripFinalNewline: false,
    maxBuffer: Infinity,
    reject: false,
  });
  const { exitCode: status = null, signal = null } = result;
  if (status === null && signal === null) throw result;
  const [stdoutBytes, stderrBytes] = [Buffer.from(result.stdout), Buffer.from(result.stderr)];
  return { status, signal, stdout: String(stdoutBytes), stderr: String(stderrBytes), stdoutBytes };
}
