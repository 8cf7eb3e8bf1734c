/** Attacks the agent's socket forwarding at the protocol level, in place of the syscall broker. */
import { once } from 'node:events';
import { linkSync, mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { type AddressInfo, createServer, type ListenOptions, type Socket } from 'node:net';
import { constants, machine } from 'node:os';
import { dirname } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { SocketPolicy } from '../../../src/agent/sockets/policy.ts';
import { startSocketForwarding } from '../../../src/agent/sockets/socket-forwarding.ts';
import { createFrameLink } from '../../../src/os/streams/frame-link.ts';
import { DATA_BYTES_MAX, type Frame } from '../../../src/core/wire/frame.ts';
import { endpointFlags, type SocketRequest } from '../../../src/core/wire/sockets.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../program.ts';
import { preloadAddon } from '../../fixtures/addon.ts';

const { EACCES } = constants.errno;
const deadline = { timeout: 30_000, interval: 5 };
const relayScript = `const stdin = new net.Socket({ fd: 0 });
  stdin.pipe(net.connect(process.argv[1])).pipe(stdin)`;

beforeAll(() => {
  preloadAddon();
  // The agent looks for its native programs beside its script.
  const directory = createTemporaryDirectory();
  symlinkSync(dirname(findNativeProgram('dsh-files')), `${directory}/${machine()}`);
  process.argv[1] = `${directory}/agent.cjs`;
});

test('a refused socket stays refused under every name', async () => {
  const { directory, request } = await startNode();
  const secret = await listen({ path: `${directory}/other/secret` });
  await listen({ path: `${directory}/project/app` });
  const connectTo = (path: string) =>
    request({ flags: endpointFlags.unix, path: `${directory}/${path}` });
  expect(await connectTo('project/app')).toBe(0);
  symlinkSync('../other/secret', `${directory}/project/symlink`);
  for (const path of ['other/secret', 'project/../other/secret', 'project/symlink']) {
    expect(await connectTo(path)).toBe(EACCES);
  }
  expect(secret.connections).toEqual([]);
  linkSync(`${directory}/other/secret`, `${directory}/project/link`);
  renameSync(`${directory}/project/link`, `${directory}/project/app`);
  renameSync(`${directory}/other`, `${directory}/project/moved`);
  symlinkSync('project/moved', `${directory}/other`);
  for (const path of ['project/app', 'project/moved/secret']) {
    expect(await connectTo(path)).toBe(EACCES);
  }
  await expect
    .poll(() => secret.connections.map((each) => each.closed && each.bytesRead), deadline)
    .toEqual([0, 0]);
});

test.for(['secret', '.'])(
  'replacing a named path with a link to %s permits nothing',
  async (target) => {
    const directory = createTemporaryDirectory();
    const { request } = await startNode({ paths: [`${directory}/named`] });
    await listen({ path: `${directory}/secret` });
    symlinkSync(target, `${directory}/named`);
    expect(await request({ flags: endpointFlags.unix, path: `${directory}/secret` })).toBe(EACCES);
  },
);

test('an abstract socket is out of reach', async () => {
  const { directory, request } = await startNode();
  const path = `\0${directory}/project/abstract`;
  await listen({ path });
  expect(await request({ flags: endpointFlags.unix, path })).not.toBe(0);
});

test("a port is reachable only under a running command's policy", async () => {
  const [named, refused] = [await listen(), await listen()];
  const { forwarding, request } = await startNode({
    isRoot: true,
    ports: [[named.port, named.port]],
  });
  expect(await request({ port: named.port })).toBe(0);
  for (const flags of [0, 1, 2, 3, 8, 16, 251]) {
    expect(await request({ port: refused.port, flags })).toBe(EACCES);
  }
  expect(await request({ type: 'listen', port: refused.port })).toBe(EACCES);
  for (const commandId of [0, 2]) {
    expect(await request({ port: named.port, commandId })).toBe(EACCES);
  }
  await forwarding.removeCommand(1);
  expect(await request({ port: named.port })).toBe(EACCES);
  expect(refused.connections).toEqual([]);
});

test('data beyond the credit resets the connection', async () => {
  const { port, server } = await listen();
  server.on('connection', (socket) => socket.pause());
  const { request, link, received } = await startNode();
  await request({ port });
  const bytes = new Uint8Array(DATA_BYTES_MAX);
  for (let count = 0; count < 1000; count += 1) link.send(1, { type: 'data', stream: 0, bytes });
  await expect.poll(() => received.get('1 reset'), deadline).toBeDefined();
});

async function startNode(changes: Partial<SocketPolicy> = {}) {
  const directory = createTemporaryDirectory();
  for (const name of ['project', 'other']) mkdirSync(`${directory}/${name}`);
  const { server } = await listen({ path: `${directory}/stream` });
  const forwarding = await startSocketForwarding({
    argv: [process.execPath, '-e', relayScript, `${directory}/stream`],
    nodePatterns: [],
    awaitWrites: () => Promise.resolve(),
    async flushInvalidations() {},
  });
  onTestFinished(forwarding.destroy);
  const [socket] = (await once(server, 'connection')) as [Socket];
  const received = new Map<string, Frame>();
  const link = createFrameLink(socket, socket, {
    onFrame(id, frame) {
      received.set(`${id} ${frame.type}`, frame);
      if (frame.type === 'ping') link.send(id, { type: 'pong' });
    },
    onClose() {},
  });
  await forwarding.obstacle;
  const defaults = {
    mode: 'default',
    ports: [],
    paths: [],
    isRoot: false,
    home: '/home/ann',
  } as const;
  forwarding.addCommand(1, {
    option: defaults,
    getPolicy: () => ({
      ...defaults,
      directories: [`${directory}/project`],
      sshAgentPath: undefined,
      ...changes,
    }),
    notify() {},
    async onRefusal() {},
    aliases: [],
  });
  let lastId = -1;

  /** Sends data without waiting for permission, and returns the request's result. */
  async function request(fields: Partial<SocketRequest>): Promise<number> {
    lastId += 2;
    const id = lastId;
    link.send(id, {
      type: 'connect',
      commandId: 1,
      flags: 1,
      port: 0,
      inode: 0,
      path: '',
      ...fields,
    });
    link.send(id, { type: 'data', stream: 0, bytes: Buffer.from('attack') });
    await expect.poll(() => received.get(`${id} socket-result`), deadline).toBeDefined();
    return (received.get(`${id} socket-result`) as { errno: number }).errno;
  }

  return { directory, forwarding, link, received, request };
}

async function listen(options: ListenOptions = { host: '127.0.0.1', port: 0 }) {
  const connections: Socket[] = [];
  const server = createServer((socket) => connections.push(socket.on('error', () => {}).resume()));
  await once(server.listen(options), 'listening');
  onTestFinished(() => {
    for (const socket of connections) socket.destroy();
    server.close();
  });
  return { server, connections, port: (server.address() as AddressInfo).port };
}
