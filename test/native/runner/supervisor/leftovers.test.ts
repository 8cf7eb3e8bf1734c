/** Tests what happens to the processes that are still running when their command exits. */
import { constants } from 'node:os';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { CANCEL_SIGNAL } from '../../../../src/core/wire/frame.ts';
import { waitUntil } from '../../../../tools/lab/wait.ts';
import { createLivenessPipe } from '../../../fixtures/liveness-pipe.ts';
import {
  type StartOptions,
  startRunner,
  type TestJob,
  type TestRunner,
  toBytes,
} from '../../../fixtures/runner.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import type { Command } from '../../../fixtures/wire/command-codec.ts';
import { isAlive } from '../../processes.ts';
import { nativeRunner } from '../../program.ts';

const { SIGCONT, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTSTP } = constants.signals;
const HOUR_MS = 3_600_000;
const directory = createTemporaryDirectory();
/** Shell code that waits until the command has exited, and a little longer. */
const afterExit = 'while kill -0 $$ 2>/dev/null; do sleep 0.01; done; sleep 0.2';
let runner: TestRunner;

beforeAll(async () => {
  runner = await startRunner(nativeRunner);
  return () => runner.link.destroy();
});

function run(script: string, changes: Partial<Command> = {}, options?: StartOptions): TestJob {
  return runner.start({ arguments: toBytes('bash', '-c', script), ...changes }, options);
}

const listMessages = ({ frames }: TestJob): string[] =>
  frames.flatMap((frame) => ('message' in frame ? [`${frame.type}: ${frame.message}`] : []));

async function waitForExit(job: TestJob): Promise<void> {
  const { pid } = await job.frame('started');
  await waitUntil('the command to exit', () => !isAlive(pid));
}

describe('a job waits for a process that holds', { concurrent: true }, () => {
  test.for<[string, string, Partial<Command>?, StartOptions?]>([
    ['its stdout', '2>&-'],
    ['its stderr', '>&-'],
    ['its stdout on another descriptor', '7>&1 >&- 2>&-'],
    ['its output, which is /dev/null', '', { devNull: 0b110 }],
    ['its terminal', '', { terminals: 0b111 }],
    ['its output, within the limit', '', {}, { leftoverWaitMs: HOUR_MS }],
  ])('%s', async ([name, redirections, changes, options]) => {
    const file = `${directory}/${name.replaceAll(/\W/g, '')}`;
    const job = run(`(${afterExit}; : >${file}) ${redirections} & exit 3`, changes, options);
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 3 });
    expect(await run(`test -e ${file}`).finalFrame()).toMatchObject({ status: 0 });
    expect(listMessages(job).join()).not.toContain('terminating');
  });

  test('its output, names it, and delivers what it prints', async () => {
    const job = run('cat <&0 &');
    expect((await job.frame('notice')).message).toMatch(/^waiting for .*: cat \(\d+\)$/);
    job.send({ type: 'data', stream: 0, bytes: Buffer.from('late') });
    job.send({ type: 'eof', stream: 0 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toBe('late');
  });

  test('its output, although it keeps forking and exiting', async () => {
    const jobs = Array.from({ length: 10 }, () =>
      run(`exec perl -e 'fork && exit for 1..200; print "late"'`),
    );
    await Promise.all(jobs.map((job) => job.finalFrame()));
    expect(jobs.map((job) => job.output(1).toString())).toEqual(jobs.map(() => 'late'));
  });

  test('its terminal, and lets it change the modes', async () => {
    const job = run(`(${afterExit}; stty -echo <&1; echo late) &`, { terminals: 0b111 });
    await job.finalFrame();
    expect(job.output(1).toString()).toBe('late\r\n');
  });

  test('its output, although its parent has left the session', async () => {
    const parent = `(${afterExit}; echo late) & exec setsid sleep 1 >&- 2>&-`;
    const job = run(`(${parent}) &`);
    await job.finalFrame();
    expect(job.output(1).toString()).toBe('late\n');
  });
});

