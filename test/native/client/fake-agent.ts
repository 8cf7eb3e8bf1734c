/**
 * A fake agent that exchanges frames with real clients over a Unix socket, as directed by the test.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { afterEach, beforeEach, expect } from 'vitest';
import type { Result } from '../../../src/core/result.ts';
import { decodeRequest, type Request } from '../../../src/core/wire/request.ts';
import { type Frame, PROTOCOL_VERSION } from '../../../src/core/wire/frame.ts';
import { createFrameLink, type FrameLink } from '../../../src/os/streams/frame-link.ts';
import { copyFrame } from '../../fixtures/runner.ts';
import { type Command, decodeCommand } from '../../fixtures/wire/command-codec.ts';
import { waitForExit } from './client.ts';

/** The agent's side of the connection to one client. */
export interface ClientConnection {
  send(frame: Frame): void;
  /** Waits for the next frame of this type, skipping others. */
  expect<T extends Frame['type']>(type: T): Promise<Extract<Frame, { type: T }>>;
  /** The frames received so far, in order, without HELLO and REQUEST. */
  readonly frames: readonly Frame[];
  readonly request: Request;
  readonly command: Command;
  readonly closed: Promise<void>;
  /** Closes the connection abruptly. */
  destroy(): void;
  /** The raw socket. Pause it to apply backpressure to the client. */
  readonly socket: Socket;
}

/** A listening fake agent. */
export interface FakeAgent {
  /** Waits for the next client whose request has arrived. */
  accept(): Promise<ClientConnection>;
  close(): Promise<void>;
}

/** The fake agent of the current test. */
export interface CurrentFakeAgent extends Pick<FakeAgent, 'accept'> {
  /** Lets the one command that `child` submits succeed, and returns its connection. */
  capture(child: ChildProcess): Promise<ClientConnection>;
}

/** Runs a new fake agent on the socket at `path` for each test of the file. */
export function useFakeAgent(path: string): CurrentFakeAgent {
  let agent: FakeAgent;
  beforeEach(async () => {
    agent = await startFakeAgent(path);
  });
  afterEach(() => agent.close());
  return {
    accept: () => agent.accept(),
    async capture(child) {
      const client = await agent.accept();
      client.send({ type: 'exited', status: 0 });
      expect(await waitForExit(child)).toMatchObject({ status: 0, stderr: '' });
      return client;
    },
  };
}

/** Starts a fake agent on the socket at `path`. It sends HELLO to each client by itself. */
export async function startFakeAgent(path: string): Promise<FakeAgent> {
  const clients = createQueue<ClientConnection>();
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    serve(socket, (client) => clients.push(client));
  });
  server.listen(path);
  await once(server, 'listening');
  return {
    accept: () => clients.shift(),
    async close() {
      for (const socket of sockets) socket.destroy();
      server.close();
      await once(server, 'close');
    },
  };
}

function serve(socket: Socket, onRequest: (client: ClientConnection) => void): void {
  const log = createFrameLog();
  let markClosed: () => void;
  const closed = new Promise<void>((resolve) => {
    markClosed = resolve;
  });

  function acceptRequest(fields: Uint8Array): void {
    const request = unwrap(decodeRequest(fields));
    onRequest({
      send: (reply) => link.send(1, reply),
      expect: log.expect,
      frames: log.frames,
      request,
      command: unwrap(decodeCommand(request.command)),
      closed,
      destroy: () => link.destroy(),
      socket,
    });
  }

  const link: FrameLink = createFrameLink(socket, socket, {
    onFrame(_job, frame) {
      if (frame.type === 'request') acceptRequest(frame.fields.slice());
      else if (frame.type !== 'hello') log.record(copyFrame(frame));
    },
    onClose: () => markClosed(),
  });
  link.send(0, { type: 'hello', version: PROTOCOL_VERSION, capabilities: 0 });
}

interface FrameLog extends Pick<ClientConnection, 'expect' | 'frames'> {
  record(frame: Frame): void;
}

function createFrameLog(): FrameLog {
  const frames: Frame[] = [];
  const expectations: { type: string; resolve: (frame: Frame) => void }[] = [];
  let next = 0;

  function resolveExpectations(): void {
    while (expectations.length > 0 && next < frames.length) {
      const frame = frames[next]!;
      next += 1;
      if (frame.type === expectations[0]!.type) expectations.shift()!.resolve(frame);
    }
  }

  return {
    frames,
    record(frame) {
      frames.push(frame);
      resolveExpectations();
    },
    expect: (type) =>
      new Promise((resolve) => {
        expectations.push({ type, resolve: resolve as (found: Frame) => void });
        resolveExpectations();
      }),
  };
}

function unwrap<T>(decoded: Result<T>): T {
  if (!decoded.ok) throw new Error(decoded.reason);
  return decoded.value;
}

function createQueue<T>(): { push(item: T): void; shift(): Promise<T> } {
  const items: T[] = [];
  const consumers: ((item: T) => void)[] = [];
  return {
    push(item) {
      const consumer = consumers.shift();
      if (consumer) consumer(item);
      else items.push(item);
    },
    shift() {
      const item = items.shift();
      return item === undefined
        ? new Promise((resolve) => consumers.push(resolve))
        : Promise.resolve(item);
    },
  };
}
