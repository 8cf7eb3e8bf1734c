/** Runs a command to completion, and returns a failure as a result instead of throwing. */
import { execa } from 'execa';

/** How to run a command. */
export interface CommandOptions {
  readonly directory?: string | undefined;
  /** The complete environment. Default: that of this process. */
  readonly environment?: NodeJS.ProcessEnv | undefined;
  /** The command's standard input. Default: /dev/null. */
  readonly input?: string | Uint8Array | undefined;
  /** The time after which the command is killed with SIGKILL. Default: one minute. */
  readonly timeoutMs?: number | undefined;
}

/**
 * The outcome of a command. Unlike execa's result, it has no duration or message, so tests can
 * compare the whole object with an expected value.
 */
export interface CommandResult {
  /** The exit status, or `null` if a signal terminated the command. */
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly stdoutBytes: Buffer;
}

const TIMEOUT_MS = 60_000;

/**
 * Runs a command, and returns its exit status and unmodified output. For a command that must
 * succeed, call execa directly.
 *
 * @throws Only if the command cannot be started.
 */
export async function runCommand(
  [program = '', ...args]: readonly string[],
  { directory, environment, input, timeoutMs = TIMEOUT_MS }: CommandOptions = {},
): Promise<CommandResult> {
  const subprocess = execa(program, args, {
    ...(directory !== undefined && { cwd: directory }),
    env: environment ?? process.env,
    extendEnv: false,
    // An empty pipe would still be open when a quick command looks at it on a busy host.
    ...(input === undefined ? { stdin: 'ignore' } : { input }),
    encoding: 'buffer',
    stripFinalNewline: false,
    maxBuffer: Infinity,
    reject: false,
  });

  // execa's own timeout would keep waiting for descendants that have inherited the pipes.
  const timer = setTimeout(() => {
    subprocess.kill('SIGKILL');
    subprocess.stdout.destroy();
    subprocess.stderr.destroy();
  }, timeoutMs);
  const result = await subprocess.finally(() => clearTimeout(timer));

  const { exitCode: status = null, signal = null } = result;
  if (status === null && signal === null) throw result;
  const stdoutBytes = Buffer.from(result.stdout);
  const stderrBytes = Buffer.from(result.stderr);
  return { status, signal, stdout: String(stdoutBytes), stderr: String(stderrBytes), stdoutBytes };
}
