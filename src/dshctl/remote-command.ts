/**
 * Runs commands on the hosts of the cluster: through the remote shell, or directly on this one. execa is
 * imported on first use, because `dshctl jobs` and others load this module but seldom start a process.
 */
import { existsSync, realpathSync } from 'node:fs';
import { constants } from 'node:os';
import type { Result as ExecaResult } from 'execa';
import pMap from 'p-map';
import { formatDuration, formatSize } from '../core/text/quantity.ts';
import { ownProgramCommand, quoteForShell } from '../core/text/shell-command.ts';
import { cleanText } from '../core/text/clean-text.ts';
import { remoteWords } from '../system/remote-shell.ts';
import { findNativeProgram } from '../system/native-programs.ts';
import { readUser } from '../system/user.ts';
import type { RemoteShell } from './exit-status.ts';
import { startSpinner } from './progress.ts';

export interface Host {
  readonly name: string;
  /** The name or address for ssh. */
  readonly destination: string;
  /** It is this machine, which needs no remote shell. */
  readonly isHere: boolean;
}

export interface Result {
  readonly stdout: string;
  /** If the command was killed or could not be started, this says why. */
  readonly stderr: string;
  /** `null` if the command was killed or could not be started. */
  readonly status: number | null;
}

/** Runs `sh -c TEXT` on the host, with `input` as its whole standard input. */
export async function runOn(
  { isHere, destination }: Host,
  { words, deadlineMs }: RemoteShell,
  text: string,
  input: string | Uint8Array = '',
): Promise<Result> {
  const [program, ...rest] = isHere
    ? ['sh', '-c', text]
    : remoteWords(words, destination, `exec sh -c ${quoteForShell(text)}`);
  const { execa } = await import('execa');
  const cancelSignal = AbortSignal.timeout(deadlineMs);
  const child = execa(program, rest, {
    input,
    cancelSignal,
    killSignal: 'SIGKILL',
    // Cleanup installs signal handlers, and removes them when the last child exits. Ctrl-C kills the
    // child too, so dshctl could miss it and continue. All execa calls in dshctl disable it.
    cleanup: false,
    maxBuffer: OUTPUT_MAX,
    stripFinalNewline: false,
    reject: false,
  });
  // execa waits for the end of the output, which a descendant of the killed shell may hold open.
  cancelSignal.addEventListener('abort', () => {
    child.stdout.destroy();
    child.stderr.destroy();
  });
  const result = await child;
  const abnormal = describeAbnormalExit(result, deadlineMs);
  // There is no output at all if spawning has thrown, as with ENOTDIR.
  if (abnormal) return { stdout: result.stdout ?? '', stderr: abnormal, status: null };
  return { stdout: result.stdout, stderr: result.stderr, status: result.exitCode! };
}

/**
 * More than any answer. Start-up files of a login shell may print without end, and this process must
 * not store all of that.
 */
const OUTPUT_MAX = 8 * 2 ** 20;

/** Returns undefined if the command has exited by itself, with any status. */
function describeAbnormalExit(
  result: Pick<
    ExecaResult,
    'isMaxBuffer' | 'isCanceled' | 'signal' | 'exitCode' | 'originalMessage'
  >,
  deadlineMs: number,
): string | undefined {
  if (result.isMaxBuffer) return `it printed more than ${formatSize(OUTPUT_MAX)}`;
  if (result.isCanceled) return `no answer within ${formatDuration(deadlineMs)}`;
  if (result.signal) return `it was ended by ${result.signal}`;
  return result.exitCode === undefined ? result.originalMessage : undefined;
}

/**
 * Why a command failed: its last line. It comes from another machine, so it is cleaned for the
 * terminal.
 */
export function reasonOf({ stderr, status }: Result): string {
  const last = stderr.trim().split(/\r?\n/).at(-1);
  return cleanText(last || `it ended with status ${status}`, REASON_MAX);
}

const REASON_MAX = 300;

/** Reads JSON that a command has printed, and cleans its texts for the terminal. Undefined: it is no JSON. */
export function parseAnswer(text: string): unknown {
  const clean = (_key: string, value: unknown): unknown =>
    typeof value === 'string' ? cleanText(value, REASON_MAX) : value;
  try {
    return JSON.parse(text, clean);
  } catch {
    return undefined;
  }
}

/** Returns what the command has printed. Throws one line if it failed. */
export function expectSuccess(result: Result): string {
  if (result.status === 0) return result.stdout;
  throw new Error(reasonOf(result));
}

/** The text that runs dshctl in a shell on another host. */
export function dshctlCommand(words: readonly string[]): string {
  return [ownProgramCommand('dshctl'), ...words].join(' ');
}

const passedOn = ['SIGTERM', 'SIGHUP'] as const;

/**
 * Runs `dshctl WORDS` on another node by dsh, so that output, signals and exit status come back as they
 * are. With `onOutput`, standard output goes there instead.
 */
export async function runDshctlOn(
  node: string,
  words: readonly string[],
  onOutput?: (text: string) => void,
): Promise<number> {
  // The node's own files have the jobs.
  const { home } = readUser();
  const ofNode = ['--node-system', '--node-dir', existsSync(home) ? realpathSync(home) : home];
  const { execa } = await import('execa');
  const child = execa(
    findNativeProgram('dsh'),
    [...ofNode, '-H', node, '--sh', dshctlCommand(words)],
    {
      stdio: ['inherit', onOutput ? 'pipe' : 'inherit', 'inherit'],
      // Every node has this directory.
      cwd: '/',
      // It is no job of the user's.
      env: { DSH_SHOW: 'nothing' },
      buffer: false,
      reject: false,
      // The handlers below forward signals, and dsh decides when to exit.
      cleanup: false,
      forceKillAfterDelay: false,
    },
  );
  if (onOutput) child.stdout?.setEncoding('utf8').on('data', onOutput);
  for (const signal of passedOn) process.on(signal, () => child.kill(signal));
  // The terminal sends this to both.
  process.on('SIGINT', () => {});
  const { exitCode, signal, originalMessage } = await child;
  for (const each of [...passedOn, 'SIGINT'] as const) process.removeAllListeners(each);
  if (signal) return 128 + constants.signals[signal];
  if (exitCode === undefined) throw new Error(originalMessage);
  return exitCode;
}

/** The most connections open at a time, so as not to overload sshd or this machine. */
const CONNECTIONS_MAX = 32;

/**
 * Does the work for all items, and returns the results in their order. Meanwhile it shows `TITLE: 3 of
 * 8 done`.
 */
export async function forAll<Item, Out>(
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
