/** Tests the lab's loopback tier and the `npm run lab` command. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import * as fc from 'fast-check';
import { afterEach, describe, expect, test } from 'vitest';
import type { Lab, LabOptions } from '../../../tools/lab/cluster.ts';
import { type CommandResult, runCommand } from '../../../tools/lab/run-command.ts';
import { formatExports, LAB_VARIABLE } from '../../../tools/lab/configuration.ts';
import { parseNodeNames } from '../../../tools/lab/dshd.ts';
import { startLabWithoutSsh, startLoopbackLab } from '../../../tools/lab/loopback.ts';
import {
  findByArguments,
  findByEnvironment,
  type ProcessIdentity,
} from '../../../tools/lab/process-table.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';

const labs: Lab[] = [];

async function start(options: LabOptions): Promise<Lab> {
  const lab = await startLoopbackLab(options);
  labs.push(lab);
  return lab;
}

afterEach(async () => {
  await Promise.all(labs.splice(0).map((lab) => lab.close()));
});

/**
 * Returns all processes that still refer to the lab's directory, including the tests' own ssh
 * clients.
 */
function processesOf(directory: string): readonly ProcessIdentity[] {
  return [
    ...findByEnvironment(`${LAB_VARIABLE}=${directory}`),
    ...findByArguments((argv) => argv.some((arg) => arg.includes(directory))),
  ];
}

function ssh(lab: Lab, host: string, command: string): Promise<CommandResult> {
  return runCommand(['ssh', '-F', `${lab.directory}/ssh_config`, host, command]);
}

