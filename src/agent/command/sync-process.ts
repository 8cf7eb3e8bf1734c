/** Runs the program in `src/sync` and relays what it reports. */
import type { Socket } from 'node:net';
import { cleanText } from '../../core/text/clean-text.ts';
import { orUndefined } from '../../core/result.ts';
import { installationRoot } from '../../installation/installation.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { readLines } from '../../os/streams/line-splitter.ts';
import type { Reporter, SyncEvent, SyncOutcome, SyncRequest } from '../../sync/protocol.ts';
import { logStack } from '../log.ts';
import { parseEnvironment } from '../request.ts';
import { trackLastLine, waitForExit } from '../transport/ssh.ts';
import type { TrafficMeter } from './traffic-meter.ts';

interface RunningProgram {
  /** The program's process ID, which is also the ID of its session and its process group. */
  readonly pid: number;
  readonly environment: readonly string[];
  send(request: SyncRequest): void;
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
  readonly report: Reporter;
  /** The meter for the traffic of the dsh commands through which the program reaches the node. */
  readonly traffic: TrafficMeter;
  readonly signal: AbortSignal;
}

/** The maximum length of a message, which leaves room in a frame for characters of any width. */
const MESSAGE_LENGTH_MAX = 1300;
const IDLE_MS = 600_000;

/** The last program to finish a request. Starting Node.js takes longer than sending a small edit. */
let idle: { readonly program: RunningProgram; readonly timer: NodeJS.Timeout } | undefined;

/** Performs a request. Rejects if it is aborted, or if the program cannot start or is killed. */
export async function runSyncRequest(
  request: SyncRequest,
  options: SyncOptions,
): Promise<SyncOutcome> {
  const { environment, report, traffic, signal } = options;
  const program = takeIdle(environment) ?? (await startProgram(environment));
  const stopCounting = traffic.includeSession(program.pid);
  signal.addEventListener('abort', program.stop);
  if (signal.aborted) program.stop();
  else program.send(request);

  try {
    const outcome = await readOutcome(program, report);
    if (outcome.kind === 'done' && !signal.aborted) keepIdle(program);
    else program.stop();
    return outcome;
  } finally {
    stopCounting();
    signal.removeEventListener('abort', program.stop);
  }
}

function takeIdle(environment: readonly string[]): RunningProgram | undefined {
  if (
    !idle?.program.isRunning() ||
    idle.program.environment.join('\0') !== environment.join('\0')
  ) {
    return undefined;
  }
  const { program, timer } = idle;
  clearTimeout(timer);
  idle = undefined;
  return program;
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
  // The program exits with the agent, because its stdin then ends.
  for (const each of [child, ...(child.stdio as unknown as Socket[])]) each.unref();
  const getLastError = trackLastLine(child.stderr!);
  const isAlive = (): boolean => child.exitCode === null && child.signalCode === null;
  return {
    pid: child.pid!,
    environment,
    send: (request) => child.stdin!.write(`${JSON.stringify(request)}\n`),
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

async function readOutcome(program: RunningProgram, report: Reporter): Promise<SyncOutcome> {
  for (;;) {
    const { done, value } = await program.lines.next();
    if (done) throw new Error((await program.exited) || 'the copy was interrupted');
    const event: SyncEvent = JSON.parse(value);
    if (event.kind === 'done') return event;
    if (event.kind === 'unexpected-error') {
      logStack(`sync process: ${event.stack}`);
      continue;
    }
    const message = cleanText(event.message, MESSAGE_LENGTH_MAX);
    if (event.kind === 'error') return { ...event, message };
    report(event.kind, message);
  }
}
