/** Tests `dshctl top` on a real terminal, with 4 nodes and with 1,000. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { generateNodes, startSimulatedNodes } from '../../fixtures/simulated-nodes.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { clusterKeyPath } from '../../../tools/lab/configuration.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { findByArguments } from '../../../tools/lab/process-table.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { openScreen, type Screen } from '../../../tools/lab/tmux.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const procfs = createTemporaryDirectory();
let lab: Lab;
let screen: Screen;

const isTop = (argv: readonly string[]): boolean =>
  argv.some((arg) => arg.endsWith('/dshctl.cjs')) && argv.includes('top');

describe('dshctl top', { tags: ['tmux'] }, () => {
  beforeAll(async () => {
    // With the real load, queued jobs would wait for concurrent tests.
    writeProcfs(procfs, { cpus: 2 });
    lab = await startLabWithoutSsh({ hosts: 4, procfs: () => procfs });
  });
  afterAll(() => lab.close());
  beforeEach(async () => {
    const environment = { ...lab.environment('h1'), LANG: 'C.UTF-8', CI: 'true' };
    screen = await openScreen(lab.directory, environment);
  });
  afterEach(() => screen.close());

  test('shows nodes and jobs, filters them, and updates as jobs start and exit', async () => {
    await screen.resize(99, 24);
    await screen.enter('dshctl top --sort name');
    const idleScreen = await screen.waitFor(/4 of 4 nodes usable.*\n(.*\n)+0 running, 0 pending/);
    expect(idleScreen).toMatch(
      /^ +node +busy +state +load +cpus +free +jobs +used +resv +history/m,
    );
    for (const name of ['h1\\*', 'h2', 'h3', 'h4']) {
      expect(idleScreen).toMatch(
        new RegExp(`^  ${name} +[█░]{10} +ok +[\\d.]+ +\\d+ +[\\d.]+[MGT]iB `, 'm'),
      );
    }
    const job = spawn('dsh', ['-H', 'h3', 'sleep', '63'], {
      env: lab.environment('h1'),
      stdio: 'ignore',
    });
    await screen.waitFor(/^1 running, 0 pending from this node$(.*\n)+.* h3 .* sleep 63$/m);
    await screen.press('/', 'h', '2', 'Enter');
    await screen.waitFor(/filter h2;(.*\n)+0 running, 0 pending/);
    await screen.press('Escape', 'Down', 'Down', 'Down', 'Enter');
    const nodeScreen = await screen.waitFor(/node h3 only(.*\n)+.*sleep 63/);
    expect(nodeScreen).not.toMatch(/^ +h2 /m);
    job.kill();
    await once(job, 'exit');
    await screen.waitFor(/^0 running, 0 pending/m);
  });

  test('shows a pending job with its position and reason, after the running one', async () => {
    const cpus = JSON.parse((await lab.runFrom('h1', ['dshctl', 'status', '--json'])).stdout)
      .nodes[0].cpus;
    const start = (...args: string[]) =>
      spawn('dsh', ['-H', 'h3', `--cpus=${Math.ceil(cpus)}`, ...args], {
        env: lab.environment('h1'),
        stdio: 'ignore',
      });
    await screen.enter('dshctl top');
    const holder = start('sleep', '600');
    await screen.waitFor(/^1 running, 0 pending/m);
    const waiter = start('--wait', 'true');
    await screen.waitFor(
      /^1 running, 1 pending(.*\n)+.* running .*\n +f\d+ .*pending +1 .*true \(waiting for/m,
    );
    for (const job of [waiter, holder]) job.kill();
    await screen.waitFor(/^0 running, 0 pending/m);
  });

  test.each([
    ['', true],
    ['NO_COLOR=1', false],
  ])('with the environment %j, color output is %s', async (variable, hasColors) => {
    const file = `${lab.directory}/top-${hasColors}`;
    await screen.enter(`${variable} script -qc 'dshctl top' ${file}; echo exited $?`);
    await screen.waitFor(/4 of 4 nodes usable/);
    await screen.press('q');
    await screen.waitFor(/^exited 0/m);
    expect(/\[\d+m/.test(readFileSync(file, 'utf8'))).toBe(hasColors);
  });

  test('adapts its columns to wide and narrow terminals', async () => {
    await screen.enter('dshctl top');
    await screen.waitFor(/4 of 4 nodes usable/);
    await screen.resize(200, 60);
    await screen.waitFor(
      /^ +node +busy +state +load +cpus +free +jobs +used +resv +history +age +rtt +warm/m,
    );
    // With the load bars, the table needs at least 49 columns.
    await screen.resize(44, 12);
    await screen.waitFor(/^ +node +state +load +free +jobs +note$/m);
    await screen.press('?');
    await screen.waitFor(/^press any key to return\n(.*\n)*.* quit$/m);
  });

  describe('restores the terminal', () => {
    const expectTerminalRestored = async (): Promise<void> => {
      await screen.enter('stty -a | grep -cw "icanon isig" ; echo still alive');
      await screen.waitFor(/^1\n?still alive$|^still alive$/m);
    };

    test.each([
      ['q', () => screen.press('q')],
      ['^C', () => screen.press('C-c')],
      ['SIGTERM', async () => void findByArguments(isTop).map(({ pid }) => process.kill(pid))],
    ])('when it exits on %s', async (_title, quit) => {
      await screen.enter('echo before; dshctl top');
      await screen.waitFor(/4 of 4 nodes usable/);
      await quit();
      const after = await screen.waitFor(/^before$(.*\n)*local>$/m);
      expect(after).not.toContain('nodes usable');
      await expectTerminalRestored();
    });

    test('when it is suspended, and redraws when it is resumed', async () => {
      await screen.enter('echo before; dshctl top');
      await screen.waitFor(/4 of 4 nodes usable/);
      await screen.press('C-z');
      await screen.waitFor(/^before$(.*\n)*.*Stopped(.*\n)*local>$/m);
      await expectTerminalRestored();
      await screen.enter('fg');
      await screen.waitFor(/4 of 4 nodes usable/);
      await screen.press('q');
      await screen.waitFor(/^local>$/m);
    });
  });

  test('reconnects after the daemon restarts', async () => {
    await screen.enter('dshctl top');
    await screen.waitFor(/4 of 4 nodes usable/);
    await lab.host('h1').kill('dshd');
    await screen.waitFor(/dshd is not running at/);
    await lab.host('h1').startDaemon();
    await screen.waitFor(/4 of 4 nodes usable/);
  });

  test('fails if stdout is not a terminal', async () => {
    await screen.enter('dshctl top | cat; echo "<${PIPESTATUS[0]}>"');
    await screen.waitFor(/^dshctl: top needs a terminal; .*\n<2>$/m);
  });

  describe('with 1,000 nodes', () => {
    test('shows one page of nodes, scrolls and filters', async () => {
      const listener = lab.host('h1');
      const nodes = generateNodes(996, listener.address);
      const lines = nodes.map(({ name, address }) => `${name} address=${address}\n`);
      appendFileSync(`${lab.directory}/cluster`, lines.join(''));
      await listener.kill('dshd', 'SIGHUP');
      const simulation = await startSimulatedNodes(nodes, listener, clusterKeyPath(lab.directory));
      try {
        await waitUntil('all nodes to be up', async () => {
          const table = await listener.statusTable();
          return (table.match(/^\S+ ok /gm) ?? []).length === 1000;
        });
        await screen.enter('dshctl top --sort name');
        await screen.waitFor(/1000 of 1000 nodes usable(.*\n)+.*nodes 1 to 1\d of 1000$/m);
        await screen.press('Down', 'End');
        await screen.waitFor(/^> sim-996 (.*\n)+.*nodes 98\d to 1000 of 1000$/m);
        await screen.resize(200, 60);
        await screen.waitFor(/nodes 94\d to 1000 of 1000$/m);
        await screen.press('/', 'sim-500', 'Enter');
        await screen.waitFor(/^ +sim-500 .*\n0 running/m);
      } finally {
        simulation.close();
      }
    });
  });
});