/** Starts a long-running `cat` on `host` over ssh, and returns once it runs. */
async function startSession(lab: Lab, host: string): Promise<ReturnType<typeof spawn>> {
  const client = spawn('ssh', ['-F', `${lab.directory}/ssh_config`, host, 'echo up; cat'], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  await once(client.stdout, 'data');
  return client;
}

/** Starts another vitest in its own process group, and resolves once its lab runs. */
async function startEndlessTest(): Promise<{ pid: number; directory: string }> {
  const options = {
    config: false,
    watch: false,
    include: ['test/e2e/tools/fixtures/endless-lab.ts'],
    setupFiles: 'test/fixtures/worker-exit.ts',
    disableConsoleIntercept: true,
  };
  const script = `import('vitest/node').then((it) => it.startVitest('test', [], ${JSON.stringify(options)}))`;
  const vitest = spawn(process.execPath, ['-e', script], {
    cwd: projectDirectory,
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  for await (const line of createInterface(vitest.stdout)) {
    const directory = /started (\S+)/.exec(line)?.[1];
    if (directory) return { pid: vitest.pid!, directory };
  }
  throw new Error('vitest has exited without starting the lab');
}

describe('a loopback lab', { tags: ['openssh-server', 'openssh-client'] }, () => {
  test('makes its hosts reachable by name over ssh, and leaves nothing behind on close', async () => {
    const lab = await start({ hosts: 3 });
    for (const { name, address } of lab.hosts) {
      const { status, stdout } = await ssh(lab, name, 'echo $SSH_CONNECTION');
      expect(status).toBe(0);
      expect(stdout.split(' ')[2]).toBe(address);
      expect(parseNodeNames(await lab.host(name).statusTable()).toSorted()).toEqual([
        'h1',
        'h2',
        'h3',
      ]);
    }
    expect(processesOf(lab.directory).length).toBeGreaterThanOrEqual(6);

    await lab.close();
    expect(processesOf(lab.directory)).toEqual([]);
    expect(existsSync(lab.directory)).toBe(false);
    await lab.close();
  });

  test.for([
    { event: 'Ctrl-C', signal: 'SIGINT', isGroup: true },
    { event: 'SIGKILL to its process group', signal: 'SIGKILL', isGroup: true },
    { event: 'SIGKILL to vitest alone', signal: 'SIGKILL', isGroup: false },
  ])('ends with the test run after $event', async ({ signal, isGroup }) => {
    const { pid, directory } = await startEndlessTest();
    expect(processesOf(directory).length).toBeGreaterThan(4);
    process.kill(isGroup ? -pid : pid, signal);
    await expect.poll(() => processesOf(directory), { timeout: 60_000, interval: 200 }).toEqual([]);
    expect(existsSync(directory)).toBe(false);
  });

  test('gets different addresses from a concurrent lab', async () => {
    const [one, other] = await Promise.all([
      start({ hosts: 2, daemons: false }),
      start({ hosts: 2, daemons: false }),
    ]);
    const addresses = [...one.hosts, ...other.hosts].map(({ address }) => address);
    expect(new Set(addresses).size).toBe(4);
    expect((await ssh(other, 'h2', 'echo ok')).stdout).toBe('ok\n');
  });

  test('keeps its addresses while nothing listens on them', async () => {
    const one = await startLabWithoutSsh({ hosts: 1, daemons: false });
    labs.push(one);
    const other = await start({ hosts: 1, daemons: false });
    expect(other.host('h1').address).not.toBe(one.host('h1').address);
  });

  test("reports the daemon's error if it fails to start, and leaves nothing behind", async () => {
    const directory = join(mkdtempSync(join(tmpdir(), 'dsh-failing-')), 'lab');
    const attempt = startLoopbackLab({
      hosts: 2,
      directory,
      dshdOptions: (host) => (host === 'h2' ? ['--no-such-option'] : []),
    });
    await expect(attempt).rejects.toThrow(
      /exited during startup; its log ends with:\n.*--no-such-option/,
    );
    expect(existsSync(directory)).toBe(false);
    expect(processesOf(directory)).toEqual([]);
    rmSync(join(directory, '..'), { recursive: true });
  });

  test('can crash a host with all its connections, and restart it', async () => {
    const lab = await start({ hosts: 2, daemons: false });
    const [lost, surviving] = await Promise.all([startSession(lab, 'h2'), startSession(lab, 'h1')]);
    const exit = once(lost, 'exit');
    await lab.host('h2').kill('all');
    // Status 255 comes from ssh itself: the connection broke before the command exited.
    expect(await exit).toEqual([255, null]);
    expect((await ssh(lab, 'h2', 'true')).status).toBe(255);
    expect(surviving.exitCode).toBe(null);

    await lab.host('h2').start();
    expect((await ssh(lab, 'h2', 'echo back')).stdout).toBe('back\n');
    surviving.kill();
  });

  test('keeps connections open if only the sshd listener is killed, until it is closed', async () => {
    const lab = await start({ hosts: 1, daemons: false });
    const client = await startSession(lab, 'h1');
    await lab.host('h1').kill('sshd');
    expect(lab.host('h1').isRunning('sshd')).toBe(false);
    const echo = once(client.stdout!, 'data');
    client.stdin!.write('still alive\n');
    expect(String((await echo)[0])).toBe('still alive\n');

    const exit = once(client, 'exit');
    await lab.close();
    expect(await exit).toEqual([255, null]);
    expect(processesOf(lab.directory)).toEqual([]);
  });
});

describe('npm run lab', { tags: ['openssh-server', 'openssh-client'] }, () => {
  test('starts a cluster, runs commands on its hosts, and shuts it down', async () => {
    const runtime = mkdtempSync(join(tmpdir(), 'dsh-run-'));
    const environment = { ...process.env, XDG_RUNTIME_DIR: runtime };
    const lab = (...args: readonly string[]): Promise<CommandResult> =>
      runCommand(['node', `${projectDirectory}/build/tools/lab.js`, ...args], { environment });

    expect(await lab('status')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('no lab is running'),
    });
    try {
      expect(await lab('up', '2')).toMatchObject({ status: 0, stderr: '' });
      expect(await lab('up', '2')).toMatchObject({ status: 1 });
      expect((await lab('status')).stdout).toMatch(/^h1 .*\nh2 .*\n\nnode .*\nh1/);
      const result = await lab('exec', 'h2', 'sh', '-c', 'echo $DSH_SOCKET; exit 7');
      expect(result).toMatchObject({ status: 7, stdout: `${runtime}/dsh-lab/h2/dshd.sock\n` });
      expect((await lab('env', 'h2')).stdout).toContain(
        `DSH_SOCKET=${runtime}/dsh-lab/h2/dshd.sock`,
      );
    } finally {
      expect(await lab('down')).toMatchObject({ status: 0, stdout: '', stderr: '' });
    }
    expect(await lab('down')).toMatchObject({ status: 0 });
    expect(readdirSync(runtime)).toEqual([]);
    expect(processesOf(runtime)).toEqual([]);
    rmSync(runtime, { recursive: true });
  });
});

describe('export statements for a shell', () => {
  test('preserve arbitrary values', async () => {
    const text = fc.string({ unit: 'binary' }).filter((each) => !each.includes('\0'));
    await fc.assert(
      fc.property(fc.array(text, { maxLength: 100 }), async (texts) => {
        const lines = texts.map(
          (each) => formatExports({ V: each }) + String.raw`printf '%s\0' "$V"`,
        );
        const { stdoutBytes } = await runCommand(['sh', '-c', `true\n${lines.join('\n')}`]);
        expect(stdoutBytes).toEqual(Buffer.from(texts.map((each) => `${each}\0`).join('')));
      }),
      { numRuns: 10 },
    );
  });
});
