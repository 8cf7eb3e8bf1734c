/**
 * Tests that a command with `spoolsOutput` runs on while its agent is silent. These tests send no
 * heartbeats, so an outage begins three seconds after their last frame.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync, truncateSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { readLink } from '../../../../src/os/read-files.ts';
import { type Frame, TERMINAL_MODES_BYTES } from '../../../../src/core/wire/frame.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import {
  startRunner,
  type StartOptions,
  type TestJob,
  type TestRunner,
  toBytes,
} from '../../../fixtures/runner.ts';
import type { Command } from '../../../fixtures/wire/command-codec.ts';
import { nativeRunner } from '../../program.ts';

const MEBIBYTE = 1 << 20;
/** Prints 4 MB, which is four times the flow control window. */
const PRINT = 'seq -f %099g 40000';
const printed = execFileSync('sh', ['-c', PRINT], { maxBuffer: 8 * MEBIBYTE });
const SUCCESS = { type: 'exited', status: 0 };
const ECHO = 0o10;
const EXTPROC = 0o200000;

describe.concurrent('spooling', { tags: ['slow'] }, () => {
  test('a command finishes, and each of its outputs arrives complete', async () => {
    const runner = await startRunner(nativeRunner);
    // Descriptor 7 is a stream for output, opened with O_WRONLY.
    const inherited = [Uint8Array.of(3, 2, 0, 0, 0, 7, 0, 0, 0, 0, 1)];
    const job = start(runner, `${PRINT}; ${PRINT} >&2; ${PRINT} >&7`, {}, { inherited });
    const unspooled = start(runner, PRINT, {}, { spoolsOutput: false });
    await job.frame('exit-pending');
    expect(unspooled.frames.map(({ type }) => type)).not.toContain('exit-pending');

    for (const stream of [1, 2, 4]) grantCredit(job, stream);
    expect(await job.finalFrame()).toEqual(SUCCESS);
    expect([1, 2, 4].map((stream) => hash(job.output(stream)))).toEqual(
      [printed, printed, printed].map(hash),
    );
    expect(job.frames.map(({ type }) => type)).not.toContain('spool-report');
    expect(listSpools(runner)).toEqual([]);
    runner.link.end();
  });

  test("a terminal's output is spooled, and its new modes follow that output", async () => {
    const runner = await startRunner(nativeRunner);
    const modes = Buffer.alloc(TERMINAL_MODES_BYTES);
    modes.writeUInt32BE(ECHO | EXTPROC, 12);
    const job = start(runner, `${PRINT}; stty -echo`, { terminals: 7, modes });
    await job.frame('exit-pending');
    for (const stream of [0, 1, 2]) grantCredit(job, stream);
    expect(await job.finalFrame()).toEqual(SUCCESS);
    expect(hash(Buffer.concat([0, 1, 2].map(job.output)))).toBe(hash(printed));
    // As always, the modes overtake what the kernel still buffers.
    const modesIndex = job.frames.findIndex(({ type }) => type === 'modes');
    expect(countBytes(job.frames.slice(0, modesIndex))).toBeGreaterThan(
      printed.length - 128 * 1024,
    );
    runner.link.end();
  });

  test('flow control still holds back a command whose agent is there', async () => {
    const [present, absent] = [await startRunner(nativeRunner), await startRunner(nativeRunner)];
    const timer = setInterval(() => present.channel.send({ type: 'ping' }), 20);
    const job = start(present, PRINT);
    await start(absent, `sleep 1; ${PRINT}; sleep 1`).frame('exit-pending');
    clearInterval(timer);
    expect(listSpools(present)).toEqual([]);
    expect(job.frames.map(({ type }) => type)).not.toContain('exit-pending');
    for (const runner of [present, absent]) runner.link.end();
  });

  test('the spool stops at 256 MiB, also in a second outage, and reports each wait', async () => {
    const runner = await startRunner(nativeRunner);
    const script = 'seq 45000000';
    const job = start(runner, script);
    await waitUntilBlocked(runner, job, 255 * MEBIBYTE);
    job.send({ type: 'credit', stream: 1, bytes: 50 * MEBIBYTE });
    await waitUntilBlocked(runner, job, 256 * MEBIBYTE);
    expect(statSync(listSpools(runner)[0]!).size).toBe(256 * MEBIBYTE);
    const writtenBytes = await countWrittenBytes(job);
    expect(Math.floor((writtenBytes - countBytes(job.frames)) / MEBIBYTE)).toBe(256);
    const countReports = () => job.frames.filter(({ type }) => type === 'spool-report').length;
    expect(countReports()).toBe(1);

    grantCredit(job, 1);
    expect(await job.finalFrame()).toEqual(SUCCESS);
    const expected = execFileSync('sh', ['-c', `${script} | sha256sum`], { encoding: 'utf8' });
    expect(hash(job.output(1))).toBe(expected.slice(0, 64));
    // On a busy host, the spool can still be full when a third outage begins.
    expect(countReports()).toBeOneOf([2, 3]);
    runner.link.end();
  });

  test('the spool stays within ulimit -f', async () => {
    const runner = await startRunner(nativeRunner);
    execFileSync('prlimit', [`--pid=${runner.pid}`, `--fsize=${MEBIBYTE}`]);
    const job = start(runner, PRINT);
    await waitUntilBlocked(runner, job, MEBIBYTE / 4);
    grantCredit(job, 1);
    expect(await job.finalFrame()).toEqual(SUCCESS);
    expect(hash(job.output(1))).toBe(hash(printed));
    expect(await job.frame('spool-report')).toMatchObject({ hasLostOutput: 0 });
    runner.link.end();
  });

  test('output that cannot be read back is reported', async () => {
    const runner = await startRunner(nativeRunner);
    const job = start(runner, PRINT);
    await job.frame('exit-pending');
    truncateSync(listSpools(runner)[0]!, 1000);
    grantCredit(job, 1);
    await job.finalFrame();
    expect(job.frames.at(-2)).toEqual({ type: 'spool-report', blockedMs: 0, hasLostOutput: 1 });
    runner.link.end();
  });

  test('the lease still expires', async () => {
    const runner = await startRunner(nativeRunner);
    const job = start(runner, `${PRINT}; sleep 1000`, {}, { leaseMs: 4000 });
    expect(await job.finalFrame()).toMatchObject({ type: 'lost' });
    runner.link.end();
  });
});

