import { spawn } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type Server } from 'node:net';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Frame, PROTOCOL_VERSION } from '../../../../src/core/wire/frame.ts';
import { encodeFrame } from '../../../../src/core/wire/frame-codec.ts';
import { withRuntime } from '../../../fixtures/build-client.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import { publicNode } from '../../../fixtures/public-nodejs.ts';
import { unprivileged } from '../../../fixtures/temporary-directory.ts';
import { type ClientEnd, ending, prepareClient } from '../client.ts';
import { endAgents, findAgents } from '../running-agents.ts';

const dsh = await prepareClient();

describe('without an agent', () => {
  test('one is started, in the background and away from our directory', async () => {
    const socketPath = join(dsh.directory, 'one.sock');
    const ofJob = { RUNNER_TRACKING_ID: 'github_1', JENKINS_NODE_COOKIE: 'a' };
    const env = { DSH_AGENT: socketPath, ...ofJob };
    const child = dsh.start(['-q', 'echo', 'hello'], { env });
    try {
      expect(await ending(child)).toEqual({
        status: 0,
        signal: null,
        stdout: 'hello\n',
        stderr: '',
      });
      const [pid] = findAgents(socketPath);
      const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ')[1]!.split(' ');
      expect(Number(fields[6 - 3])).toBe(pid);
      // Else the end of a job of continuous integration would end the agent, and so other commands.
      const variables = readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0').filter(Boolean);
      const names = variables.map((entry) => entry.split('=')[0]!);
      expect(names.filter((name) => !/^(?:DSH_\w+|HOME)$/.test(name))).toEqual([]);
    } finally {
      expect(endAgents(socketPath)).toBe(1);
    }
  });

  test('one starts for a user who is in no user database', { tags: ['root'] }, async () => {
    const folder = mkdtempSync(join(dsh.directory, 'user-'));
    const uid = 54_323;
    chownSync(folder, uid, uid);
    const socketPath = join(folder, 'agent.sock');
    const env = { ...dsh.environment, DSH_AGENT: socketPath };
    const child = spawn(dsh.path, ['-q', 'id', '-u'], { cwd: '/', env, uid, gid: uid });
    expect(await ending(child)).toMatchObject({ stdout: `${uid}\n`, stderr: '' });
    expect(endAgents(socketPath)).toBe(1);
  });

  test('many that start at once share one', async () => {
    const socketPath = join(dsh.directory, 'many.sock');
    const children = Array.from({ length: 24 }, (_, index) =>
      dsh.start(['-q', 'echo', String(index)], { env: { DSH_AGENT: socketPath } }),
    );
    try {
      const ends = await Promise.all(children.map(ending));
      expect(ends).toEqual(
        children.map((_, index) => ({ status: 0, signal: null, stdout: `${index}\n`, stderr: '' })),
      );
    } finally {
      expect(endAgents(socketPath)).toBe(1);
    }
  });

  test('a socket that nobody listens to any more is replaced', async () => {
    const socketPath = join(dsh.directory, 'dead.sock');
    const script = `const s = require('net').createServer().listen('${socketPath}', () => process.kill(process.pid, 9))`;
    await ending(dsh.shell(`node -e "${script}"`));
    expect(readdirSync(dsh.directory)).toContain('dead.sock');
    const child = dsh.start(['-q', 'true'], { env: { DSH_AGENT: socketPath } });
    try {
      expect(await ending(child)).toMatchObject({ status: 0, stderr: '' });
    } finally {
      expect(endAgents(socketPath)).toBe(1);
    }
  });

  test('one that ends at once says why', async () => {
    // Its path fits into a socket's address, that of the socket before it is renamed does not.
    const folder = join(dsh.directory, 'x'.repeat(105 - dsh.directory.length - 1));
    mkdirSync(folder);
    const socketPath = join(folder, 's');
    const child = dsh.start(['true'], { env: { DSH_AGENT: socketPath } });
    const { status, stderr } = await ending(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(
      /^dsh: the agent did not start: the socket path .* has 113 bytes; .*\n$/,
    );
    expect(findAgents(socketPath)).toEqual([]);
  });

  test('one that ends says so though nobody reaps it', {
    tags: ['privileged-namespaces'],
  }, async () => {
    const socketPath = join(dsh.directory, 'unreaped.sock');
    // dsh is process 1, as in a container.
    const script = `exec unshare --pid --fork --mount-proc ${withRuntime(dsh.path, 'false')} true`;
    expect(await ending(dsh.shell(script, { env: { DSH_AGENT: socketPath } }))).toMatchObject({
      status: 125,
      stderr: 'dsh: the agent did not start: it ended at once\n',
    });
  });

  test('one that hangs does not hinder the next if its caller was killed', async () => {
    const socketPath = join(dsh.directory, 'hanging.sock');
    const env = { ...dsh.environment, DSH_AGENT: socketPath };
    const folder = join(dirname(dsh.path), '..', 'hanging');
    mkdirSync(folder);
    copyFileSync(dsh.path, join(folder, 'dsh'));
    writeFileSync(join(folder, 'node'), '#!/bin/sh\nkill -STOP $$\n', { mode: 0o755 });
    const caller = spawn(join(folder, 'dsh'), ['true'], { env });
    await eventually(() => expect(findAgents(socketPath)).toHaveLength(1));
    const [hanging] = findAgents(socketPath);
    caller.kill('SIGKILL');
    await once(caller, 'exit');
    try {
      expect(await ending(dsh.start(['-q', 'true'], { env }))).toMatchObject({ status: 0 });
    } finally {
      process.kill(hanging!, 'SIGKILL');
      endAgents(socketPath);
    }
  });

  test('one whose lock has no place says why', async () => {
    const socketPath = join(dsh.directory, 'none', 'agent.sock');
    const child = dsh.start(['true'], { env: { DSH_AGENT: socketPath } });
    const { status, stderr } = await ending(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(/^dsh: cannot start the agent: .*none.*: no such file or directory\n$/i);
  });
});

describe('in a sandbox', () => {
  const folder = join(dsh.directory, 'sandbox');
  const closed = join(folder, 'closed.sock');
  const server = createServer();
  beforeAll(async () => {
    mkdirSync(folder);
    await once(server.listen(closed), 'listening');
    chmodSync(closed, 0);
    chmodSync(folder, 0o555);
  });
  afterAll(() => {
    chmodSync(folder, 0o755);
    server.close();
  });

  function run(agent: string, ...words: readonly string[]): Promise<ClientEnd> {
    const env = { ...dsh.environment, DSH_AGENT: agent };
    return ending(spawn(dsh.path, words, { cwd: '/', env, ...unprivileged }));
  }

  test.each([
    [
      'a socket',
      closed,
      /^dsh: cannot connect to the agent at .*: Permission denied; running here\n$/,
    ],
    ['a new file', join(folder, 'new.sock'), /^dsh: cannot start the agent: .*; running here\n$/],
  ])('that forbids %s, the command runs here', async (_, agent, notice) => {
    const ended = await run(agent, 'sh', '-c', 'echo ran; exit 3');
    expect(ended).toMatchObject({ status: 3, stdout: 'ran\n' });
    expect(ended.stderr).toMatch(notice);
    expect((await run(agent, '-q', 'true')).stderr).toBe('');
  });

  test.each([['-H', 'h2'], ['--wait'], ['--gpus', '1'], ['--fallback=fail']])(
    'a command with %s does not run',
    async (...options) => {
      const ended = await run(closed, ...options, 'echo', 'ran');
      expect(ended).toMatchObject({ status: 125, stdout: '' });
      expect(ended.stderr).toMatch(
        /^dsh: cannot connect to the agent at .*: Permission denied; in a sandbox, .*\n$/,
      );
    },
  );
});

describe('a program that is none of our agents', () => {
  const otherHello: Frame = { type: 'hello', version: PROTOCOL_VERSION + 1, capabilities: 0 };

  /** Greets all who connect to that path. */
  async function startGreeter(path: string, greeting: Uint8Array | string): Promise<Server> {
    const server = createServer((socket) => {
      socket.on('error', () => {});
      socket.write(greeting);
    });
    await once(server.listen(path), 'listening');
    return server;
  }

  test.each([
    ['speaks another protocol', encodeFrame(0, otherHello)],
    ['has other manners', '\0\0\0\0\0\0\0\0\x13'],
    ['speaks no protocol at all', 'HTTP/1.1 400\r\n'],
  ])('%s', async (_, greeting) => {
    const socketPath = join(dsh.directory, 'other.sock');
    const server = await startGreeter(socketPath, greeting);
    const child = dsh.start(['true'], { env: { DSH_AGENT: socketPath } });
    const { status, stderr } = await ending(child);
    server.close();
    expect(status).toBe(125);
    const reason = `expected a dsh agent at ${socketPath}, but another program answers`;
    expect(stderr).toBe(`dsh: ${reason}\n`);
  });

  test('does not disturb if it is the agent of another version of dsh', async () => {
    const folder = join(dsh.environment['XDG_RUNTIME_DIR']!, 'dsh');
    mkdirSync(folder, { mode: 0o700 });
    const server = await startGreeter(
      join(folder, `agent-${PROTOCOL_VERSION + 1}.sock`),
      encodeFrame(0, otherHello),
    );
    const child = dsh.start(['-q', 'echo', 'hello'], { env: { DSH_AGENT: undefined } });
    try {
      expect(await ending(child)).toMatchObject({ status: 0, stdout: 'hello\n', stderr: '' });
    } finally {
      server.close();
      expect(endAgents(join(folder, `agent-${PROTOCOL_VERSION}.sock`))).toBe(1);
    }
  });
});

describe('places that cannot hold a socket', () => {
  test('a path that is too long', async () => {
    const socketPath = join(dsh.directory, 'x'.repeat(108));
    const child = dsh.start(['true'], { env: { DSH_AGENT: socketPath } });
    const { status, stderr } = await ending(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(
      /^dsh: the socket path .* has [0-9]+ bytes; at most 107 are possible\n$/,
    );
  });

  test('a path that is a file, which is left alone', async () => {
    const folder = mkdtempSync(join(dsh.directory, 'folder-'));
    const file = join(folder, 'file');
    writeFileSync(file, 'mine');
    const child = dsh.start(['true'], { env: { DSH_AGENT: file } });
    const { status, stderr } = await ending(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(
      /^dsh: cannot connect to the agent at .*file: (Socket operation on non-socket|Not a socket)\n$/,
    );
    expect(readdirSync(folder)).toEqual(['file']);
    expect(readFileSync(file, 'utf8')).toBe('mine');
  });

  test('an agent of somebody else', { tags: ['root'] }, async () => {
    const socketPath = join(mkdtempSync(join(dsh.directory, 'folder-')), 'agent.sock');
    const heard: Buffer[] = [];
    const script = `require('node:net').createServer((socket) => socket.on('data', () =>
      process.stdout.write('heard'))).listen(process.argv[1], () => process.stdout.write('up'))`;
    chmodSync(dirname(socketPath), 0o777);
    const agent = spawn(publicNode(), ['-e', script, socketPath], unprivileged);
    agent.stdout.on('data', (piece: Buffer) => heard.push(piece));
    await once(agent.stdout, 'data');
    const child = dsh.start(['true'], { env: { DSH_AGENT: socketPath } });
    const { status, stderr } = await ending(child);
    agent.kill();
    await once(agent, 'close');
    expect(status).toBe(125);
    expect(stderr).toMatch(/^dsh: cannot connect to the agent at .*: Address (already )?in use\n$/);
    expect(Buffer.concat(heard).toString()).toBe('up');
  });

  test('a path that leads through a file', async () => {
    const file = join(dsh.directory, 'file');
    writeFileSync(file, '');
    const child = dsh.start(['true'], { env: { DSH_AGENT: `${file}/agent.sock` } });
    const { status, stderr } = await ending(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(/^dsh: cannot connect to the agent at .*file.*: not a directory\n$/i);
  });
});
