/** Drives a real runner over real pipes, as the agent does. */
import { type SpawnOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { type Command, encodeCommand, nothingSpecial } from '../../src/core/wire/command.ts';
import { encodePlaced } from '../../src/core/wire/placing.ts';
import {
  type Frame,
  isEndFrame,
  PROTOCOL_VERSION,
  RUNNER_PREAMBLE,
  type Stream,
} from '../../src/core/wire/frame.ts';
import { createFrameLink, type FrameLink } from '../../src/agent/frame-link.ts';

export interface TestRunner {
  readonly pid: number;
  readonly link: FrameLink;
  /** The frames of the channel itself. */
  readonly channel: TestJob;
  start(command: Partial<Command>, options?: StartOptions): TestJob;
  /** The runner's own end: its status and what it said. */
  readonly ended: Promise<{ readonly status: number | null; readonly stderr: string }>;
}

export interface StartOptions {
  readonly gpus?: readonly string[];
  readonly withoutCredit?: boolean;
  /** The number of the comparison on which the command relies. */
  readonly proof?: number;
}

export interface TestJob {
  readonly frames: readonly Frame[];
  send(frame: Frame): void;
  /** The first frame of a type that is as wanted, which may have come already. */
  frame<T extends Frame['type']>(
    type: T,
    isWanted?: (frame: Extract<Frame, { type: T }>) => boolean,
  ): Promise<Extract<Frame, { type: T }>>;
  /** The frame that ends the job. */
  end(): Promise<Frame>;
  output(stream: Stream): Buffer;
  /** Resolves when that much of an output has arrived. */
  received(stream: Stream, bytes: number): Promise<void>;
  /** Resolves when an output contains a text. */
  said(stream: Stream, text: string): Promise<void>;
}

interface Recorder extends TestJob {
  record(frame: Frame): void;
}

export async function startRunner(
  program: string,
  options: SpawnOptions = {},
): Promise<TestRunner> {
  const child = spawn(program, ['--serve'], { cwd: '/', ...options });
  const input = child.stdout!;
  let stderr = '';
  child.stderr!.on('data', (piece) => {
    stderr += String(piece);
  });
  const ended = once(child, 'close').then(([status]) => ({ status: status as number, stderr }));
  await skipPreamble(input);

  const jobs = new Map<number, Recorder>();
  const link = createFrameLink(input, child.stdin!, {
    onFrame: (number, frame) => jobs.get(number)?.record(keep(frame)),
    onClose() {},
  });
  const add = (number: number, withoutCredit: boolean): Recorder => {
    const job = createRecorder((frame) => link.send(number, frame), withoutCredit);
    jobs.set(number, job);
    return job;
  };
  const channel = add(0, true);
  link.send(0, { type: 'hello', version: PROTOCOL_VERSION, capabilities: 0 });
  return {
    pid: child.pid!,
    link,
    channel,
    ended,
    start(command, { withoutCredit = false, ...placing } = {}) {
      const job = add(jobs.size, withoutCredit);
      const encoded = encodeCommand({ ...emptyCommand, ...command });
      const fields = encodePlaced(encoded, placing);
      job.send({ type: 'start', fields });
      return job;
    },
  };
}

export function toBytes(...texts: readonly string[]): Uint8Array[] {
  return texts.map((text) => Buffer.from(text));
}

const emptyCommand: Command = {
  ...nothingSpecial,
  arguments: toBytes('true'),
  variables: toBytes('PATH=/usr/bin:/bin'),
  directory: Buffer.from('/'),
  umask: 0o022,
};

async function skipPreamble(input: Readable): Promise<void> {
  const wanted = Buffer.from(RUNNER_PREAMBLE);
  let seen = Buffer.alloc(0);
  while (!seen.includes(wanted)) {
    await once(input, 'readable');
    const piece: Buffer | null = input.read();
    if (piece) seen = Buffer.concat([seen, piece]);
  }
  input.unshift(seen.subarray(seen.indexOf(wanted) + wanted.length));
}

/** A frame's bytes are lent. */
function keep(frame: Frame): Frame {
  return frame.type === 'data' ? { ...frame, bytes: Buffer.from(frame.bytes) } : frame;
}

function createRecorder(send: (frame: Frame) => void, withoutCredit: boolean): Recorder {
  const frames: Frame[] = [];
  let waiting: (() => void)[] = [];

  async function find<T>(look: () => T | undefined): Promise<T> {
    for (;;) {
      const found = look();
      if (found !== undefined) return found;
      await new Promise<void>((resolve) => waiting.push(resolve));
    }
  }

  function output(stream: Stream): Buffer {
    return Buffer.concat(
      frames.flatMap((frame) =>
        frame.type === 'data' && frame.stream === stream ? [frame.bytes] : [],
      ),
    );
  }

  return {
    frames,
    send,
    output,
    record(frame) {
      frames.push(frame);
      if (frame.type === 'data' && !withoutCredit) {
        send({ type: 'credit', stream: frame.stream, bytes: frame.bytes.length });
      }
      const woken = waiting;
      waiting = [];
      for (const wake of woken) wake();
    },
    frame: (type, isWanted = () => true) =>
      find(() => frames.find((one) => one.type === type && isWanted(one as never))) as never,
    end: () => find(() => frames.find(isEndFrame)),
    received: (stream, bytes) =>
      find(() => (output(stream).length >= bytes ? true : undefined)).then(() => {}),
    said: (stream, text) =>
      find(() => (output(stream).includes(text) ? true : undefined)).then(() => {}),
  };
}
