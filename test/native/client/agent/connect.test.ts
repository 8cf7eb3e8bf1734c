/** Tests how the client starts an agent, and how it handles sandboxes and unusable sockets. */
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
import { publicNodeJs } from '../../../fixtures/public-nodejs.ts';
import { unprivileged } from '../../../fixtures/temporary-directory.ts';
import { type ClientResult, waitForExit, prepareClient } from '../client.ts';
import { killAgents, findAgents } from '../running-agents.ts';

const dsh = await prepareClient();

describe('without a running agent', () => {
  test('starts one in its own session, with a minimal environment', async () => {
    const socketPath = join(dsh.directory, 'one.sock');
    const ciVariables = { RUNNER_TRACKING_ID: 'github_1', JENKINS_NODE_COOKIE: 'a' };
    const env = { DSH_AGENT: socketPath, ...ciVariables };
    const child = dsh.start(['-q', 'echo', 'hello'], { env });
    try {
      expect(await waitForExit(child)).toEqual({
        status: 0,
        signal: null,
        stdout: 'hello\n',
        stderr: '',
      });
      const [pid] = findAgents(socketPath);
      const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ')[1]!.split(' ');
      expect(Number(fields[6 - 3])).toBe(pid);
      // The agent must not inherit the caller's environment. Otherwise, at the end of a CI job, the
      // CI system would kill the agent, and with it the commands of other callers.
      const variables = readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0').filter(Boolean);
      const names = variables.map((entry) => entry.split('=')[0]!);
      expect(names.filter((name) => !/^(?:DSH_\w+|HOME)$/.test(name))).toEqual([]);
    } finally {
      expect(killAgents(socketPath)).toBe(1);
    }
  });

  test('starts one for a user who is not in the user database', { tags: ['root'] }, async () => {
    const directory = mkdtempSync(join(dsh.directory, 'user-'));
    const uid = 54_323;
    chownSync(directory, uid, uid);
    const socketPath = join(directory, 'agent.sock');
    const env = { ...dsh.environment, DSH_AGENT: socketPath };
    const child = spawn(dsh.path, ['-q', 'id', '-u'], { cwd: '/', env, uid, gid: uid });
    expect(await waitForExit(child)).toMatchObject({ stdout: `${uid}\n`, stderr: '' });
    expect(killAgents(socketPath)).toBe(1);
  });

  test('concurrent clients share one agent', async () => {
    const socketPath = join(dsh.directory, 'many.sock');
    const children = Array.from({ length: 24 }, (_, index) =>
      dsh.start(['-q', 'echo', String(index)], { env: { DSH_AGENT: socketPath } }),
    );
    try {
      const results = await Promise.all(children.map(waitForExit));
      expect(results).toEqual(
        children.map((_, index) => ({ status: 0, signal: null, stdout: `${index}\n`, stderr: '' })),
      );
    } finally {
      expect(killAgents(socketPath)).toBe(1);
    }
  });

  test('replaces a stale socket', async () => {
    const socketPath = join(dsh.directory, 'dead.sock');
    const script = `const s = require('net').createServer().listen('${socketPath}', () => process.kill(process.pid, 9))`;
    await waitForExit(dsh.shell(`node -e "${script}"`));
    expect(readdirSync(dsh.directory)).toContain('dead.sock');
    const child = dsh.start(['-q', 'true'], { env: { DSH_AGENT: socketPath } });
    try {
      expect(await waitForExit(child)).toMatchObject({ status: 0, stderr: '' });
    } finally {
      expect(killAgents(socketPath)).toBe(1);
    }
  });

  test('starts one if the previous agent closes the connection before HELLO', async () => {
    const socketPath = join(dsh.directory, 'closing.sock');
    const server = createServer((socket) => {
      server.close();
      socket.destroy();
    });
    await once(server.listen(socketPath), 'listening');
    const child = dsh.start(['-q', 'echo', 'ran'], { env: { DSH_AGENT: socketPath } });
    try {
      expect(await waitForExit(child)).toMatchObject({ status: 0, stdout: 'ran\n', stderr: '' });
    } finally {
      expect(killAgents(socketPath)).toBe(1);
    }
  });

  test('reports why an agent exited at startup', async () => {
    // The final path fits into a socket address, but the temporary path before the rename does not.
    const directory = join(dsh.directory, 'x'.repeat(105 - dsh.directory.length - 1));
    mkdirSync(directory);
    const socketPath = join(directory, 's');
    const child = dsh.start(['true'], { env: { DSH_AGENT: socketPath } });
    const { status, stderr } = await waitForExit(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(
      /^dsh: the agent did not start: the socket path .* has 113 bytes; .*\n$/,
    );
    expect(findAgents(socketPath)).toEqual([]);
  });

  test('detects an agent that exited but was not reaped', {
    tags: ['privileged-namespaces'],
  }, async () => {
    const socketPath = join(dsh.directory, 'unreaped.sock');
    // dsh runs as PID 1, as in a container.
    const script = `exec unshare --pid --fork --mount-proc ${withRuntime(dsh.path, 'false')} true`;
    expect(await waitForExit(dsh.shell(script, { env: { DSH_AGENT: socketPath } }))).toMatchObject({
      status: 125,
      stderr: 'dsh: the agent did not start: it exited immediately\n',
    });
  });

  test('starts a new agent if the previous agent hangs and the client that started it was killed', async () => {
    const socketPath = join(dsh.directory, 'hanging.sock');
    const env = { ...dsh.environment, DSH_AGENT: socketPath };
    const directory = join(dirname(dsh.path), '..', 'hanging');
    mkdirSync(directory);
    copyFileSync(dsh.path, join(directory, 'dsh'));
    writeFileSync(join(directory, 'node'), '#!/bin/sh\nkill -STOP $$\n', { mode: 0o755 });
    const caller = spawn(join(directory, 'dsh'), ['true'], { env });
    await eventually(() => expect(findAgents(socketPath)).toHaveLength(1));
    const [hanging] = findAgents(socketPath);
    caller.kill('SIGKILL');
    await once(caller, 'exit');
    try {
      expect(await waitForExit(dsh.start(['-q', 'true'], { env }))).toMatchObject({ status: 0 });
    } finally {
      process.kill(hanging!, 'SIGKILL');
      killAgents(socketPath);
    }
  });

  test('reports a lock file that cannot be created', async () => {
    const socketPath = join(dsh.directory, 'none', 'agent.sock');
    const child = dsh.start(['true'], { env: { DSH_AGENT: socketPath } });
    const { status, stderr } = await waitForExit(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(/^dsh: cannot start the agent: .*none.*: no such file or directory\n$/i);
  });
});

describe('in a sandbox', () => {
  const directory = join(dsh.directory, 'sandbox');
  const closed = join(directory, 'closed.sock');
  const server = createServer();
  beforeAll(async () => {
    mkdirSync(directory);
    await once(server.listen(closed), 'listening');
    chmodSync(closed, 0);
    chmodSync(directory, 0o555);
  });
  afterAll(() => {
    chmodSync(directory, 0o755);
    server.close();
  });

  function run(agent: string, ...args: readonly string[]): Promise<ClientResult> {
    const env = { ...dsh.environment, DSH_AGENT: agent };
    return waitForExit(spawn(dsh.path, args, { cwd: '/', env, ...unprivileged }));
  }

  test.each([
    [
      'connecting to the socket',
      closed,
      /^dsh: cannot connect to the agent at .*: Permission denied; running locally\n$/,
    ],
    [
      'creating a file',
      join(directory, 'new.sock'),
      /^dsh: cannot start the agent: .*; running locally\n$/,
    ],
  ])('that forbids %s, the command runs locally', async (_, agent, notice) => {
    const result = await run(agent, 'sh', '-c', 'echo ran; exit 3');
    expect(result).toMatchObject({ status: 3, stdout: 'ran\n' });
    expect(result.stderr).toMatch(notice);
    expect((await run(agent, '-q', 'true')).stderr).toBe('');
  });

  test.each([['-H', 'h2'], ['--wait'], ['--gpus', '1'], ['--fallback=fail']])(
    'a command with %s does not run',
    async (...options) => {
      const result = await run(closed, ...options, 'echo', 'ran');
      expect(result).toMatchObject({ status: 125, stdout: '' });
      expect(result.stderr).toMatch(
        /^dsh: cannot connect to the agent at .*: Permission denied; in a sandbox, .*\n$/,
      );
    },
  );
});

describe('a listener that is not a compatible agent', () => {
  const otherHello: Frame = { type: 'hello', version: PROTOCOL_VERSION + 1, capabilities: 0 };

  /** Starts a server at `path` that sends `greeting` on every connection. */
  async function startGreeter(path: string, greeting: Uint8Array | string): Promise<Server> {
    const server = createServer((socket) => {
      socket.on('error', () => {});
      socket.write(greeting);
    });
    await once(server.listen(path), 'listening');
    return server;
  }

  test.each([
    ['sends another protocol version', encodeFrame(0, otherHello)],
    ['does not start with HELLO', '\0\0\0\0\0\0\0\0\x13'],
    ['does not send frames', 'HTTP/1.1 400\r\n'],
  ])('is rejected if it %s', async (_, greeting) => {
    const socketPath = join(dsh.directory, 'other.sock');
    const server = await startGreeter(socketPath, greeting);
    const child = dsh.start(['true'], { env: { DSH_AGENT: socketPath } });
    const { status, stderr } = await waitForExit(child);
    server.close();
    expect(status).toBe(125);
    const reason = `expected a dsh agent at ${socketPath}, but another program responded`;
    expect(stderr).toBe(`dsh: ${reason}\n`);
  });

  test('does not interfere if it is the agent of another dsh version', async () => {
    const directory = join(dsh.environment['XDG_RUNTIME_DIR']!, 'dsh');
    mkdirSync(directory, { mode: 0o700 });
    const server = await startGreeter(
      join(directory, `agent-${PROTOCOL_VERSION + 1}.sock`),
      encodeFrame(0, otherHello),
    );
    // Without DSH_AGENT, the client would use this user's real runtime history.
    const env = { DSH_AGENT: undefined };
    const child = dsh.start(['-q', 'echo', 'hello'], { env });
    try {
      expect(await waitForExit(child)).toMatchObject({ status: 0, stdout: 'hello\n', stderr: '' });
    } finally {
      server.close();
      expect(killAgents(join(directory, `agent-${PROTOCOL_VERSION}.sock`))).toBe(1);
    }
  });
});

describe('an unusable socket path', () => {
  test('is rejected if it is too long', async () => {
    const socketPath = join(dsh.directory, 'x'.repeat(108));
    const child = dsh.start(['true'], { env: { DSH_AGENT: socketPath } });
    const { status, stderr } = await waitForExit(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(
      /^dsh: the socket path .* has [0-9]+ bytes; at most 107 are possible\n$/,
    );
  });

  test('is rejected and left untouched if it is a regular file', async () => {
    const directory = mkdtempSync(join(dsh.directory, 'directory-'));
    const file = join(directory, 'file');
    writeFileSync(file, 'mine');
    const child = dsh.start(['true'], { env: { DSH_AGENT: file } });
    const { status, stderr } = await waitForExit(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(
      /^dsh: cannot connect to the agent at .*file: (Socket operation on non-socket|Not a socket)\n$/,
    );
    expect(readdirSync(directory)).toEqual(['file']);
    expect(readFileSync(file, 'utf8')).toBe('mine');
  });

  test("gets no data if another user's agent listens on it", { tags: ['root'] }, async () => {
    const socketPath = join(mkdtempSync(join(dsh.directory, 'directory-')), 'agent.sock');
    const output: Buffer[] = [];
    const script = `require('node:net').createServer((socket) => socket.on('data', () =>
      process.stdout.write('received'))).listen(process.argv[1], () => process.stdout.write('up'))`;
    chmodSync(dirname(socketPath), 0o777);
    const agent = spawn(publicNodeJs(), ['-e', script, socketPath], unprivileged);
    agent.stdout.on('data', (chunk: Buffer) => output.push(chunk));
    await once(agent.stdout, 'data');
    const child = dsh.start(['true'], { env: { DSH_AGENT: socketPath } });
    const { status, stderr } = await waitForExit(child);
    agent.kill();
    await once(agent, 'close');
    expect(status).toBe(125);
    expect(stderr).toMatch(/^dsh: cannot connect to the agent at .*: Address (already )?in use\n$/);
    expect(Buffer.concat(output).toString()).toBe('up');
  });

  test('is rejected if one of its components is a file', async () => {
    const file = join(dsh.directory, 'file');
    writeFileSync(file, '');
    const child = dsh.start(['true'], { env: { DSH_AGENT: `${file}/agent.sock` } });
    const { status, stderr } = await waitForExit(child);
    expect(status).toBe(125);
    expect(stderr).toMatch(/^dsh: cannot connect to the agent at .*file.*: not a directory\n$/i);
  });
});
