/**
 * Tests the status, jobs, kill and drain commands of dshctl in a cluster with real daemons, ssh and
 * jobs.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import type { NodeStatus } from '../../../src/core/wire/node-status.ts';
import type { JobReport } from '../../../src/core/wire/control-report.ts';

let lab: Lab;
let directory: string;
const user = userInfo().username;

function sh(text: string, environment: NodeJS.ProcessEnv = {}): Promise<CommandResult> {
  return lab.runFrom('h1', ['sh', '-c', text], { directory, environment });
}

async function json<T>(text: string): Promise<T> {
  const { stdout, stderr } = await sh(text);
  expect(stderr).toBe('');
  return JSON.parse(stdout) as T;
}

async function listJobs(option: '' | '--finished'): Promise<readonly JobReport[]> {
  return (await json<{ readonly jobs: JobReport[] }>(`dshctl jobs ${option} --json`)).jobs;
}

/** The clients of the current test, which must be killed even if the test fails. */
const started: ChildProcess[] = [];

interface RunningJob {
  readonly job: JobReport;
  readonly exited: Promise<readonly [number | null, NodeJS.Signals | null]>;
}

/** Starts dsh with `args` and waits until `dshctl jobs` lists the job as running. */
async function runJob(args: readonly string[]): Promise<RunningJob> {
  const child = spawn('dsh', args, {
    cwd: directory,
    env: lab.environment('h1'),
    stdio: 'ignore',
  });
  const exited = once(child, 'exit') as Promise<[number | null, NodeJS.Signals | null]>;
  started.push(child);
  let job: JobReport | undefined;
  await waitUntil('the job to run', async () => {
    const jobs = await listJobs('');
    job = jobs.find(
      ({ clientPid, startedSecondsAgo }) =>
        clientPid === child.pid && startedSecondsAgo !== undefined,
    );
    return job !== undefined;
  });
  return { job: job!, exited };
}

/** Expects a script to exit with `status` and print exactly one error line from dshctl. */
async function expectFailure(text: string, status: number, message: RegExp): Promise<void> {
  const result = await sh(text);
  expect(result).toMatchObject({ status, stdout: '' });
  expect(result.stderr).toMatch(/^dshctl: [^\n]*\n$/);
  expect(result.stderr).toMatch(message);
}

