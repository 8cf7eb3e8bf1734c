/**
 * `dsh-files serve`, which shows the files of this machine on one node. It takes orders and answers each with
 * a line, as native/fs/serve/serve.c describes.
 */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { formatDuration } from '../../core/text/quantity.ts';
import { createLineSplitter } from '../../system/line-splitter.ts';
import { keepLastLine, spawnShell } from '../transport/ssh.ts';

interface FilesProcess {
  /** The first line. */
  readonly greeting: string;
  /** Rejects if the process is gone. */
  ask(order: string): Promise<string>;
  /** What could not be kept here, as it was reported. */
  readonly losses: readonly string[];
  /** Then `losses` has all that was reported until now. Rejects if the process is gone. */
  readAll(): Promise<void>;
  stop(): void;
  /** Rejects with the last line that it printed. */
  readonly ended: Promise<never>;
}

const LINE_BYTES_MAX = 16_384;

/** Resolves when the node has answered. Rejects with one line if it does not. */
export async function startFilesProcess(
  words: readonly [string, ...string[]],
  environment: NodeJS.ProcessEnv,
  timeoutMs: number,
): Promise<FilesProcess> {
  const child = await spawnShell(words, environment);
  const ended = awaitEnd(child);
  const orders = createOrders(ended);
  const losses: string[] = [];
  const splitter = createLineSplitter(LINE_BYTES_MAX);
  let last = 0;

  child.stdout.on('data', (piece: Buffer) => {
    for (const line of splitter.push(piece)) {
      const [, number, text] = /^(\d+) (.*)$/.exec(line) ?? [];
      if (!orders.answer(Number(number), text!)) losses.push(text!);
    }
  });

  // sshd may accept a login, which then hangs.
  const greeting = await new Promise<string>((resolve, reject) => {
    const timer = setTimeout(() => {
      child.kill();
      reject(new Error(`it did not answer within ${formatDuration(timeoutMs)}`));
    }, timeoutMs);
    const settled = orders.add(0).finally(() => clearTimeout(timer));
    settled.then(resolve, reject);
  });

  return {
    greeting,
    ask(order) {
      last += 1;
      child.stdin.write(`${last} ${order}\n`);
      return orders.add(last);
    },
    losses,
    async readAll() {
      // The reports were made before the command ended. So they are read in the same turn as its end.
      await new Promise(setImmediate);
      if (child.stdout.readableEnded) await ended;
    },
    stop: () => void child.stdin.destroy(),
    ended,
  };
}

interface Orders {
  add(number: number): Promise<string>;
  /** False if nobody has asked. */
  answer(number: number, text: string): boolean;
}

function createOrders(ended: Promise<never>): Orders {
  interface Order {
    readonly resolve: (answer: string) => void;
    readonly reject: (error: Error) => void;
  }
  const open = new Map<number, Order>();
  let loss: Error | undefined;
  ended.catch((error: Error) => {
    loss = error;
    for (const { reject } of open.values()) reject(error);
  });
  return {
    add: (number) =>
      new Promise((resolve, reject) => {
        if (loss) reject(loss);
        else open.set(number, { resolve, reject });
      }),
    answer(number, text) {
      const asked = open.get(number);
      open.delete(number);
      asked?.resolve(text);
      return asked !== undefined;
    },
  };
}

function awaitEnd(child: ChildProcessWithoutNullStreams): Promise<never> {
  const lastError = keepLastLine(child.stderr);
  return new Promise((_, reject) => {
    child.on('error', reject);
    child.on('close', () =>
      reject(new Error(lastError().replace(/^dsh-files: /, '') || 'the connection was lost')),
    );
  });
}
