/** Runs the program (`main.ts`) for the agent and the job service, which must never block on a file. */
import type { Socket } from 'node:net';
import { cleanText } from '../core/text/clean-text.ts';
import { orUndefined } from '../core/result.ts';
import { parseEnvironment } from '../core/wire/command.ts';
import { installationRoot } from '../installation/installation.ts';
import { findNativeProgram } from '../os/native-programs.ts';
import { trackLastLine, waitForExit } from '../os/processes/child-exit.ts';
import { startProcess } from '../os/processes/child-process.ts';
import { readLines } from '../os/streams/line-splitter.ts';
import type {
  Inspection,
  InspectionRequest,
  PreparedWorkspace,
  Reporter,
  SyncEvent,
  SyncLine,
  SyncMessage,
  SyncOutcome,
  SyncRequest,
} from './protocol.ts';

interface RunningProgram {
  /** The program's process ID, which is also the ID of its session and its process group. */
  readonly pid: number;
  /** The result of `toLastingKey` for its environment. */
  readonly lastingKey: string;
  send(line: SyncLine): void;
  readonly lines: AsyncIterator<string>;
  /** Resolves with the program's last error message, once it has exited. */
  readonly exited: Promise<string>;
  isRunning(): boolean;
  readonly stop: () => void;
}

/** How a request is performed. */
export interface SyncOptions {
  /** The command's `NAME=value` entries, because git's rules and dsh's limits depend on them. */
  readonly environment: readonly string[];
  readonly report?: Reporter;
  /** Logs the stack of an unexpected error. */
  readonly logStack: (stack: string) => void;
  /** Starts to count the traffic of the program's session, and returns the function that stops that. */
  readonly countTraffic?: (pid: number) => () => void;
  readonly signal?: AbortSignal;
}

/** The maximum length of a message, which leaves room in a frame for characters of any width. */
const MESSAGE_LENGTH_MAX = 1300;
const IDLE_MS = 600_000;
/** The variables whose effect may outlast a request. The program takes the others from each one. */
const LASTING_VARIABLE = /^(?:HOME|PATH|TMPDIR|(?:DSH|LD|NODE|XDG)_\w*)=/;

/** The last program to finish a request. Starting Node.js takes longer than sending a small edit. */
let idle: { readonly program: RunningProgram; readonly timer: NodeJS.Timeout } | undefined;

/** Performs a request. Rejects if it is aborted, or if the program cannot start or is killed. */
export function runSyncRequest(
  copy: SyncRequest,
  options: SyncOptions,
): Promise<SyncOutcome<PreparedWorkspace>> {
  return run({ copy }, options);
}

/** Examines a project. Rejects like `runSyncRequest`. */
export function runInspection(
  inspect: InspectionRequest,
  options: SyncOptions,
): Promise<SyncOutcome<Inspection>> {
  return run({ inspect }, options);
}

async function run<Value>(message: SyncMessage, options: SyncOptions): Promise<SyncOutcome<Value>> {
  const { environment, countTraffic, signal } = options;
  const program = takeIdle(environment) ?? (await startProgram(environment));
  const stopCounting = countTraffic?.(program.pid);
  signal?.addEventListener('abort', program.stop);
  if (signal?.aborted) program.stop();
  else program.send({ environment, message });

  try {
    const outcome = await readOutcome<Value>(program, options);
    if (outcome.kind === 'done' && !signal?.aborted) keepIdle(program);
    else program.stop();
    return outcome;
  } finally {
    stopCounting?.();
    signal?.removeEventListener('abort', program.stop);
  }
}

function takeIdle(environment: readonly string[]): RunningProgram | undefined {
  if (!idle?.program.isRunning() || idle.program.lastingKey !== toLastingKey(environment)) {
    return undefined;
  }
  const { program, timer } = idle;
  clearTimeout(timer);
  idle = undefined;
  return program;
}

function toLastingKey(environment: readonly string[]): string {
  return environment.filter((entry) => LASTING_VARIABLE.test(entry)).join('\0');
}

function keepIdle(program: RunningProgram): void {
  clearTimeout(idle?.timer);
  idle?.program.stop();
  idle = { program, timer: setTimeout(program.stop, IDLE_MS).unref() };
}

async function startProgram(environment: readonly string[]): Promise<RunningProgram> {
  const argv = [findNativeProgram('dsh-node'), `${installationRoot()}/dist/sync.cjs`];
  const child = await startProcess(argv, {
    env: parseEnvironment(environment),
    cwd: '/',
    detached: true,
  });
  // The program exits with this one, because its stdin then ends.
  for (const each of [child, ...(child.stdio as unknown as Socket[])]) each.unref();
  const getLastError = trackLastLine(child.stderr!);
  const isAlive = (): boolean => child.exitCode === null && child.signalCode === null;
  return {
    pid: child.pid!,
    lastingKey: toLastingKey(environment),
    send: (line) => child.stdin!.write(`${JSON.stringify(line)}\n`),
    lines: readLines(child.stdout!)[Symbol.asyncIterator](),
    exited: waitForExit(child).then(getLastError),
    isRunning: () => isAlive() && child.stdin!.writable,
    stop() {
      // Until the program has been reaped, the ID of its process group cannot be reused.
      if (isAlive()) orUndefined(() => process.kill(-child.pid!));
      child.stdin!.end();
    },
  };
}

async function readOutcome<Value>(
  program: RunningProgram,
  { report, logStack }: SyncOptions,
): Promise<SyncOutcome<Value>> {
  for (;;) {
    const { done, value } = await program.lines.next();
    if (done) throw new Error((await program.exited) || 'the copy was interrupted');
    const event: SyncEvent<Value> = JSON.parse(value);
    if (event.kind === 'done') return event;
    if (event.kind === 'unexpected-error') {
      logStack(`sync process: ${event.stack}`);
      continue;
    }
    const message = cleanText(event.message, MESSAGE_LENGTH_MAX);
    if (event.kind === 'error') return { ...event, message };
    report?.(event.kind, message);
  }
}