function start(
  runner: TestRunner,
  script: string,
  command: Partial<Command> = {},
  options: StartOptions = {},
): TestJob {
  return runner.start(
    { arguments: toBytes('bash', '-c', script), ...command },
    { spoolsOutput: true, withoutCredit: true, ...options },
  );
}

function grantCredit(job: TestJob, stream: number): void {
  job.send({ type: 'credit', stream, bytes: 1024 * MEBIBYTE });
}

/** Waits until the spool has a size, and the runner has woken up twice since the command's last write. */
async function waitUntilBlocked(runner: TestRunner, job: TestJob, bytes: number): Promise<void> {
  await eventually(() =>
    expect(statSync(listSpools(runner)[0]!).size).toBeGreaterThanOrEqual(bytes),
  );
  const countWakeups = () => readProcNumber(runner.pid, 'status', 'voluntary_ctxt_switches');
  for (let earlierBytes = -1; earlierBytes !== (await countWrittenBytes(job));) {
    earlierBytes = await countWrittenBytes(job);
    const earlierCount = countWakeups();
    await eventually(() => expect(countWakeups()).toBeGreaterThan(earlierCount + 2));
  }
}

async function countWrittenBytes(job: TestJob): Promise<number> {
  return readProcNumber((await job.frame('started')).pid, 'io', 'wchar');
}

function readProcNumber(pid: number, file: string, name: string): number {
  const text = readFileSync(`/proc/${pid}/${file}`, 'utf8');
  return Number(new RegExp(String.raw`^${name}:\s+(\d+)`, 'm').exec(text)![1]);
}

function countBytes(frames: readonly Frame[]): number {
  return frames.reduce((sum, frame) => sum + (frame.type === 'data' ? frame.bytes.length : 0), 0);
}

/** Returns the paths of the runner's descriptors for spool files. */
function listSpools({ pid }: TestRunner): string[] {
  return readdirSync(`/proc/${pid}/fd`)
    .map((name) => `/proc/${pid}/fd/${name}`)
    .filter((path) => /\/spool\.\w+ \(deleted\)$/.test(readLink(path) ?? ''));
}

function hash(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}