test.for<[string, string, Partial<Command>?, StartOptions?]>([
  ['redirected output', 'sleep 1000 >/dev/null 2>&1'],
  ['its own /dev/null', 'sleep 1000 >/dev/null 2>&1', { devNull: 0b110 }],
  ['only the input of a terminal', 'sleep 1000 <&0 >/dev/null 2>&1', { terminals: 0b111 }],
  ['its own process group on a terminal', 'set -m; sleep 1000', { terminals: 0b111 }],
  ['its own session', 'setsid sleep 1000'],
  ['its own session, even under a limit', 'setsid sleep 1000', {}, { leftoverWaitMs: HOUR_MS }],
])('a process with %s keeps running, and delays nothing', async ([, line, changes, options]) => {
  const pipe = createLivenessPipe(directory);
  const job = run(`${line} & echo $! $PPID >${pipe.path}`, changes, options);
  const [pid, supervisor] = (await pipe.closed).split(' ').map(Number) as [number, number];
  onTestFinished(() => void process.kill(pid, 'SIGKILL'));
  expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
  await waitUntil('the supervisor to exit', () => !isAlive(supervisor));
  expect(isAlive(pid)).toBe(true);
});

describe('a job terminates its leftovers first, and says so,', { concurrent: true }, () => {
  const exited = { type: 'exited', status: 3 };
  test.for<[string, string, object, number | undefined]>([
    ['after its limit', 'sleep 1000 & exit 3', exited, 200],
    ['if they hold no output', 'sleep 1000 >/dev/null 2>&1 & exit 3', exited, HOUR_MS],
    ['if they ignore SIGTERM', 'trap "" TERM; sleep 1000 & exit 3', exited, 0],
    ['if a signal kills it', 'sleep 1000 & kill -KILL $$', { signal: 9 }, undefined],
  ])('%s', async ([, script, outcome, leftoverWaitMs]) => {
    const job = run(`trap 'echo $!' DEBUG; ${script}`, { graceMs: 200 }, { leftoverWaitMs });
    expect(await job.finalFrame()).toMatchObject(outcome);
    const pid = Number(job.output(1).toString().trim());
    expect(listMessages(job)).toContainEqual(
      expect.stringMatching(`^error: terminating .* left running: \\w+ \\(${pid}\\)`),
    );
    expect(isAlive(pid)).toBe(false);
  });
});

test.for([
  ['sleep 1000 &', true, 122],
  ['sleep 1000 &', false, 0],
  ['sleep 1000 & exit 3', true, 3],
  ['exec >/dev/null 2>&1; sleep 1000 &', true, 0],
] as const)(
  '%s with needsWholeOutput %s exits with %i',
  async ([script, needsWholeOutput, status]) => {
    const job = run(script, { graceMs: 200 }, { leftoverWaitMs: 200, needsWholeOutput });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status });
  },
);

describe('the wait', { concurrent: true }, () => {
  test.for([
    [SIGINT, SIGINT],
    [SIGQUIT, SIGQUIT],
    [SIGHUP, SIGHUP],
    [SIGTERM, SIGTERM],
    [CANCEL_SIGNAL, SIGTERM],
  ] as const)('ends with signal %i, and so do all processes', async ([sent, signal]) => {
    const pipe = createLivenessPipe(directory);
    const job = run(`exec 3>${pipe.path}; sleep 1000 & setsid sleep 1000 &`);
    await waitForExit(job);
    job.send({ type: 'signal', signal: sent, isForGroup: 1 });
    expect(await job.finalFrame()).toEqual({ type: 'signaled', signal });
    await pipe.closed;
  });

  test('ends with ^C on a terminal', async () => {
    const job = run('sleep 1000 &', { terminals: 0b111 });
    await job.frame('notice');
    job.send({ type: 'data', stream: 0, bytes: Buffer.from('\x03') });
    expect(await job.finalFrame()).toEqual({ type: 'signaled', signal: SIGINT });
  });

  test('ends if ^C has made the command exit', async () => {
    const job = run(`trap 'exit 0' INT; (trap '' INT QUIT; echo ready; exec sleep 1000) &
      while :; do sleep 0.05; done`);
    await job.waitForText(1, 'ready');
    job.send({ type: 'signal', signal: SIGINT, isForGroup: 1 });
    expect(await job.finalFrame()).toEqual({ type: 'signaled', signal: SIGINT });
  });

  test('ends with the time limit', async () => {
    const job = run('sleep 1000 &', { timeoutMs: 300 }, { leftoverWaitMs: HOUR_MS });
    expect(await job.finalFrame()).toEqual({ type: 'timed-out' });
  });

  test('can be stopped and continued', async () => {
    const job = run('cat <&0 &');
    await waitForExit(job);
    job.send({ type: 'signal', signal: SIGTSTP, isForGroup: 1 });
    await job.frame('stopped');
    job.send({ type: 'signal', signal: SIGCONT, isForGroup: 1 });
    job.send({ type: 'eof', stream: 0 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
  });
});
