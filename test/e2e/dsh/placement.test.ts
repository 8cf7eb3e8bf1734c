/**
 * Tests the status and best-node ports of real daemons: job distribution, load, node failure and
 * recovery.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import type { Lab, LabOptions } from '../../../tools/lab/cluster.ts';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { parseNodeNames } from '../../../tools/lab/dshd.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { type ProcfsValues, writeProcfs } from '../../../tools/lab/procfs.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';

const names = ['h1', 'h2', 'h3', 'h4'];
const TICK_MS = 1500;
const MAX_LOOPS = 5;

const labs: Lab[] = [];
const directories: string[] = [];

/**
 * Starts four daemons with simulated loads, so that the real load of the test host does not matter.
 */
async function startLab(
  metrics: (host: string) => ProcfsValues = () => ({}),
  options: Partial<LabOptions> = {},
): Promise<{ lab: Lab; setMetrics(host: string, metrics: ProcfsValues): void }> {
  const directory = mkdtempSync(join(tmpdir(), 'dsh-procfs-'));
  directories.push(directory);
  const setMetrics = (host: string, values: ProcfsValues): void =>
    writeProcfs(join(directory, host), { cpus: 4, ...values });
  for (const host of names) setMetrics(host, metrics(host));
  const procfs = (host: string): string => join(directory, host);
  const lab = await startLabWithoutSsh({ hosts: names, procfs, ...options });
  labs.push(lab);
  return { lab, setMetrics };
}

afterEach(async () => {
  await Promise.all(labs.splice(0).map((lab) => lab.close()));
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true });
});

/**
 * Queries the best-node port `queries` times in sequence, and counts the responses per node. Each
 * response counts as load for only 5 s, so the queries run in process: spawning a program for each
 * was too slow on a busy host.
 */
async function countBest(lab: Lab, from: string, queries: number): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (let query = 0; query < queries; query += 1) {
    const name = (await lab.host(from).bestNode()).split(' ')[0]!;
    counts[name] = (counts[name] ?? 0) + 1;
  }
  return counts;
}

async function knownNames(lab: Lab, host: string): Promise<string[]> {
  return parseNodeNames(await lab.host(host).statusTable()).toSorted();
}

describe('consecutive queries of the best-node port', () => {
  test('return each of four equal idle nodes twice in eight queries', async () => {
    const { lab } = await startLab();
    expect(await countBest(lab, 'h1', 8)).toEqual({ h1: 2, h2: 2, h3: 2, h4: 2 });
  });

  test('are distributed according to the weights 1, 2, 2 and 4', async () => {
    const { lab } = await startLab(undefined, { weights: [1, 2, 2, 4] });
    // It takes nine queries for the ratio 1 : 1/2 : 1/2 : 1/4 to come out in whole numbers.
    expect(await countBest(lab, 'h2', 9)).toEqual({ h1: 4, h2: 2, h3: 2, h4: 1 });
  });

  test('follow a user-defined cost function', async () => {
    const module = join(mkdtempSync(join(tmpdir(), 'dsh-policy-')), 'by-name.mjs');
    directories.push(join(module, '..'));
    const source = `export default ({ name, load }) => (name === 'h3' ? load : 1000);\n`;
    await runCommand(['tee', module], { input: source });
    const { lab } = await startLab(undefined, { dshdOptions: () => ['--policy', module] });
    // Query h3, which always knows its own load. On a busy host it may respond to its peers too
    // late.
    expect(await countBest(lab, 'h3', 3)).toEqual({ h3: 3 });
  });
});

describe('a node', () => {
  test('is avoided while it is busy or low on memory and idle nodes exist', async () => {
    const { lab } = await startLab((host) => {
      if (host === 'h3') return { runnable: 30 };
      return host === 'h4' ? { freeBytes: 2 ** 20 } : {};
    });
    // On a busy host, h2 may respond too late for some queries, but h1 always knows its own load.
    const counts = await countBest(lab, 'h1', 8);
    expect((counts.h1 ?? 0) + (counts.h2 ?? 0), JSON.stringify(counts)).toBe(8);
  });

  test('is chosen again once its load drops', async () => {
    const { lab, setMetrics } = await startLab(() => ({ runnable: 30 }));
    setMetrics('h2', {});
    await waitUntil('h2 to be the best', async () => {
      const best = await lab.host('h1').bestNode();
      return best.startsWith('h2 ');
    });
  });

  test('reports the load of real busy processes', async () => {
    const lab = await startLabWithoutSsh({ hosts: 2 });
    labs.push(lab);
    const busy: ChildProcess[] = Array.from({ length: 3 }, () =>
      spawn('sh', ['-c', 'while :; do :; done'], { stdio: 'ignore' }),
    );
    try {
      await waitUntil('the load to show three processes', async () => {
        const line = await lab.host('h1').statusTable();
        return line.split('\n').every((row) => row === '' || Number(row.split(' ')[2]) > 2);
      });
    } finally {
      for (const child of busy) child.kill('SIGKILL');
    }
  });
});

describe('a daemon', () => {
  test('is dropped from every table maxloops ticks after it is killed, and rejoins within two ticks', async () => {
    const { lab } = await startLab();
    await lab.host('h3').kill('dshd');
    const killedMs = performance.now();
    for (const host of ['h1', 'h2', 'h4']) expect(await knownNames(lab, host)).toContain('h3');
    await waitUntil('all peers to drop h3', async () => {
      const tables = await Promise.all(['h1', 'h2', 'h4'].map((host) => knownNames(lab, host)));
      return tables.every((table) => !table.includes('h3'));
    });
    const droppedMs = performance.now() - killedMs;
    // The count starts at h3's last load report, up to one tick before the kill.
    expect(droppedMs).toBeGreaterThan((MAX_LOOPS - 1.2) * TICK_MS);

    await lab.host('h3').startDaemon();
    await waitUntil(
      'all nodes to know each other again',
      async () => {
        const tables = await Promise.all(names.map((host) => knownNames(lab, host)));
        return tables.every((table) => table.length === 4);
      },
      2 * TICK_MS,
    );
  });

  test('ignores nodes that are not in its cluster file', async () => {
    const { lab } = await startLab();
    const file = join(lab.directory, 'cluster');
    const withoutH4 = (await runCommand(['cat', file])).stdout.replace(/^h4.*\n/m, '');
    await runCommand(['tee', file], { input: withoutH4 });
    await lab.host('h1').kill('dshd', 'SIGHUP');
    await waitUntil('h1 to drop h4', async () => !(await knownNames(lab, 'h1')).includes('h4'));
    // h4 still sends h1 a load report every tick. h1 retains its records of the other nodes.
    expect(await knownNames(lab, 'h1')).toEqual(['h1', 'h2', 'h3']);
    expect(await knownNames(lab, 'h4')).toEqual(names);
  });
});
