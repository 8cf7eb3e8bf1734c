/** Tests that the supervisor terminates all of a job's processes when the job is lost or abandoned. */
import { writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { waitUntil } from '../../../../tools/lab/wait.ts';
import { STREAM_WINDOW_BYTES } from '../../../../src/core/wire/frame.ts';
import { createLivenessPipe } from '../../../fixtures/liveness-pipe.ts';
import { startRunner, type TestJob, type TestRunner, toBytes } from '../../../fixtures/runner.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import type { Command } from '../../../fixtures/wire/command-codec.ts';
import { isAlive, parentOf } from '../../processes.ts';
import { nativeRunner } from '../../program.ts';

const { SIGKILL, SIGTERM, SIGSTOP, SIGCONT, SIGTSTP } = constants.signals;
const tempDirectory = createTemporaryDirectory();
const forkChainScript = join(tempDirectory, 'hop');

beforeAll(() => {
  // Each process starts the next in a new session and exits, up to 20,000 times.
  const script = '#!/bin/sh\n[ $1 -gt 20000 ] || setsid "$0" $(($1 + 1)) &\n';
  writeFileSync(forkChainScript, script, { mode: 0o755 });
});

function runShell(runner: TestRunner, script: string, changes: Partial<Command> = {}): TestJob {
  return runner.start({ arguments: toBytes('bash', '-c', script, forkChainScript), ...changes });
}

/** Commands that print `ready` and hold a liveness pipe open as descriptor 3. */
const inSession: readonly [string, string][] = [
  ['a single process', 'echo ready; exec sleep 1000'],
  ['processes in the background', 'sleep 1000 & sleep 1000 & echo ready; wait'],
  ['a job of a shell with job control', 'set -m; sleep 1000 & echo ready; wait'],
  ['a process that ignores signals', `trap '' TERM HUP INT; echo ready; while :; do sleep 1; done`],
  ['a stopped tree', 'sleep 1000 & kill -STOP $!; echo ready; kill -STOP $$'],
];
const escaped: readonly [string, string][] = [
  ['a process in its own session', `setsid sh -c 'echo ready; exec sleep 1000' & wait`],
  [
    'a daemon that was forked twice',
    `(setsid sh -c '(echo ready; exec sleep 1000) & exit' &); exec sleep 1000`,
  ],
  [
    'fifty sessions',
    'for i in $(seq 50); do setsid sleep 1000 & done; echo ready; exec sleep 1000',
  ],
  [
    'five processes that fork endlessly',
    'for i in 1 2 3 4 5; do "$0" 0 & done; echo ready; exec sleep 1000',
  ],
];

type Interruption = (runner: TestRunner, job: TestJob, pid: number) => void;
const interruptions: readonly [string, readonly (readonly [string, string])[], Interruption][] = [
  ['the agent disconnects', [...inSession, ...escaped], (runner) => runner.link.destroy()],
  [
    'the runner is killed',
    [...inSession, ...escaped],
    (runner) => process.kill(runner.pid, SIGKILL),
  ],
  ['it is abandoned', [...inSession, ...escaped], (_, job) => job.send({ type: 'abandon' })],
  [
    'its supervisor is killed',
    inSession,
    (_runner, _job, pid) => process.kill(parentOf(pid), SIGKILL),
  ],
];

describe('no process of a job survives', () => {
  describe.each(interruptions)('when %s', (_, commands, interrupt) => {
    it.each(commands)('and it consists of %s', async (__, script) => {
      const runner = await startRunner(nativeRunner);
      const lifeline = createLivenessPipe(tempDirectory);
      const job = runShell(runner, `exec 3>${lifeline.path}; ${script}`);
      await job.waitForText(1, 'ready');
      const { pid } = await job.frame('started');
      const supervisor = parentOf(pid);
      interrupt(runner, job, pid);
      await lifeline.closed;
      await waitUntil('the supervisor to exit', () => !isAlive(supervisor));
      runner.link.destroy();
      await runner.exited;
    });
  });

  it('when it is abandoned while its final frame waits for credit', async () => {
    const runner = await startRunner(nativeRunner);
    const lifeline = createLivenessPipe(tempDirectory);
    // The excess over the window fits in the pipe.
    const bytes = STREAM_WINDOW_BYTES + 40_000;
    const script = `setsid sleep 1000 3>${lifeline.path} & head -c ${bytes} /dev/zero & wait $!`;
    const argv = toBytes('bash', '-c', script);
    const job = runner.start({ arguments: argv }, { withoutCredit: true });
    await lifeline.opened;
    const { pid } = await job.frame('started');
    await waitUntil('the command to exit', () => !isAlive(pid));
    job.send({ type: 'abandon' });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    await lifeline.closed;
    runner.link.destroy();
  });
});

describe('a job', () => {
  let runner: TestRunner;
  beforeAll(async () => {
    runner = await startRunner(nativeRunner);
    return () => runner.link.destroy();
  });

  it('is lost if its supervisor is killed, without affecting other jobs', async () => {
    const otherJob = runner.start({ arguments: toBytes('cat') });
    const job = runShell(runner, 'echo ready; exec sleep 1000');
    await job.waitForText(1, 'ready');
    const { pid } = await job.frame('started');
    process.kill(parentOf(pid), SIGKILL);
    expect(await job.finalFrame()).toEqual({
      type: 'lost',
      pid,
      message: `the command's supervisor was killed, so process ${pid} was terminated`,
    });
    otherJob.send({ type: 'eof', stream: 0 });
    expect(await otherJob.finalFrame()).toEqual({ type: 'exited', status: 0 });
  });

  it('does not take a job service that it has started with it', async () => {
    const service = 'printf dsh-job-service >/proc/$$/comm; sleep 600 & echo $! ready; wait';
    const job = runShell(runner, `setsid bash -c '${service}' & wait`);
    await job.waitForText(1, 'ready');
    const supervisor = parentOf((await job.frame('started')).pid);
    job.send({ type: 'abandon' });
    await waitUntil('the supervisor to exit', () => !isAlive(supervisor));
    const detachedPid = Number.parseInt(job.output(1).toString());
    expect(isAlive(detachedPid)).toBe(true);
    process.kill(detachedPid);
  });

  it('is lost if it kills its supervisor before STARTED is sent', async () => {
    const jobs = Array.from({ length: 20 }, () =>
      runShell(runner, 'echo x; kill -KILL $PPID; sleep 9'),
    );
    const types = await Promise.all(jobs.map(async (job) => (await job.finalFrame()).type));
    expect(new Set(types)).toEqual(new Set(['lost']));
  });

  it('leaves a daemon with its own session running', async () => {
    const lifeline = createLivenessPipe(tempDirectory);
    const daemon = `trap "echo survived >&3; exit" TERM; echo $$; while :; do sleep 0.01; done`;
    const job = runShell(runner, `setsid sh -c '${daemon}' 3>${lifeline.path} & read -r _; exit 3`);
    await job.waitForText(1, '\n');
    const supervisor = parentOf((await job.frame('started')).pid);
    job.send({ type: 'eof', stream: 0 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 3 });
    await waitUntil('the supervisor to exit', () => !isAlive(supervisor));
    process.kill(Number(job.output(1).toString()), SIGTERM);
    expect(await lifeline.closed).toBe('survived\n');
  });

  it('has its leftovers and daemons killed if it is abandoned while it waits', async () => {
    const lifeline = createLivenessPipe(tempDirectory);
    const job = runShell(
      runner,
      `exec 3>${lifeline.path}; setsid sleep 1000 & sleep 1000 & exit 4`,
    );
    const { pid } = await job.frame('started');
    await waitUntil('the command to exit', () => !isAlive(pid));
    job.send({ type: 'abandon' });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 4 });
    await lifeline.closed;
  });

  it.each([SIGSTOP, SIGTSTP])(
    'is stopped by signal %i and continued by SIGCONT',
    async (signal) => {
      const job = runner.start({ arguments: toBytes('cat') });
      await job.frame('started');
      job.send({ type: 'signal', signal, isForGroup: 0 });
      expect(await job.frame('stopped')).toEqual({ type: 'stopped', signal });
      job.send({ type: 'data', stream: 0, bytes: Buffer.from('later') });
      job.send({ type: 'eof', stream: 0 });
      job.send({ type: 'signal', signal: SIGCONT, isForGroup: 0 });
      expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
      expect(job.output(1).toString()).toBe('later');
    },
  );

  it('ignores invalid signals, and delivers a valid one to the command, not the supervisor', async () => {
    const job = runner.start({ arguments: toBytes('sleep', '1000') });
    await job.frame('started');
    job.send({ type: 'signal', signal: 0, isForGroup: 0 });
    job.send({ type: 'signal', signal: 65, isForGroup: 0 });
    job.send({ type: 'signal', signal: SIGTERM, isForGroup: 0 });
    expect(await job.finalFrame()).toEqual({ type: 'signaled', signal: SIGTERM });
  });
});

describe('a time limit', () => {
  let runner: TestRunner;
  beforeAll(async () => {
    runner = await startRunner(nativeRunner);
    return () => runner.link.destroy();
  });

  it('terminates the process tree and delivers its last output', async () => {
    const lifeline = createLivenessPipe(tempDirectory);
    const script = `exec 3>${lifeline.path}; setsid sleep 1000 & trap 'echo told; exit 5' TERM; wait`;
    const job = runShell(runner, script, { timeoutMs: 3000 });
    expect(await job.finalFrame()).toEqual({ type: 'timed-out' });
    expect(job.output(1).toString()).toBe('told\n');
    await lifeline.closed;
  });

  it('kills a command that ignores SIGTERM', async () => {
    const script = `trap '' TERM; while :; do sleep 1; done`;
    const job = runShell(runner, script, { graceMs: 200, timeoutMs: 1000 });
    const { pid } = await job.frame('started');
    expect(await job.finalFrame()).toEqual({ type: 'timed-out' });
    expect(isAlive(pid)).toBe(false);
  });

  it('has no effect if it is not reached', async () => {
    const job = runShell(runner, 'exit 6', { timeoutMs: 100_000 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 6 });
  });
});
