/**
 * Tests a job in the runner: its exit status, streams, flow control and
 * signals.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { waitUntil } from '../../../../tools/lab/wait.ts';
import { childrenOf } from '../../processes.ts';
import { nativeRunner } from '../../program.ts';
import { STREAM_WINDOW_BYTES } from '../../../../src/core/wire/frame.ts';
import { isSessionVariable } from '../../../fixtures/session-variables.ts';
import { createLivenessPipe } from '../../../fixtures/liveness-pipe.ts';
import { startRunner, type TestJob, type TestRunner, toBytes } from '../../../fixtures/runner.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const tempDirectory = createTemporaryDirectory();
let runner: TestRunner;

beforeAll(async () => {
  // Remove session variables, such as those of a desktop login, which the runner would add.
  const env = Object.entries(process.env).filter(([name]) => !isSessionVariable(name));
  runner = await startRunner(nativeRunner, { env: Object.fromEntries(env) });
  return () => runner.link.destroy();
});

function runShell(script: string, ...argv: readonly string[]): TestJob {
  return runner.start({ arguments: toBytes('sh', '-c', script, ...argv) });
}

describe('a command', () => {
  it('gets its arguments, environment, working directory and umask', async () => {
    const job = runner.start({
      arguments: toBytes(
        'sh',
        '-c',
        'printf "<%s>" "$0" "$@"; echo; pwd; umask; tr "\\0" "\\n" <"/proc/$$/environ"',
        'zero',
        '',
        "it's",
        'Zoë\n',
      ),
      environment: toBytes('PATH=/usr/bin:/bin', 'EMPTY=', '1=a=b'),
      directory: Buffer.from(tempDirectory),
      umask: 0o027,
    });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toMatch(/^<zero><><it's><Zoë\n>\n/);
    const lines = job.output(1).toString().trimEnd().split('\n').slice(2);
    expect(lines.slice(0, 2)).toEqual([tempDirectory, '0027']);
    expect(lines.slice(2).sort()).toEqual(['1=a=b', 'EMPTY=', 'PATH=/usr/bin:/bin']);
  });

  it.each([0, 1, 42, 255])('exits with %i', async (status) => {
    expect(await runShell(`exit ${status}`).finalFrame()).toEqual({ type: 'exited', status });
  });

  it.each(['SIGHUP', 'SIGKILL', 'SIGSEGV'] as const)('is killed by %s', async (name) => {
    const signal = constants.signals[name];
    expect(await runShell(`kill -${signal} $$`).finalFrame()).toEqual({ type: 'signaled', signal });
  });

  it('has its own output and exit status among 50 concurrent commands', async () => {
    const jobs = Array.from({ length: 50 }, (_, index) => runShell(`echo ${index}; exit ${index}`));
    for (const [index, job] of jobs.entries()) {
      expect(await job.finalFrame()).toEqual({ type: 'exited', status: index });
      expect(job.output(1).toString()).toBe(`${index}\n`);
    }
  });

  it('has exactly one final frame, and no frame after it', async () => {
    const job = runShell('exec <&-; echo out; echo err >&2');
    job.send({ type: 'data', stream: 0, bytes: randomBytes(1000) });
    await job.finalFrame();
    job.send({ type: 'data', stream: 0, bytes: randomBytes(1000) });
    job.send({ type: 'signal', signal: 15, isForGroup: 0 });
    job.send({ type: 'abandon' });
    runner.channel.send({ type: 'ping' });
    await runner.channel.frame('pong');
    expect(job.frames.at(-1)).toEqual({ type: 'exited', status: 0 });
    expect(job.frames.filter(({ type }) => type === 'exited')).toHaveLength(1);
    expect(job.output(1).toString()).toBe('out\n');
    expect(job.output(2).toString()).toBe('err\n');
  });
});

describe('streams', () => {
  it('carry four flow-control windows of data through cat intact', async () => {
    const bytes = randomBytes(4 * STREAM_WINDOW_BYTES);
    const job = runner.start({ arguments: toBytes('cat') });
    let sent = 0;
    let received = 0;
    while (sent < bytes.length) {
      const chunk = bytes.subarray(sent, sent + 65_536);
      job.send({ type: 'data', stream: 0, bytes: chunk });
      sent += chunk.length;
      await job.waitForBytes(1, sent - STREAM_WINDOW_BYTES);
      received = job.output(1).length;
    }
    job.send({ type: 'eof', stream: 0 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(received).toBeLessThanOrEqual(sent);
    expect(job.output(1).equals(bytes)).toBe(true);
    const credit = job.frames.reduce(
      (total, frame) => total + (frame.type === 'credit' ? frame.bytes : 0),
      0,
    );
    expect(credit).toBe(bytes.length);
  });

  it('send at most one window without credit, and the rest once credit arrives', async () => {
    // The excess fits in a pipe, so the command can exit.
    const total = STREAM_WINDOW_BYTES + 50_000;
    const lifeline = createLivenessPipe(tempDirectory);
    const job = runner.start(
      { arguments: toBytes('sh', '-c', `head -c ${total} /dev/zero; echo >${lifeline.path}`) },
      { withoutCredit: true },
    );
    await lifeline.closed;
    await job.waitForBytes(1, STREAM_WINDOW_BYTES);
    // Running another job to completion ensures that the runner's event loop has run since.
    await runShell('exit 0').finalFrame();
    expect(job.output(1)).toHaveLength(STREAM_WINDOW_BYTES);
    expect(job.frames.some(({ type }) => type === 'exited')).toBe(false);
    job.send({ type: 'credit', stream: 1, bytes: 10 });
    await job.waitForBytes(1, STREAM_WINDOW_BYTES + 10);
    job.send({ type: 'credit', stream: 1, bytes: STREAM_WINDOW_BYTES });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1)).toHaveLength(total);
  });

  it.each([
    ['yes', ['yes']],
    ['dd', ['dd', 'if=/dev/zero', 'bs=1M', 'status=none']],
    ['a pipeline', ['sh', '-c', 'yes | { cat; kill -PIPE $$; }']],
  ])('send SIGPIPE to %s when their reader closes', async (_, argv) => {
    const job = runner.start({ arguments: toBytes(...argv) }, { withoutCredit: true });
    await job.waitForBytes(1, STREAM_WINDOW_BYTES);
    job.send({ type: 'broken', stream: 1 });
    expect(await job.finalFrame()).toEqual({ type: 'signaled', signal: constants.signals.SIGPIPE });
    expect(job.output(2).toString()).toBe('');
  });

  it('can be opened as /dev/stdout and /dev/stderr', async () => {
    const job = runShell('cat >/dev/stdout; echo err >/dev/stderr');
    job.send({ type: 'data', stream: 0, bytes: Buffer.from('in') });
    job.send({ type: 'eof', stream: 0 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect([job.output(1).toString(), job.output(2).toString()]).toEqual(['in', 'err\n']);
  });

  it('leak no descriptors in the runner or into other commands', async () => {
    const dedicatedRunner = await startRunner(nativeRunner);
    // The runner holds one descriptor for each supervisor, including idle ones.
    const count = (): number =>
      readdirSync(`/proc/${dedicatedRunner.pid}/fd`).length -
      childrenOf(dedicatedRunner.pid).length;
    const listing = { arguments: toBytes('ls', '/proc/self/fd') };
    const tooLong = { arguments: toBytes('true', 'x'.repeat(200_000)) };
    const otherJob = dedicatedRunner.start({ arguments: toBytes('cat') });
    await otherJob.frame('started');
    const before = count();
    for (let pair = 0; pair < 12; pair += 1) {
      const job = dedicatedRunner.start(listing);
      await job.finalFrame();
      expect(job.output(1).toString()).toBe('0\n1\n2\n3\n');
      await dedicatedRunner.start(tooLong).finalFrame();
    }
    await waitUntil('the runner to close all descriptors', () => count() === before);
    dedicatedRunner.link.destroy();
    await dedicatedRunner.exited;
  });

  it('keep working when another stream is broken', async () => {
    const job = runner.start({ arguments: toBytes('cat') });
    await job.frame('started');
    job.send({ type: 'broken', stream: 2 });
    job.send({ type: 'broken', stream: 2 });
    job.send({ type: 'data', stream: 0, bytes: Buffer.from('still here') });
    job.send({ type: 'eof', stream: 0 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toBe('still here');
  });

  it('report BROKEN when the command closes its input', async () => {
    const lifeline = createLivenessPipe(tempDirectory);
    const job = runShell(`exec <&-; exec sleep 1000 >${lifeline.path}`);
    // The supervisor may hold the pipe open until STARTED, which is why a client sends no input
    // before that frame.
    await Promise.all([lifeline.opened, job.frame('started')]);
    job.send({ type: 'data', stream: 0, bytes: Buffer.from('unread') });
    expect(await job.frame('broken')).toEqual({ type: 'broken', stream: 0 });
    job.send({ type: 'abandon' });
    await job.finalFrame();
  });
});

describe('signals', () => {
  it('for the process group reach all of it', async () => {
    const lifeline = createLivenessPipe(tempDirectory);
    const job = runShell(`trap 'exit 5' USR1; sleep 1000 >${lifeline.path} & wait`);
    await lifeline.opened;
    job.send({ type: 'signal', signal: constants.signals.SIGUSR1, isForGroup: 1 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 5 });
    await lifeline.closed;
  });

  it('with an unknown number are ignored', async () => {
    const job = runner.start({ arguments: toBytes('cat') });
    await job.frame('started');
    job.send({ type: 'signal', signal: 200, isForGroup: 0 });
    job.send({ type: 'eof', stream: 0 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
  });

  it('terminate an abandoned command with SIGTERM, so that it can clean up', async () => {
    const lifeline = createLivenessPipe(tempDirectory);
    const file = join(tempDirectory, 'unfinished.o');
    const job = runShell(`: >${file}; trap 'rm ${file}; exit 1' TERM
      sleep 1000 >${lifeline.path} & wait`);
    await lifeline.opened;
    job.send({ type: 'abandon' });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 1 });
    expect(existsSync(file)).toBe(false);
  });

  it('escalate to SIGKILL if an abandoned command ignores SIGTERM', async () => {
    const lifeline = createLivenessPipe(tempDirectory);
    const job = runShell(`trap '' TERM; exec sleep 1000 >${lifeline.path}`);
    await lifeline.opened;
    job.send({ type: 'abandon' });
    expect(await job.finalFrame()).toEqual({ type: 'signaled', signal: constants.signals.SIGKILL });
    await lifeline.closed;
  });

  it('terminate an abandoned command whose output is not being read', async () => {
    const job = runner.start({ arguments: toBytes('yes') }, { withoutCredit: true });
    await job.waitForBytes(1, STREAM_WINDOW_BYTES);
    job.send({ type: 'abandon' });
    expect(await job.finalFrame()).toEqual({ type: 'signaled', signal: constants.signals.SIGTERM });
  });
});
