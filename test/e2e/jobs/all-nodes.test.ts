/**
 * Tests `dshctl jobs --all` and `dshctl kill NODE:JOB`, which reach jobs that were submitted on
 * other nodes.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';

describe('jobs across the cluster', { tags: ['openssh-server', 'openssh-client'] }, () => {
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

  /** Waits until the daemon on `from` lists a running job, and returns its ID. */
  async function findJob(from: string): Promise<string> {
    let job: string | undefined;
    await waitUntil('the job to run', async () => {
      const { stdout } = await lab.runFrom(from, ['dshctl', 'jobs', '--json']);
      const { jobs } = JSON.parse(stdout || '{"jobs":[]}') as {
        jobs: { id: string; startedSecondsAgo?: number }[];
      };
      job = jobs.find(({ startedSecondsAgo }) => startedSecondsAgo !== undefined)?.id;
      return job !== undefined;
    });
    return job!;
  }

  /** Starts a node's daemon, and waits until h1 can list the jobs of all nodes. */
  async function startDaemon(name: string): Promise<void> {
    await lab.host(name).startDaemon();
    await waitUntil('all nodes to be up', async () => (await sh('dshctl jobs --all')).status === 0);
  }

  /** Submits a job on `from` that runs on h3 until it is killed. */
  async function startJob(from: string): Promise<{ job: string; exited: Promise<unknown> }> {
    const args = ['-H', 'h3', 'sleep', '600'];
    const child = spawn('dsh', args, { env: lab.environment(from), stdio: 'ignore' });
    children.push(child);
    const exited = once(child, 'exit');
    return { job: await findJob(from), exited };
  }

  test('are listed by --all and can be killed over ssh', async () => {
    const local = await startJob('h1');
    const remote = await startJob('h2');
    const { stdout } = await sh('dshctl jobs --all --json');
    expect((JSON.parse(stdout) as { jobs: unknown[] }).jobs).toMatchObject([
      { from: 'h1', id: local.job, node: 'h3', command: 'sleep 600' },
      { from: 'h2', id: `h2:${remote.job}`, node: 'h3', command: 'sleep 600' },
    ]);
    expect((await sh('dshctl jobs -a --node h3')).stdout).toMatch(
      new RegExp(`^from +job +user.*\\nh1 +${local.job} .*\\nh2 +h2:${remote.job} .*sleep 600\\n$`),
    );
    expect((await sh('dshctl jobs -a --node h2')).stdout).toBe('');
    // A malformed job ID is rejected before any job is killed.
    expect(await sh(`dshctl kill ${local.job} h2:`)).toMatchObject({ status: 2 });
    const killed = await sh(`dshctl kill h2:${remote.job} ${local.job}`);
    expect(killed).toMatchObject({ status: 0, stdout: '', stderr: '' });
    for (const { exited } of [local, remote]) expect(await exited).toEqual([null, 'SIGTERM']);
  });

  test('are not silently missing from --all if their node is down', async () => {
    await lab.host('h2').kill('dshd');
    onTestFinished(() => startDaemon('h2'));
    await waitUntil('h2 to be down', async () =>
      /^h2 +down /m.test((await sh('dshctl status')).stdout),
    );
    expect(await sh('dshctl jobs --all')).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(/^dshctl: h2: its jobs are not listed, because its state is/m),
    });
  });

  test('can still be killed after the daemon that placed them restarts', async () => {
    const { exited } = await startJob('h1');
    await lab.host('h1').kill('dshd');
    await startDaemon('h1');
    const job = await findJob('h1');
    expect(await sh(`dshctl kill ${job}`)).toMatchObject({ status: 0, stdout: '', stderr: '' });
    expect(await exited).toEqual([null, 'SIGTERM']);
  });

  test.each([
    ['DSH_RSH=false dshctl jobs --all', 1, /^dshctl: h2: exited with status 1$/m],
    ['dshctl jobs --node h9', 2, /^dshctl: unknown node h9;/m],
    ['dshctl kill h2:f999999', 1, /^dshctl: job h2:f999999: .*no such job/],
    ['dshctl kill h9:1', 125, /^dsh: h9: not a node/],
    ['dshctl kill zürich::1:17', 125, /^dsh: zürich::1: /],
    ['dshctl kill h2:', 2, /expected a job ID such as/],
  ])('%s fails with status %i and an explanation', async (text, status, message) => {
    const result = await sh(text);
    expect(result).toMatchObject({ status, stdout: '' });
    expect(result.stderr).toMatch(message);
  });
});
