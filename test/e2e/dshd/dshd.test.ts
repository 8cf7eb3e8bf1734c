/** Tests the dshd program: options, configuration errors, daemonization and misbehaving clients. */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { defaultConstraints } from '../../../src/core/wire/constraints.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { type CommandResult, runCommand } from '../../../tools/lab/run-command.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { reserveLoopbackNetwork, type Network, ports } from '../../../tools/lab/network.ts';
import { isAlive, readProcess } from '../../../tools/lab/process-table.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';

const program = join(projectDirectory, 'dist/dshd.js');
let directory: string;
let network: Network;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'dshd-'));
  network = await reserveLoopbackNetwork(1);
});

afterEach(async () => {
  await network.release();
  rmSync(directory, { recursive: true });
});

function dshd(...args: readonly string[]): Promise<CommandResult> {
  const listenArgs = ['--listen', network.address(1), '--socket', join(directory, 'dshd.sock')];
  return runCommand([process.execPath, program, ...listenArgs, ...args]);
}

async function terminate(pid: number, signal = 'SIGTERM'): Promise<void> {
  const identity = readProcess(pid)!;
  process.kill(pid, signal);
  await waitUntil(`process ${pid} to exit`, () => !isAlive(identity));
}

describe('dshd with invalid input', () => {
  const clusterFiles: [text: string, message: RegExp][] = [
    ['h1\nh2 fast\n', /cluster, line 2: weight 'fast': expected a number above 0, as in/],
    ['h1 1 1 1\n', /cluster, line 1: '1': expected at most two weights/],
    ['h1\nh1\n', /cluster, line 2: node 'h1' is listed twice, first on line 1/],
    ['h1 color=red\n', /line 1: attribute 'color': expected one of address, ssh, hostname, cpus/],
  ];
  test.each(clusterFiles)('rejects the cluster file %j', async (content, message) => {
    writeFileSync(join(directory, 'cluster'), content);
    const result = await dshd('-f', join(directory, 'cluster'));
    expect(result).toMatchObject({ status: 1, stdout: '' });
    expect(result.stderr).toMatch(/^dshd: .*\n$/);
    expect(result.stderr).toMatch(message);
  });

  const commandLines: [args: string[], status: number, message: RegExp][] = [
    [['--color'], 2, /unknown option '--color'.*; see dshd --help/],
    [['-t', 'http'], 2, /--status-port.*'http'.*: expected an integer from 1 to 65535/],
    [['-r', '70000'], 2, /--best-port.*'70000'/],
    [['--http-port', '70000'], 2, /--http-port.*'70000'.*: expected an integer from 0 to 65535/],
    [['-f'], 2, /--file <FILE>' argument missing/],
    [['cluster'], 2, /too many arguments/],
    [['--listen', 'bogus'], 2, /--listen.*'bogus'.*: expected an IP address/],
    [['--socket', ''], 2, /--socket.*''.*: expected a value/],
    [['-f', '/dev/zero'], 1, /cannot read cluster file \/dev\/zero: longer than 16 MiB/],
    [['-f', '/nonexistent'], 1, /cannot read cluster file \/nonexistent: no such file/],
    [['--policy', 'best'], 1, /--policy 'best': expected one of fresh, loadavg, or the path/],
    [['--policy', '/dev/null'], 1, /--policy '\/dev\/null': /],
    [['--path.procfs', '/nonexistent'], 1, /dshd needs a mounted \/proc/],
    [['--listen', '192.0.2.1'], 1, /192.0.2.1|UDP port 8181: address not available/],
    [['--socket', '/proc/dshd.sock'], 1, /socket \/proc\/dshd.sock/],
    [['--key', '/nonexistent'], 1, /cannot read key file \/nonexistent: no such file/],
    [
      ['--key', '/dev/null'],
      1,
      /key file \/dev\/null: other users have access \(mode 0666\): chmod 600/,
    ],
    [['--auth', 'key'], 2, /--auth.*'key'.*: allowed choices are none/],
    [['--auth', 'none', '--key', 'k'], 2, /--auth.* cannot be used with option '--key/],
    [['keygen'], 2, /keygen does not accept daemon options/],
    [['--pid-file', '/nonexistent/pid'], 1, /cannot write pid file/],
  ];
  test.each(commandLines)('rejects the arguments %j', async (args, status, message) => {
    const result = await dshd(...args);
    expect(result).toMatchObject({ status, stdout: '' });
    expect(result.stderr).toMatch(/^dshd: [^\n]*\n$/);
    expect(result.stderr).toMatch(message);
    expect(readdirSync(directory)).toEqual([]);
  });
});

describe('dshd in the background', () => {
  test('daemonizes after setup, prints its PID and exits cleanly on SIGTERM', async () => {
    const started = await dshd('-b', '-p', '--pid-file', join(directory, 'pid'));
    expect(started).toMatchObject({ status: 0, stderr: '' });
    const pid = Number(started.stdout);
    expect(readFileSync(join(directory, 'pid'), 'utf8')).toBe(`${pid}\n`);
    const files = ['dshd.sock', 'dshd.sock.admin', 'dshd.sock.epoch', 'dshd.sock.ssh', 'pid'];
    expect(readdirSync(directory).toSorted()).toEqual(files);
    await terminate(pid);
    // The epoch file persists, so that the next start has a later epoch even if the clock goes
    // backwards.
    expect(readdirSync(directory)).toEqual(['dshd.sock.epoch']);
  });

  test('does not reuse job IDs after a crash or a restart', async () => {
    const request = JSON.stringify({ op: 'place', id: 1, constraints: defaultConstraints });
    const replies: unknown[] = [];
    for (const signal of ['SIGKILL', 'SIGTERM', 'SIGTERM']) {
      const pid = Number((await dshd('-b', '-p', '--state-dir', directory)).stdout);
      const reply = await text(connect(join(directory, 'dshd.sock')).end(`${request}\n`));
      await terminate(pid, signal);
      replies.push(JSON.parse(reply));
    }
    expect(replies).toMatchObject([{ job: 1 }, { job: 1001 }, { job: 2001 }]);
  });

  test('reports the port or socket conflict with a running daemon and leaves that daemon running', async () => {
    const pid = Number((await dshd('-b', '-p')).stdout);
    const second = await dshd('-b', '-p');
    expect(second).toMatchObject({ status: 1, stdout: '' });
    expect(second.stderr).toMatch(
      /^dshd: cannot use UDP port 8181 of [0-9.]+: address already in use: .*--udp-port/,
    );
    const third = await dshd('--udp-port', '18181');
    expect(third.stderr).toMatch(/^dshd: .*dshd.sock.ssh: another dshd is listening on it/);
    await terminate(pid);
  });

  test('exits on an unexpected error, so that it can be restarted in a clean state', async () => {
    const policy = join(directory, 'late.mjs');
    writeFileSync(
      policy,
      'setTimeout(() => { throw new Error("late"); }, 2000);\nexport default () => 1;\n',
    );
    const result = await dshd('--policy', policy);
    expect(result.status).toBe(3);
    expect(result.stderr).toContain('exiting after an unexpected error: Error: late\n');
  });

  test('logs the stack of a failed task, and the cause of a crash', async () => {
    const policy = join(directory, 'causes.mjs');
    const fail = 'Promise.reject(new Error("task")); setTimeout(() => { throw error; });';
    const error = 'const error = new Error("outer", { cause: new Error("inner") });';
    writeFileSync(policy, `${error} setTimeout(() => { ${fail} }, 2000); export default () => 1;`);
    const { stderr } = await dshd('--policy', policy);
    expect(stderr).toMatch(/Error: task\n +at .*Caused by: Error: inner\n +at /s);
  });

  test('starts despite the stale socket of a killed daemon', async () => {
    const pid = Number((await dshd('-b', '-p')).stdout);
    const identity = readProcess(pid)!;
    process.kill(pid, 'SIGKILL');
    await waitUntil('the daemon to exit', () => !isAlive(identity));
    expect(existsSync(join(directory, 'dshd.sock'))).toBe(true);
    const next = await dshd('-b', '-p');
    expect(next).toMatchObject({ status: 0, stderr: '' });
    await terminate(Number(next.stdout));
  });
});

describe('the TCP ports of dshd', () => {
  let lab: Lab;
  const clients: Socket[] = [];

  beforeEach(async () => {
    lab = await startLabWithoutSsh({ hosts: 2 });
  });

  afterEach(async () => {
    for (const client of clients.splice(0)) client.destroy();
    await lab.close();
  });

  function open(port: number): Socket {
    const client = connect({ port, host: lab.host('h1').address });
    client.on('error', () => {});
    clients.push(client);
    return client;
  }

  function readAll(client: Socket): Promise<string> {
    return text(client);
  }

  test.each([ports.status, ports.best])(
    'serve 1,000 concurrent clients on port %i',
    async (port) => {
      const texts = await Promise.all(Array.from({ length: 1000 }, () => readAll(open(port))));
      for (const lines of texts) expect(lines).toMatch(/^h[12] ok /);
    },
  );

  test('keep serving while other clients stay idle, send garbage or never read', async () => {
    const memoryBytes = residentBytes(lab.host('h1').pid('dshd'));
    const garbage = Buffer.alloc(65_536, 'garbage\n');
    for (let index = 0; index < 300; index += 1) {
      open(ports.status).pause();
      open(ports.best).write(garbage);
      open(ports.status).write('GET / HTTP/1.0\r\n\r\n');
    }
    const lines = await readAll(open(ports.status));
    expect(lines.split('\n')).toHaveLength(3);
    expect(residentBytes(lab.host('h1').pid('dshd')) - memoryBytes).toBeLessThan(64 * 2 ** 20);
    // dshd disconnects such clients after at most five seconds.
    await waitUntil('all sockets of the daemon to be closed', () => {
      const pid = lab.host('h1').pid('dshd');
      return readdirSync(`/proc/${pid}/fd`).length < 40;
    });
  });
});

describe('the original test clients', { tags: ['netcat-openbsd', 'telnet'] }, () => {
  test('nc and telnet print the response and exit', async () => {
    const lab = await startLabWithoutSsh({ hosts: 2 });
    try {
      const { address } = lab.host('h1');
      const nc = await runCommand(['nc', address, String(ports.status)]);
      // On a busy host, a peer may briefly be reported as down.
      expect(nc.stdout).toMatch(/^h[12] (ok|down) .*\nh[12] (ok|down) .*\n$/);
      // telnet also exits at EOF on stdin, so stdin stays open.
      const telnet = spawn('telnet', [address, String(ports.best)]);
      expect(await text(telnet.stdout)).toMatch(/^h[12] ok /m);
      expect(await text(telnet.stderr)).toContain('closed by foreign host');
    } finally {
      await lab.close();
    }
  });
});

function residentBytes(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(/VmRSS:\s+(\d+)/.exec(status)![1]) * 1024;
}
