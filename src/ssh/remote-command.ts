/**
 * Runs commands on hosts: through the remote shell, or directly on the local host.
 *
 * execa is imported on first use, because `dshctl jobs` and other commands load this module but
 * seldom start a process.
 */
import { constants } from 'node:os';
import type { Result as ExecaResult } from 'execa';
import pMap from 'p-map';
import { findSshReason } from '../core/text/ssh-errors.ts';
import { formatDuration, formatSize } from '../core/text/quantity.ts';
import { wrapForLoginShell } from '../core/text/shell-command.ts';
import { cleanText } from '../core/text/clean-text.ts';
import { CONNECTIONS_MAX, isSsh, remoteArgv } from './remote-shell.ts';
import { buildDshctlCall, type DshctlHost, TEXT_LENGTH_MAX } from './remote-dshctl.ts';
import { extendTimeoutMs, listLoginMethods } from './ssh-config.ts';
import type { CommandResult, RemoteShell } from './shell-options.ts';
import { startSpinner } from '../cli/progress.ts';
import { clearAttempt } from '../installation/repair-attempts.ts';

/** A host on which commands can be run. */
export interface Host {
  readonly name: string;
  /** The ssh destination. */
  readonly destination: string;
  /** Whether this is the local host, which needs no remote shell. */
  readonly isLocal: boolean;
}

/** Runs `sh -c SCRIPT` on a host with `input` as its stdin. Failures are returned, not thrown. */
export async function runOnHost(
  host: Host,
  shell: RemoteShell,
  script: string,
  input: string | Uint8Array = '',
): Promise<CommandResult> {
  if (host.isLocal) return runProgram(['sh', '-c', script], shell.timeoutMs, input);
  const login = await prepareLogin(host, shell);
  if ('status' in login) return login;

  // The newline ends whatever the login scripts have printed.
  const command = `exec ${wrapForLoginShell(`echo; ${script}`)}`;
  const result = await runProgram([...login.argv, command], login.timeoutMs, input);
  if (result.status === 0) clearAttempt(host.destination);
  return result;
}

/** Returns the argv that runs an appended shell command on a remote host, or the failed login. */
export async function prepareLogin(
  { destination }: Host,
  { argv: given, sshOptions = [], timeoutMs, connect }: RemoteShell,
): Promise<RemoteShell | CommandResult> {
  const argv = isSsh(given, destination) ? [...given, ...sshOptions] : given;
  const [method] = await listLoginMethods(argv, destination, process.env, true);
  const canShare = isSsh(argv, destination) && !method.usesMaster;
  const shared = canShare ? await connect?.(destination, method) : undefined;
  if (shared && 'status' in shared) return shared;
  const login = remoteArgv(shared?.argv ?? argv, destination, '', method).slice(0, -1);
  return { argv: login, timeoutMs: extendTimeoutMs(timeoutMs, method) };
}

async function runProgram(
  [program, ...rest]: readonly string[],
  timeoutMs: number,
  input: string | Uint8Array,
): Promise<CommandResult> {
  const { execa } = await import('execa');
  const cancelSignal = AbortSignal.timeout(timeoutMs);
  const child = execa(program!, rest, {
    input,
    cancelSignal,
    killSignal: 'SIGKILL',
    // execa's `cleanup` option installs signal handlers, and removes them when the last child
    // exits. Ctrl-C also kills the child, so the handlers could be removed before they run, and
    // this process would miss the SIGINT and continue.
    cleanup: false,
    maxBuffer: OUTPUT_BYTES_MAX,
    stripFinalNewline: false,
    reject: false,
  });
  // execa waits for end of file, and a descendant of the killed shell may hold the pipes open.
  cancelSignal.addEventListener('abort', () => {
    child.stdout.destroy();
    child.stderr.destroy();
  });

  const result = await child;
  const abnormalExitReason = describeAbnormalExit(result, timeoutMs);
  // There is no output at all if spawn threw, as it does for ENOTDIR.
  if (abnormalExitReason) {
    return { stdout: result.stdout ?? '', stderr: abnormalExitReason, status: null };
  }
  return { stdout: result.stdout, stderr: result.stderr, status: result.exitCode! };
}

