/** Checks that the benchmarks run. No test asserts how fast anything is. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { createContext } from '../../../tools/bench/context.ts';
import { createDataset, startDatasetLab } from '../../../tools/bench/datasets/dataset-lab.ts';
import { compareEpochs } from '../../../tools/bench/datasets/epochs.ts';
import { startScalingCluster } from '../../../tools/bench/scaling/cluster.ts';
import type { RecordedRun } from '../../../tools/bench/result-row.ts';
import { type CommandResult, runCommand } from '../../../tools/lab/run-command.ts';
import { findByArguments } from '../../../tools/lab/process-table.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'dsh-bench-test-'));
});

afterEach(() => rmSync(directory, { recursive: true }));

/** Runs a benchmark with its own TMPDIR, so that leftover files can be detected. */
function bench(args: readonly string[], environment = {}): Promise<CommandResult> {
  return runCommand([process.execPath, `${projectDirectory}/build/tools/bench.js`, ...args], {
    environment: { ...process.env, ...environment, TMPDIR: directory },
  });
}

/** Expects the results file to be all that remains, with no processes left. */
function expectNothingElse(): void {
  expect(readdirSync(directory)).toEqual(['rows.json']);
  expect(findByArguments((argv) => argv.some((arg) => arg.includes(`${directory}/`)))).toEqual([]);
}

describe('npm run bench', {
  tags: ['openssh-server', 'openssh-client', 'gcc', 'libc6-dev'],
}, () => {
  test('dispatch --quick records its results and leaves nothing behind', async () => {
    const file = join(directory, 'rows.json');
    const result = await bench(['dispatch', '--quick', '--json', file]);
    expect(result).toMatchObject({ status: 0 });
    const [{ command, rows }] = JSON.parse(readFileSync(file, 'utf8')) as [RecordedRun];
    expect(command).toBe('npm run bench -- dispatch --quick');
    const row = {
      bench: 'dispatch',
      name: expect.any(String),
      value: expect.any(Number),
      unit: 'ms',
      samples: 10,
      baselines: {
        'ssh, ControlMaster': expect.any(Number),
        ssh: expect.any(Number),
        'no dispatch': expect.any(Number),
      },
      spread: expect.toSatisfy((spread) => spread === null || spread.length === 2),
      baselineSpreads: expect.any(Object),
    };
    const coherenceRow = { ...row, baselines: { '--coherence off': expect.any(Number) } };
    const localRow = { ...row, baselines: { 'no dispatch': expect.any(Number) } };
    expect(rows).toEqual([row, row, coherenceRow, localRow]);
    expect(result.stdout).toContain(rows[0]!.name);
    expectNothingElse();
  });

  test("scaling recognizes each of the caller's processes in a real build", {
    tags: [
      'namespaces',
      'iproute2',
      'fuse',
      'cpu-quota',
      'workload-root',
      'dpkg-dev',
      'source:lua5.4',
    ],
  }, async () => {
    const context = createContext({ isQuick: true }, []);
    onTestFinished(context.close);
    const cluster = await startScalingCluster({ ...context, log: () => {} }, 1);
    const { dsh, distcc } = await cluster.measure();
    for (const role of ['agent', 'daemon', 'file servers', 'ssh', 'transports'] as const) {
      expect(dsh.cpuMsByRole[role], role).toBeGreaterThan(0);
      expect(distcc.cpuMsByRole[role], role).toBe(0);
    }
    expect(distcc.wakeUps).toBeGreaterThan(0);
  });

  test('datasets counts the content that crosses the link in each epoch', {
    tags: ['namespaces', 'iproute2', 'fuse', 'cpu-quota', 'workload-root', 'loop-devices'],
  }, async () => {
    const context = { ...createContext({ isQuick: true }, []), log: () => {} };
    onTestFinished(context.close);
    const lab = await startDatasetLab(context);
    const dataset = { name: 'samples', files: 200, fileBytes: 4096 };
    await createDataset(context, lab, dataset);
    const { dsh, sshfs } = await compareEpochs(context, lab, dataset);
    for (const epoch of [dsh.first, sshfs.first, sshfs.second]) {
      expect(epoch.contentBytes).toBeGreaterThan(0.95 * 200 * 4096);
      expect(epoch.sentBytes).toBeGreaterThan(epoch.contentBytes);
      expect(epoch.serverInputBytes).toBeGreaterThan(epoch.contentBytes);
    }
    expect(dsh.second.contentBytes).toBe(0);
  });

  test.for(['links', 'kernel', 'setup', 'nfs'])('%s fails if it cannot run', async (name) => {
    const result = await bench([name], { DSH_BENCH_MISSING: 'root' });
    expect(result).toMatchObject({ status: 1, stdout: '' });
    expect(result.stderr).toContain('it needs root');
  });

  test('rejects an unknown benchmark and lists the valid ones', async () => {
    const result = await bench(['speed']);
    expect(result).toMatchObject({ status: 2, stdout: '' });
    expect(result.stderr).toContain("'speed' is invalid");
    expect(result.stderr).toContain('dispatch');
  });
});
