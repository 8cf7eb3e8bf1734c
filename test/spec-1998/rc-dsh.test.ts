/** Tests the `rc.dsh` init script against a real installation. */
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { type CommandResult, runCommand } from '../../tools/lab/run-command.ts';
import { reserveLoopbackNetwork, ports, readPort } from '../../tools/lab/network.ts';
import { readProcess } from '../../tools/lab/process-table.ts';
import { projectDirectory } from '../../tools/lab/project-paths.ts';
import { waitUntil } from '../../tools/lab/wait.ts';

/** The user ID of `nobody`, which is the same on every Linux. */
const NOBODY = 65_534;

/** Succeeds if process 1 reaps orphans. start-stop-daemon takes a zombie for a running daemon. */
const probeReaper = 'pid=$(sleep 0.1 & echo $!); while [ -e /proc/$pid ]; do sleep 0.1; done';

describe('rc.dsh', { tags: ['root', 'dpkg'] }, () => {
  let directory: string;
  let address: string;
  let hasReaper: boolean;

  beforeEach(({ skip }) => skip(!hasReaper, 'needs an init process that reaps orphans'));
  beforeAll(async () => {
    hasReaper = (await runCommand(['sh', '-c', probeReaper], { timeoutMs: 5000 })).status === 0;
    directory = mkdtempSync(join(tmpdir(), 'rc-dsh-'));
    // The daemon runs as `nobody`, which must be able to enter this directory and may have no
    // access to the source tree.
    chmodSync(directory, 0o755);
    const install = ['env', `PREFIX=${directory}`, `${projectDirectory}/packaging/install`];
    expect(await runCommand(install)).toMatchObject({ status: 0 });
    const network = await reserveLoopbackNetwork(1);
    address = network.address(1);
    writeCluster(1);
    const settings = [
      `DSHD=${directory}/bin/dshd`,
      `DSHD_RUN=${directory}/run`,
      `DSHD_OPTIONS="--listen ${address} --name solo -f ${directory}/cluster"`,
    ];
    writeFileSync(`${directory}/defaults`, `${settings.join('\n')}\n`);
    return () => network.release();
  });
  afterEach(async () => {
    await rc('stop');
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  function writeCluster(loadWeight: number): void {
    writeFileSync(`${directory}/cluster`, `solo ${loadWeight} address=${address}\n`);
  }

  function rc(verb: string): Promise<CommandResult> {
    return runCommand([`${projectDirectory}/packaging/init/rc.dsh`, verb], {
      environment: { ...process.env, DSH_DEFAULTS: `${directory}/defaults` },
    });
  }

  function readPid(): number {
    return Number(readFileSync(`${directory}/run/dshd.pid`, 'utf8'));
  }

  test('starts the daemon as nobody, prints its process ID, and stops it without leaving files', async () => {
    const started = await rc('start');
    const pid = readPid();
    expect(started).toMatchObject({ status: 0, stdout: `dshd started: ${pid}\n`, stderr: '' });
    expect(statSync(`/proc/${pid}`).uid).toBe(NOBODY);
    expect(await readPort(address, ports.best)).toMatch(/^solo /);
    expect(await rc('status')).toMatchObject({
      status: 0,
      stdout: `dshd is running: ${pid}\n`,
    });

    expect(await rc('stop')).toMatchObject({ status: 0, stdout: 'dshd stopped\n', stderr: '' });
    expect(readProcess(pid)).toBeUndefined();
    expect(existsSync(`${directory}/run/dshd.pid`)).toBe(false);
    expect(existsSync(`${directory}/run/dshd.sock`)).toBe(false);
    expect(await rc('status')).toMatchObject({ status: 3, stdout: 'dshd is not running\n' });
  });

  test('leaves a running daemon unchanged on a second start', async () => {
    await rc('start');
    const pid = readPid();
    expect(await rc('start')).toMatchObject({
      status: 0,
      stdout: `dshd is already running: ${pid}\n`,
    });
    expect(readPid()).toBe(pid);
  });

  test('restarts the daemon as a new process', async () => {
    await rc('start');
    const pid = readPid();
    expect(await rc('restart')).toMatchObject({ status: 0, stderr: '' });
    expect(readPid()).not.toBe(pid);
    expect(readProcess(pid)).toBeUndefined();
  });

  test('reloads the cluster file in the same process', async () => {
    await rc('start');
    const pid = readPid();
    const hasLoadWeight = async (weight: string): Promise<boolean> =>
      (await readPort(address, ports.status)).split(' ')[7] === weight;
    expect(await hasLoadWeight('1')).toBe(true);
    writeCluster(3);
    expect(await rc('reload')).toMatchObject({ status: 0, stderr: '' });
    await waitUntil('the new load weight', () => hasLoadWeight('3'));
    expect(readPid()).toBe(pid);
  });

  test('reports why the daemon cannot start', async () => {
    const server = createServer().listen(ports.status, address);
    await once(server, 'listening');
    const { status, stderr } = await rc('start');
    server.close();
    expect(status).toBe(1);
    expect(stderr).toContain(String(ports.status));
    expect(await rc('status')).toMatchObject({ status: 3 });
  });

  test('fails to reload a stopped daemon, stops idempotently, and rejects unknown actions', async () => {
    expect(await rc('reload')).toMatchObject({
      status: 1,
      stderr: 'rc.dsh: dshd is not running\n',
    });
    expect(await rc('stop')).toMatchObject({ status: 0 });
    expect(await rc('begin')).toMatchObject({
      status: 2,
      stderr: expect.stringMatching(/^usage: .*start\|stop\|restart\|reload\|status\n$/),
    });
  });
});
