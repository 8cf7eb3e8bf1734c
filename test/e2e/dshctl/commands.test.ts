/** dshctl as its users see it, in a cluster with real daemons, ssh and jobs. */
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
import type { NodeView } from '../../../src/core/wire/control.ts';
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

async function listJobs(option: '' | '--ended'): Promise<readonly JobReport[]> {
  return (await json<{ readonly jobs: JobReport[] }>(`dshctl jobs ${option} --json`)).jobs;
}

/** Commands of the current test; they must end even if it fails. */
const started: ChildProcess[] = [];

interface RunningJob {
  readonly job: JobReport;
  readonly ended: Promise<readonly [number | null, NodeJS.Signals | null]>;
}

/** Starts `dsh WORDS`, and waits until it is in the list. */
async function runJob(words: readonly string[]): Promise<RunningJob> {
  const child = spawn('dsh', words, {
    cwd: directory,
    env: lab.environment('h1'),
    stdio: 'ignore',
  });
  const ended = once(child, 'exit') as Promise<[number | null, NodeJS.Signals | null]>;
  started.push(child);
  let job: JobReport | undefined;
  await waitUntil('the job to run', async () => {
    const jobs = await listJobs('');
    job = jobs.find(
      ({ callerPid, startedSecondsAgo }) =>
        callerPid === child.pid && startedSecondsAgo !== undefined,
    );
    return job !== undefined;
  });
  return { job: job!, ended };
}

/** One line of its own, and its exit status. */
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

  test('status shows each node, in order, without colours where no terminal is', async () => {
    const { stdout } = await sh('dshctl status');
    const lines = stdout.trimEnd().split('\n');
    expect(lines[0]).toMatch(
      /^node +state +load +cpus +free +jobs +age +cost +via +version +note$/,
    );
    expect(lines.slice(1, 4).map((line) => line.split(/ +/, 2))).toEqual([
      ['h1*', 'ok'],
      ['h2', 'ok'],
      ['h3', 'ok'],
    ]);
    expect(lines[4]).toMatch(
      /^3 of 3 nodes usable, load [\d.]+ on \d+ cpus, [\d.]+[MGT]iB free, 0 jobs$/,
    );
    const { nodes } = await json<{ nodes: NodeView[] }>('dshctl status --json --sort cost');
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
      ['on another node', ['-H', 'h2', 'sleep', '600'], 'h2'],
      ['here, where it takes the place of its dsh', ['-H', 'h1', 'sleep', '600'], 'h1'],
      ['here, as a child of its dsh', ['--timeout', '500', '-H', 'h1', 'sleep', '600'], 'h1'],
    ])('%s is listed, explained, ended, and remembered', async (_title, words, node) => {
      const { job, ended } = await runJob(words);
      expect(job).toMatchObject({ node, user, command: 'sleep 600', cpus: 1 });
      expect((await sh(`dshctl jobs --node ${node} -u ${user}`)).stdout).toMatch(
        new RegExp(`^ *${job.job}  ${user} +${node} .* sleep 600$`, 'm'),
      );
      const why = await sh(`dshctl jobs ${job.job}`);
      expect(why.stdout).toMatch(
        new RegExp(`^job ${job.job} got ${node}: the only usable node$`, 'm'),
      );
      expect(why.stdout).toMatch(new RegExp(`^wanted: only ${node}$`, 'm'));
      expect(await sh(`dshctl kill ${job.job}`)).toMatchObject({
        status: 0,
        stdout: '',
        stderr: '',
      });
      expect(await ended).toEqual([null, 'SIGTERM']);
      await waitUntil('it to have ended', async () => (await listJobs('')).length === 0);
      const after = (await listJobs('--ended')).find((each) => each.job === job.job);
      expect(after).toHaveProperty('endedSecondsAgo');
      await expectFailure(`dshctl kill ${job.job}`, 1, /^dshctl: job \d+: it has ended\n$/);
    });

    test('that takes no signal but SIGKILL is ended by that, with all below it', async () => {
      const script = `trap "" TERM; sh -c 'trap "" TERM; sleep 601; :' & wait; wait`;
      for (const node of ['h1', 'h2']) {
        const { job, ended } = await runJob(['-H', node, 'sh', '-c', script]);
        expect(await sh(`dshctl kill -s KILL ${job.job}`)).toMatchObject({ status: 0 });
        expect(await ended).toEqual([null, 'SIGKILL']);
        await waitUntil('nothing of it to be left', async () => {
          const left = await sh('pgrep -f "[s]leep 601"');
          return left.stdout === '';
        });
      }
    });

    test('that has ended is listed with its outcome', async () => {
      await sh('dsh -H h2 sh -c "exit 3"; dsh -H h2 sh -c "kill -9 \\$\\$"; dsh -H h2 /no/such');
      const jobs = (await listJobs('--ended')).slice(-3);
      expect(jobs.map(({ outcome }) => outcome)).toEqual(['3', 'SIGKILL', 'not started']);
      const { stdout } = await sh('dshctl jobs --ended -n 3');
      expect(stdout).toMatch(/^when +job +user +node +took +outcome +command\n/);
      expect(stdout).toMatch(
        /^\d\d:\d\d:\d\d +\d+ +\S+ +h2 +[\d.]+m?s +SIGKILL +sh -c kill -9 \$\$$/m,
      );
      expect(stdout.trimEnd().split('\n')).toHaveLength(4);
    });

    test.each(['1x', '-1'])('is named by a number, not %s', async (word) => {
      for (const command of ['jobs', 'kill', 'logs', 'wait', 'rerun'])
        await expectFailure(`dshctl ${command} -- ${word}`, 2, /expected a job ID such as/);
    });

    test('that nobody knows is an error', async () => {
      await expectFailure('dshctl kill 999999', 1, /knows no such job/);
      await expectFailure('dshctl jobs 999999', 1, /there is no job 999999 here/);
      await expectFailure('dshctl kill -s LOUD 1', 2, /expected a signal/);
    });
  });

  test('drain leaves a node alone, this one and another over ssh', async () => {
    for (const node of ['h1', 'h2']) {
      expect((await sh(`dshctl drain ${node}`)).stdout).toMatch(`${node}: draining: new jobs`);
      await waitUntil('it to be known', async () => {
        const { nodes } = await json<{ nodes: NodeView[] }>('dshctl status --json');
        return nodes.some(({ name, state }) => name === node && state === 'draining');
      });
      expect((await sh('dshctl status --names')).stdout).not.toContain(node);
      expect((await sh(`dshctl resume ${node}`)).stdout).toBe(`${node}: in use again\n`);
    }
    await expectFailure('dshctl drain h9', 2, /no node is called h9;/);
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
    ['dshctl kill', 2, /missing required argument 'JOB'; see dshctl kill --help/],
    ['dshctl jobs --bogus', 2, /unknown option '--bogus'; see dshctl jobs --help/],
    ['dshctl jobs 1 --ended', 2, /JOB cannot be used with --all or a filter/],
    ['dshctl status --names --json', 2, /'--names' cannot be used with option '--json'/],
    ['dshctl drain --for 2d', 2, /expected a duration from 0.001s to 1d/],
    ['DSH_SOCKET=/nowhere dshctl status', 3, /no dshd answers at \/nowhere; .*dshctl up HOST/],
  ] as const)('%s ends with %i and one line', (text, status, message) =>
    expectFailure(text, status, message),
  );

  test('a reader that has seen enough is no error', async () => {
    expect(await sh('dshctl status | head -1 | wc -l')).toMatchObject({
      stdout: '1\n',
      stderr: '',
    });
  });
});
