/**
 * A node that speaks the protocol of travelling files itself, without a kernel: it can ask for
 * whatever it wants. native/files/wire.h and <linux/fuse.h> describe the bytes.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { newsCodes } from './fuse.ts';

export interface FilesNode {
  /** Whose processes ask: user and group. */
  user: number;
  /** How many heartbeats have arrived. */
  heartbeats: number;
  /**
   * Sends a request of the kernel, and resolves with its answer.
   *
   * @param take gets the answer before anything that comes after it.
   * @param hash of what the node takes for the content. If that is right, the answer is empty.
   */
  ask(
    opcode: number,
    file: bigint,
    body: Uint8Array,
    take?: (answer: Answer) => void,
    hash?: Uint8Array,
  ): Promise<Answer>;
  /** Sends a request that gets no answer. Returns its number; the first is 1. */
  tell(opcode: number, file: bigint, body: Uint8Array, hash?: Uint8Array): bigint;
  /** Tells the other side that a file was opened whose content had come ahead. */
  noteOpened(file: bigint): void;
  /** Sends any bytes. */
  send(bytes: Uint8Array): void;
  /** Gives the other side an order of its user, such as `show PATH`. */
  order(text: string): Promise<void>;
  /** The exit status of the other side. */
  readonly ended: Promise<number | null>;
  close(): void;
}

export interface Answer {
  /** Of errno; 0: it was done. */
  readonly error: number;
  readonly body: Buffer;
}

const PREAMBLE = Buffer.from('\0dsh-files-1\n');
const messages = {
  greeting: 1,
  request: 2,
  news: 4,
  show: 5,
  shown: 6,
  heartbeat: 7,
  contentAhead: 9,
  opened: 10,
  attributesAhead: 12,
  removed: 14,
  content: 15,
} as const;
/** In order, in order and after news of contents, and without the content. */
const answers = [3, 8, 13];

const padded = (length: number): number => Math.ceil(length / 8) * 8;

/** What the other side tells without being asked: bodies of notifications, by `FUSE_NOTIFY_…`. */
export type TakeNews = (code: number, body: Buffer) => void;

/** @param program `dsh-files`, which takes this test for a remote shell. */
export async function startFilesNode(
  program: string,
  { home, folder, takeNews }: { home: string; folder: string; takeNews?: TakeNews },
): Promise<FilesNode> {
  const path = join(folder, 'node.sock');
  const server = createServer().listen(path);
  await once(server, 'listening');
  const bridge = `process.on('uncaughtException', () => process.exit());
    const s = require('net').connect(${JSON.stringify(path)}); process.stdin.pipe(s); s.pipe(process.stdout)`;
  // Unlike its path, this link still leads to Node.js if a test mounts something over that path.
  const child = spawn(program, ['serve', home, `/proc/${process.pid}/exe`, '-e', bridge], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const [socket] = (await once(server, 'connection')) as [Socket];
  server.close();
  const waiting = new Map<bigint, (answer: Answer) => void>();
  let received = Buffer.alloc(0);
  let unique = 0n;

  function receive(type: number, body: Buffer): void {
    if (type === messages.heartbeat) node.heartbeats += 1;
    if (type === messages.show) {
      const result = Buffer.alloc(8);
      body.copy(result, 0, 0, 4);
      send(messages.shown, result);
    }
    if (type === messages.news || type === messages.contentAhead)
      takeNews?.(body.readInt32LE(4), Buffer.from(body.subarray(16)));
    if (type === messages.attributesAhead) takeNews?.(newsCodes.attributes, body);
    if (type === messages.content) takeNews?.(newsCodes.ahead, body);
    if (type === messages.removed) takeNews?.(newsCodes.removed, body);
    if (!answers.includes(type)) return;
    const number = body.readBigUInt64LE(8);
    waiting.get(number)?.({
      error: Math.abs(body.readInt32LE(4)),
      body: Buffer.from(body.subarray(16)),
    });
    waiting.delete(number);
  }

  socket.on('data', (piece) => {
    received = Buffer.concat([received, piece]);
    while (received.length >= 8 && received.length >= 8 + padded(received.readUInt32LE(0))) {
      const length = received.readUInt32LE(0);
      receive(received.readUInt32LE(4), received.subarray(8, 8 + length));
      received = received.subarray(8 + padded(length));
    }
  });
  socket.on('error', () => {});

  function send(type: number, body: Uint8Array): void {
    const head = Buffer.alloc(8);
    head.writeUInt32LE(body.length, 0);
    head.writeUInt32LE(type, 4);
    socket.write(Buffer.concat([head, body, Buffer.alloc(padded(body.length) - body.length)]));
  }

  socket.write(PREAMBLE);
  const greeting = Buffer.alloc(12);
  greeting.writeUInt32LE(4, 0);
  greeting.writeUInt32LE(process.getuid!() === 0 ? 1 : 0, 8);
  send(messages.greeting, greeting);
  // The view is ready.
  send(messages.shown, Buffer.alloc(8));

  function tell(
    opcode: number,
    file: bigint,
    body: Uint8Array,
    hash: Uint8Array = Buffer.alloc(0),
  ): bigint {
    unique += 1n;
    const head = Buffer.alloc(40);
    head.writeUInt32LE(40 + body.length, 0);
    head.writeUInt32LE(opcode, 4);
    head.writeBigUInt64LE(unique, 8);
    head.writeBigUInt64LE(file, 16);
    head.writeUInt32LE(node.user, 24);
    head.writeUInt32LE(node.user, 28);
    send(messages.request, Buffer.concat([head, body, hash]));
    return unique;
  }

  const ordered: (() => void)[] = [];
  // Each line begins with the number of the order that is done. Number 0 is none.
  createInterface(child.stdout).on('line', (line) => ordered[Number.parseInt(line, 10) - 1]?.());
  const node: FilesNode = {
    user: process.getuid!(),
    heartbeats: 0,
    ask: (opcode, file, body, take, hash) =>
      new Promise((resolve) => {
        tell(opcode, file, body, hash);
        waiting.set(unique, (answer) => {
          take?.(answer);
          resolve(answer);
        });
      }),
    tell,
    noteOpened: (file) => {
      const body = Buffer.alloc(8);
      body.writeBigUInt64LE(file);
      send(messages.opened, body);
    },
    send: (bytes) => void socket.write(bytes),
    order: (text) =>
      new Promise((resolve) => {
        child.stdin.write(`${ordered.push(resolve)} ${text}\n`);
      }),
    ended: once(child, 'close').then(([status]) => status as number | null),
    close: () => child.kill(),
  };
  return node;
}