describe('dshctl', { tags: ['openssh-server', 'openssh-client'] }, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 3 });
  });
  afterAll(() => lab.close());
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'dsh-ctl-'));
  });
  afterEach(() => {
    for (const child of started.splice(0)) child.kill('SIGKILL');
    rmSync(directory, { recursive: true });
  });

  test('status lists every node in order, without colors if stdout is not a terminal', async () => {
    const { stdout } = await sh('dshctl status');
    const lines = stdout.trimEnd().split('\n');
    expect(lines[0]).toMatch(
      /^node +state +load +cpus +free +jobs +used +resv +age +rtt +warm +mount +cost +via +version +note$/,
    );
    expect(lines.slice(1, 4).map((line) => line.split(/ +/, 2))).toEqual([
      ['h1*', 'ok'],
      ['h2', 'ok'],
      ['h3', 'ok'],
    ]);
    expect(lines[4]).toMatch(
      /^3 of 3 nodes usable, load [\d.]+ on \d+ cpus, [\d.]+[MGT]iB free, 0 jobs$/,
    );
    const { nodes } = await json<{ nodes: NodeStatus[] }>('dshctl status --json --sort cost');
    const costs = nodes.map(({ cost }) => cost!);
    expect(costs).toEqual(costs.toSorted((a, b) => a - b));
    await expectFailure(
      'dshctl status --sort size',
      2,
      /'size' is invalid: allowed choices are name, load/,
    );
  });

  describe('a job', () => {
    test.each([
      ['on a remote node', ['-H', 'h2', 'sleep', '600'], 'h2'],
      ['that the client execs locally', ['-H', 'h1', 'sleep', '600'], 'h1'],
      [
        'that runs locally as a child of the client',
        ['--timeout', '500', '-H', 'h1', 'sleep', '600'],
        'h1',
      ],
    ])(
      '%s can be listed, explained and killed, and then appears in the history',
      async (_title, args, node) => {
        const { job, exited } = await runJob(args);
        expect(job).toMatchObject({ node, user, command: 'sleep 600', cpus: 1 });
        expect((await sh(`dshctl jobs --node ${node} -u ${user}`)).stdout).toMatch(
          new RegExp(`^${job.id} +${user} +running +- +${node} .* sleep 600$`, 'm'),
        );
        const explanation = await sh(`dshctl jobs ${job.id}`);
        expect(explanation.stdout).toMatch(
          new RegExp(`^job ${job.id} placed on ${node}: the only usable node$`, 'm'),
        );
        expect(explanation.stdout).toMatch(new RegExp(`^constraints: only ${node}$`, 'm'));
        expect(await sh(`dshctl kill ${job.id}`)).toMatchObject({
          status: 0,
          stdout: '',
          stderr: '',
        });
        expect(await exited).toEqual([null, 'SIGTERM']);
        await waitUntil('the job to exit', async () => (await listJobs('')).length === 0);
        const after = (await listJobs('--finished')).find((each) => each.id === job.id);
        expect(after).toHaveProperty('finishedSecondsAgo');
        await expectFailure(`dshctl kill ${job.id}`, 1, /^dshctl: job f\d+: already finished\n$/);
      },
    );

    test('that ignores SIGTERM is killed by SIGKILL along with its descendants', async () => {
      const script = `trap "" TERM; sh -c 'trap "" TERM; sleep 601; :' & wait; wait`;
      for (const node of ['h1', 'h2']) {
        const { job, exited } = await runJob(['-H', node, 'sh', '-c', script]);
        expect(await sh(`dshctl kill -s KILL ${job.id}`)).toMatchObject({ status: 0 });
        expect(await exited).toEqual([null, 'SIGKILL']);
        await waitUntil('all processes of the job to exit', async () => {
          const remaining = await sh('pgrep -f "[s]leep 601"');
          return remaining.stdout === '';
        });
      }
    });

    test('that has finished is listed with its outcome', async () => {
      await sh('dsh -H h2 sh -c "exit 3"; dsh -H h2 sh -c "kill -9 \\$\\$"; dsh -H h2 /no/such');
      const jobs = (await listJobs('--finished')).slice(-3);
      expect(jobs.map(({ outcome }) => outcome)).toEqual(['3', 'SIGKILL', 'not started']);
      const { stdout } = await sh('dshctl jobs --finished -n 3');
      expect(stdout).toMatch(
        /^started +job +user +state +node +elapsed +cpu +maxrss +outcome +command\n/,
      );
      expect(stdout).toMatch(
        /^\d\d:\d\d:\d\d +f\d+ +\S+ +failed +h2 +[\d.]+m?s +\S+ +\S+ +SIGKILL +sh -c kill -9 \$\$$/m,
      );
      expect(stdout.trimEnd().split('\n')).toHaveLength(4);
    });

    test.each(['1x', '-1'])('ID of %s is rejected as malformed', async (id) => {
      for (const command of ['jobs', 'kill', 'logs', 'wait', 'rerun']) {
        await expectFailure(`dshctl ${command} -- ${id}`, 2, /expected a job ID such as/);
      }
    });

    test('ID that is unknown, or an unknown signal, is an error', async () => {
      await expectFailure('dshctl kill f999999', 1, /no such job/);
      await expectFailure('dshctl jobs f999999', 1, /no job f999999 was submitted from this node/);
      for (const command of ['jobs', 'kill']) {
        await expectFailure(`dshctl ${command} 999999`, 1, /you have no detached job 999999/);
      }
      await expectFailure('dshctl kill -s LOUD 1', 2, /expected a signal/);
    });
  });

  test('drain and resume work on the local node and, over ssh, on a remote node', async () => {
    for (const node of ['h1', 'h2']) {
      expect((await sh(`dshctl drain ${node}`)).stdout).toMatch(`${node}: draining: new jobs`);
      await waitUntil('the node to be listed as draining', async () => {
        const { nodes } = await json<{ nodes: NodeStatus[] }>('dshctl status --json');
        return nodes.some(({ name, state }) => name === node && state === 'draining');
      });
      expect((await sh('dshctl status --names')).stdout).not.toContain(node);
      expect((await sh(`dshctl resume ${node}`)).stdout).toBe(`${node}: resumed\n`);
    }
    await expectFailure('dshctl drain h9', 2, /unknown node h9;/);
    const broken = await sh('DSH_RSH=false dshctl drain h2');
    expect(broken).toMatchObject({
      status: 125,
      stderr: expect.stringMatching(/^dsh: .*h2/),
    });
  });

  test.each([
    ['dshctl staus', 2, /unknown command 'staus' \(did you mean status\?\); see dshctl --help/],
    ['dshctl status --jsn', 2, /unknown option '--jsn' \(did you mean --json\?\)/],
    ['dshctl dance', 2, /unknown command 'dance'; see dshctl --help/],
    ['dshctl status h1', 2, /too many arguments for 'status'/],
    ['dshctl kill', 2, /expected either JOB... or --all; see dshctl kill --help/],
    ['dshctl jobs --bogus', 2, /unknown option '--bogus'; see dshctl jobs --help/],
    ['dshctl jobs 1 --finished', 2, /JOB cannot be used with --all or a filter/],
    ['dshctl status --names --json', 2, /'--names' cannot be used with option '--json'/],
    ['dshctl drain --for 2d', 2, /expected a duration from 0.001s to 1d/],
    ['DSH_SOCKET=/nowhere dshctl status', 3, /dshd is not running at \/nowhere; .*dshctl up HOST/],
  ] as const)('%s exits with status %i and a one-line error', (text, status, message) =>
    expectFailure(text, status, message),
  );

  test('reports no error if the reader closes the pipe early', async () => {
    expect(await sh('dshctl status | head -1 | wc -l')).toMatchObject({
      stdout: '1\n',
      stderr: '',
    });
  });
});
