/** Tests the control socket client against a scripted daemon. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { CONTROL_REPLY_BYTES_MAX, type ControlReply } from '../../../../src/core/wire/control.ts';
import type { JobConstraints } from '../../../../src/core/wire/constraints.ts';
import {
  connectDaemon,
  type DaemonLink,
  daemonSocketPaths,
} from '../../../../src/clients/daemon/control-client.ts';

const constraints: JobConstraints = { only: [], exclude: [], cpus: 1, memoryBytes: 0 };

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'dsh-control-'));
});
afterEach(() => {
  vi.useRealTimers();
  rmSync(directory, { recursive: true });
});

interface Peer {
  readonly path: string;
  readonly link: DaemonLink;
  readonly socket: Socket;
  /** Resolves with the next chunk that arrives, as text. */
  read(): Promise<string>;
  reply(reply: ControlReply): void;
}

/** Starts a fake daemon that the test controls, and connects to it. */
async function startPeer(name = 'dshd.sock'): Promise<Peer> {
  const path = join(directory, name);
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(path, resolve));
  const connection = new Promise<Socket>((resolve) => server.once('connection', resolve));
  const link = await connectDaemon([join(directory, 'none'), path]);
  const socket = await connection;
  socket.on('error', () => {});
  onTestFinished(() => {
    socket.destroy();
    server.close();
  });
  return {
    path,
    link: link!,
    socket,
    read: () => new Promise((resolve) => socket.once('data', (chunk) => resolve(String(chunk)))),
    reply: (reply) => void socket.write(`${JSON.stringify(reply)}\n`),
  };
}

describe('socket discovery', () => {
  test('tries the single-user socket before the system-wide one, or only DSH_SOCKET if it is set', () => {
    const singleUser = `/tmp/dsh-${process.getuid!()}/dshd.sock`;
    expect(daemonSocketPaths({})).toEqual([singleUser, '/run/dsh/dshd.sock']);
    expect(daemonSocketPaths({ DSH_SOCKET: '' })).toEqual([singleUser, '/run/dsh/dshd.sock']);
    expect(daemonSocketPaths({ DSH_SOCKET: '/x' })).toEqual(['/x']);
  });

  test('connects to the first path at which a daemon listens', async () => {
    expect((await startPeer()).link.path).toBe(join(directory, 'dshd.sock'));
  });

  test('returns undefined if no daemon listens', async () => {
    const file = join(directory, 'file');
    writeFileSync(file, '');
    expect(await connectDaemon([file, join(directory, 'none')])).toBeUndefined();
  });
});

test('responses to concurrent requests may arrive in any order', async () => {
  const { link, read, reply } = await startPeer();
  const responses = [link.place(constraints), link.nodes(), link.place(constraints)];
  const lines = (await read()).trimEnd().split('\n');
  const requests = lines.map((line) => JSON.parse(line) as { id: number; op: string });
  expect(requests.map(({ op }) => op)).toEqual(['place', 'nodes', 'place']);
  reply({ id: requests[2]!.id, op: 'refused', reason: 'third' });
  reply({ id: requests[1]!.id, op: 'nodes', nodes: [] });
  reply({ id: requests[0]!.id, op: 'refused', reason: 'first' });
  expect(await Promise.all(responses)).toMatchObject([
    { reason: 'first' },
    [],
    { reason: 'third' },
  ]);
});

test('messages from one event loop iteration are sent in one write, even just before closing', async () => {
  const { link, read } = await startPeer();
  link.notify({ op: 'started', job: 1 });
  link.notify({ op: 'unreachable', job: 2 });
  link.notify({ op: 'finished', job: 3 });
  link.close();
  expect(await read()).toBe(
    '{"op":"started","job":1}\n{"op":"unreachable","job":2}\n{"op":"finished","job":3}\n',
  );
});

describe('a missing response', () => {
  test('is an error after the timeout, and a late reservation is released', async () => {
    const { path, link, read, reply } = await startPeer();
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    const rejection = expect(link.place(constraints)).rejects.toThrow(
      `dshd at ${path} did not respond within 10s`,
    );
    const { id } = JSON.parse(await read()) as { id: number };
    vi.advanceTimersByTime(10_000);
    await rejection;
    const next = read();
    reply({ id, op: 'placed', job: 9, node: 'h2', destination: 'h2', isLocal: false });
    expect(await next).toBe('{"op":"finished","job":9}\n');
  });

  test('is an immediate error when the daemon dies', async () => {
    const { path, link, read, socket } = await startPeer();
    const closed = new Promise<void>((resolve) => link.onClose(resolve));
    const rejection = expect(link.place(constraints)).rejects.toThrow(
      `dshd at ${path}: the connection was closed`,
    );
    await read();
    socket.destroy();
    await rejection;
    await closed;
    await expect(link.nodes()).rejects.toThrow('the connection was closed');
  });
});

describe('a peer that violates the protocol causes an error', () => {
  test.each([
    ['invalid JSON', 'HTTP/1.1 400 Bad Request\n', 'invalid response: HTTP/1.1 400 Bad Request'],
    ['JSON that is not an object', '7\n', 'invalid response: 7'],
    [
      'an overlong line',
      'x'.repeat(CONTROL_REPLY_BYTES_MAX + 1),
      `a line of more than ${CONTROL_REPLY_BYTES_MAX} bytes`,
    ],
    ['an error without a request ID', '{"op":"error","reason":"no"}\n', 'request rejected: no'],
    [
      'a response of the wrong type',
      '{"op":"nodes","id":1,"nodes":[]}\n',
      'unexpected response nodes; expected placed or',
    ],
  ])('%s', async (_case, bytes, message) => {
    const { link, read, socket } = await startPeer();
    // On a loaded host, transferring that line may take longer than the response timeout.
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    const rejection = expect(link.place(constraints)).rejects.toThrow(message);
    await read();
    socket.write(bytes);
    await rejection;
  });
});
