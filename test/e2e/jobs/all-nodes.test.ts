/** `dshctl jobs --all` and `kill NODE:JOB`: jobs that were started on other machines. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';

describe('a job that was started elsewhere', { tags: ['openssh-server', 'openssh-client'] }, () => {
  let lab: Lab;
  const children: ChildProcess[] = [];
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 3 });
  });
  afterEach(() => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
  });
  afterAll(() => lab.close());

  function sh(text: string): Promise<CommandResult> {
    return lab.runFrom('h1', ['sh', '-c', text]);
  }

  /** The number of the job that runs, when the daemon of that host knows it. */
  async function findJob(from: string): Promise<number> {
    let job: number | undefined;
    await waitUntil('the job to run', async () => {
      const { stdout } = await lab.runFrom(from, ['dshctl', 'jobs', '--json']);
      const { jobs } = JSON.parse(stdout || '{"jobs":[]}') as {
        jobs: { job: number; startedSecondsAgo?: number }[];
      };
      job = jobs.find(({ startedSecondsAgo }) => startedSecondsAgo !== undefined)?.job;
      return job !== undefined;
    });
    return job!;
  }

  /** Runs on h3 until it is killed. */
  async function startJob(from: string): Promise<{ job: number; ended: Promise<unknown> }> {
    const words = ['-H', 'h3', 'sleep', '600'];
    const child = spawn('dsh', words, { env: lab.environment(from), stdio: 'ignore' });
    children.push(child);
    const ended = once(child, 'exit');
    return { job: await findJob(from), ended };
  }

  test('is listed with all, and ended over ssh', async () => {
    const here = await startJob('h1');
    const there = await startJob('h2');
    const { stdout } = await sh('dshctl jobs --all --json');
    expect((JSON.parse(stdout) as { jobs: unknown[] }).jobs).toMatchObject([
      { from: 'h1', job: here.job, node: 'h3', command: 'sleep 600' },
      { from: 'h2', job: there.job, node: 'h3', command: 'sleep 600' },
    ]);
    expect((await sh('dshctl jobs -a --node h3')).stdout).toMatch(
      new RegExp(`^from +job +user.*\\nh1 +${here.job} .*\\nh2 +${there.job} .*sleep 600\\n$`),
    );
    expect((await sh('dshctl jobs -a --node h2')).stdout).toBe('');
    // A wrong name comes to light before a job is ended.
    expect(await sh(`dshctl kill ${here.job} h2:`)).toMatchObject({ status: 2 });
    const killed = await sh(`dshctl kill h2:${there.job} ${here.job}`);
    expect(killed).toMatchObject({ status: 0, stdout: '', stderr: '' });
    for (const { ended } of [here, there]) expect(await ended).toEqual([null, 'SIGTERM']);
  });

  test('is known to the next daemon when the one that placed it restarts', async () => {
    const { ended } = await startJob('h1');
    await lab.host('h1').kill('dshd');
    await lab.host('h1').startDaemon();
    const job = await findJob('h1');
    expect(await sh(`dshctl kill ${job}`)).toMatchObject({ status: 0, stdout: '', stderr: '' });
    expect(await ended).toEqual([null, 'SIGTERM']);
  });

  test.each([
    ['DSH_RSH=false dshctl jobs --all', 1, /^dshctl: h2: it ended with status 1$/m],
    ['dshctl jobs --node h9', 2, /^dshctl: no node is called h9;/m],
    ['dshctl kill h2:999999', 1, /^dshctl: job 999999: .*no such job/],
    ['dshctl kill h9:1', 125, /no node is called h9;/],
    ['dshctl kill zürich::1:17', 125, /no node is called zürich::1;/],
    ['dshctl kill h2:', 2, /expected a job ID such as 17/],
  ])('%s fails by %i, and says why', async (text, status, message) => {
    const result = await sh(text);
    expect(result).toMatchObject({ status, stdout: '' });
    expect(result.stderr).toMatch(message);
  });
});