/**
 * The limit on a command's output, which exceeds any valid response. A login shell's startup files
 * may print endlessly, and that must not exhaust the memory.
 */
const OUTPUT_BYTES_MAX = 8 * 2 ** 20;

/**
 * Returns why a command was killed or not started. Returns undefined if the command exited by
 * itself, even with a nonzero status.
 */
function describeAbnormalExit(
  result: Pick<
    ExecaResult,
    'isMaxBuffer' | 'isCanceled' | 'signal' | 'exitCode' | 'originalMessage'
  >,
  timeoutMs: number,
): string | undefined {
  if (result.isMaxBuffer) return `output exceeded ${formatSize(OUTPUT_BYTES_MAX)}`;
  if (result.isCanceled) return `no response within ${formatDuration(timeoutMs)}`;
  if (result.signal) return `killed by ${result.signal}`;
  return result.exitCode === undefined ? result.originalMessage : undefined;
}

/**
 * Returns why a command failed: the last line of its stderr. That text comes from another host, so
 * it is sanitized for the terminal.
 */
export function failureReason({ stderr, status }: CommandResult): string {
  return cleanText(findSshReason(stderr) || `exited with status ${status}`, TEXT_LENGTH_MAX);
}

/**
 * Returns the stdout of a command.
 *
 * @throws With its `failureReason`, unless it exited with status 0. If ssh itself has failed, the
 *   error's `cause` is its stderr.
 */
export function expectSuccess(result: CommandResult): string {
  if (result.status === 0) return result.stdout;
  const cause = result.status === SSH_FAILURE_STATUS ? result.stderr : undefined;
  throw new Error(failureReason(result), { cause });
}

const SSH_FAILURE_STATUS = 255;

/** The exit status when a program of dsh, Node.js or one of its libraries is missing. */
export const NOT_FOUND_STATUS = 127;

const forwardedSignals = ['SIGTERM', 'SIGHUP'] as const;

/**
 * Runs `dshctl ARGS` on another host through dsh, which relays output, signals and the exit
 * status. If `onOutput` is given, the command's stdout is passed to it instead of being printed.
 * Aborting `cancelSignal` terminates the command.
 */
export async function runDshctlOn(
  host: DshctlHost,
  args: readonly string[],
  onOutput?: (text: string) => void,
  cancelSignal?: AbortSignal,
): Promise<number> {
  const { argv, options } = buildDshctlCall(host, args);
  const { execa } = await import('execa');
  const child = execa(argv[0]!, argv.slice(1), {
    ...options,
    stdio: ['inherit', onOutput ? 'pipe' : 'inherit', 'inherit'],
    buffer: false,
    reject: false,
    // The handlers below forward signals, and dsh decides when to exit.
    cleanup: false,
    forceKillAfterDelay: false,
  });
  if (onOutput) child.stdout?.setEncoding('utf8').on('data', onOutput);

  for (const signal of forwardedSignals) process.on(signal, () => child.kill(signal));
  cancelSignal?.addEventListener('abort', () => child.kill());
  // The terminal already sends SIGINT to both processes.
  process.on('SIGINT', () => {});
  const { exitCode, signal, originalMessage } = await child;
  for (const each of [...forwardedSignals, 'SIGINT'] as const) process.removeAllListeners(each);

  if (signal) return 128 + constants.signals[signal];
  if (exitCode === undefined) throw new Error(originalMessage);
  return exitCode;
}

/**
 * Maps items concurrently, and returns the results in input order. Meanwhile, a spinner shows
 * `TITLE: 3 of 8 done`.
 */
export async function mapWithProgress<Item, Out>(
  title: string,
  items: readonly Item[],
  work: (item: Item) => Promise<Out>,
): Promise<readonly Out[]> {
  let done = 0;
  const describe = (): string => `${title}: ${done} of ${items.length} done`;
  const spinner = await startSpinner(describe());

  async function workAndCount(item: Item): Promise<Out> {
    const result = await work(item);
    done += 1;
    if (spinner) spinner.text = describe();
    return result;
  }

  try {
    return await pMap(items, workAndCount, { concurrency: CONNECTIONS_MAX });
  } finally {
    spinner?.stop();
  }
}
