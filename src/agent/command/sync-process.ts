/** Runs the program in `src/sync` for one command, and relays what it reports. */
import { createInterface } from 'node:readline';
import { cleanText } from '../../core/text/clean-text.ts';
import { orUndefined } from '../../core/result.ts';
import { installationRoot } from '../../installation/installation.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import type { Reporter, SyncEvent, SyncOutcome, SyncRequest } from '../../sync/protocol.ts';
import { trackLastLine, waitForExit } from '../transport/ssh.ts';

interface RunningProgram {
  send(request: SyncRequest): void;
  readonly lines: AsyncIterator<string>;
  /** Resolves with the program's last error message, once it has exited. */
  readonly exited: Promise<string>;
  stop(): void;
}

/** Leaves room in a frame for characters of any width. */
const MESSAGE_LENGTH_MAX = 1300;
/** A short command need not wait for Node.js to start twice. A long one must not hold its memory. */
const IDLE_MS = 5000;

/** The program, which is started on demand. */
export class SyncProcess {
  readonly #environment: NodeJS.ProcessEnv;
  #program: RunningProgram | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** @param environment That of the command, because git's rules and dsh's limits depend on it. */
  constructor(environment: NodeJS.ProcessEnv) {
    this.#environment = environment;
  }

  /** Performs a request. Rejects if the program cannot start, or ends without an outcome. */
  async run(request: SyncRequest, report: Reporter): Promise<SyncOutcome> {
    clearTimeout(this.#idleTimer);
    const program = this.#program ?? (await startProgram(this.#environment));
    this.#program = program;
    if (this.#isClosed) this.#stop();
    else program.send(request);

    const outcome = await readOutcome(program, report);
    this.#idleTimer = setTimeout(() => this.#stop(), IDLE_MS);
    return outcome;
  }

  /** Interrupts any request, and rules out further ones. */
  close(): void {
    this.#isClosed = true;
    this.#stop();
  }

  #stop(): void {
    clearTimeout(this.#idleTimer);
    this.#program?.stop();
    this.#program = undefined;
  }
}

async function startProgram(env: NodeJS.ProcessEnv): Promise<RunningProgram> {
  const argv = [findNativeProgram('dsh-node'), `${installationRoot()}/dist/sync.cjs`];
  const child = await startProcess(argv, { env, cwd: '/', detached: true });
  const getLastError = trackLastLine(child.stderr!);
  return {
    send: (request) => child.stdin!.write(`${JSON.stringify(request)}\n`),
    lines: createInterface({ input: child.stdout! })[Symbol.asyncIterator](),
    exited: waitForExit(child).then(getLastError),
    stop() {
      // Until the program has been reaped, the ID of its process group cannot be reused.
      const isRunning = child.exitCode === null && child.signalCode === null;
      if (isRunning) orUndefined(() => process.kill(-child.pid!));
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
    const message = cleanText(event.message, MESSAGE_LENGTH_MAX);
    if (event.kind === 'error') return { ...event, message };
    report(event.kind, message);
  }
}
