/**
 * Stress-tests the runner with many jobs and much data. Timings are printed, not asserted.
 *
 * @module-tag slow
 */
import { spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { DATA_BYTES_MAX, isFinalFrame, STREAM_WINDOW_BYTES } from '../../../src/core/wire/frame.ts';
import { createFrameLink } from '../../../src/os/streams/frame-link.ts';
import { startRunner, type TestRunner, toBytes } from '../../fixtures/runner.ts';
import { commandDefaults, encodeCommand } from '../../fixtures/wire/command-codec.ts';
import { childrenOf, peakMemoryBytes } from '../processes.ts';
import { isSanitized, nativeRunner } from '../program.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';

const MIB = 1024 * 1024;
const TIMEOUT_MS = 600_000;

/**
 * Sends zeros through `cat` as fast as flow control permits. Returns the number of bytes received
 * and the runner's peak memory use in bytes.
 */
async function streamThroughCat(totalBytes: number) {
  const child = spawn(nativeRunner, ['--serve'], { stdio: ['pipe', 'pipe', 'inherit'] });
  const chunk = new Uint8Array(DATA_BYTES_MAX);
  let sent = 0;
  let window = STREAM_WINDOW_BYTES;
  let received = 0;
  const peak = await new Promise<number>((resolve) => {
    const link = createFrameLink(child.stdout, child.stdin, {
      onClose() {},
      onFrame(job, frame) {
        if (frame.type === 'started' || (frame.type === 'credit' && frame.stream === 0)) {
          window += frame.type === 'credit' ? frame.bytes : 0;
          for (; window >= chunk.length && sent < totalBytes; window -= chunk.length) {
            link.send(job, { type: 'data', stream: 0, bytes: chunk });
            sent += chunk.length;
            if (sent === totalBytes) link.send(job, { type: 'eof', stream: 0 });
          }
        } else if (frame.type === 'data') {
          received += frame.bytes.length;
          link.send(job, { type: 'credit', stream: frame.stream, bytes: frame.bytes.length });
        } else if (isFinalFrame(frame)) {
          const bytes = peakMemoryBytes(child.pid!);
          link.destroy();
          resolve(bytes);
        }
      },
    });
    const command = {
      arguments: toBytes('cat'),
      environment: toBytes('PATH=/usr/bin:/bin'),
      directory: Buffer.from('/'),
      umask: 0o022,
    };
    link.send(1, { type: 'start', fields: encodeCommand({ ...commandDefaults, ...command }) });
  });
  return { received, peak };
}

describe('the runner', () => {
  let runner: TestRunner;
  beforeAll(async () => {
    runner = await startRunner(nativeRunner);
    return () => runner.link.destroy();
  });

  it('streams 256 MiB through cat with bounded memory', { timeout: TIMEOUT_MS }, async () => {
    const total = 256 * MIB;
    const start = performance.now();
    const { received, peak } = await streamThroughCat(total);
    const seconds = (performance.now() - start) / 1000;
    console.log(
      `in and out: ${(256 / seconds).toFixed()} MiB/s, at most ${(peak / MIB).toFixed(1)} MiB`,
    );
    expect(received).toBe(total);
    // AddressSanitizer quarantines freed memory to detect use after free.
    if (!isSanitized) expect(peak).toBeLessThan(16 * MIB);
  });

  it('runs 300 commands concurrently', { timeout: TIMEOUT_MS }, async () => {
    const jobs = Array.from({ length: 300 }, () => runner.start({ arguments: toBytes('cat') }));
    await Promise.all(jobs.map((job) => job.frame('started')));
    for (const [index, job] of jobs.entries()) {
      job.send({ type: 'data', stream: 0, bytes: Buffer.from(String(index)) });
      job.send({ type: 'eof', stream: 0 });
    }
    for (const [index, job] of jobs.entries()) {
      expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
      expect(job.output(1).toString()).toBe(String(index));
    }
  });

  it('leaks no descriptors or processes over 1,000 commands', {
    timeout: TIMEOUT_MS,
  }, async () => {
    const dedicatedRunner = await startRunner(nativeRunner);
    const descriptors = (): number => readdirSync(`/proc/${dedicatedRunner.pid}/fd`).length;
    const before = descriptors();
    const runSequentially = async (): Promise<void> => {
      for (let index = 0; index < 125; index += 1) {
        const terminals = index % 5 === 0 ? 7 : 0;
        const name = index % 10 === 3 ? 'no-such' : 'true';
        await dedicatedRunner.start({ arguments: toBytes(name), terminals }).finalFrame();
      }
    };
    await Promise.all(Array.from({ length: 8 }, runSequentially));
    // Idle supervisors remain for later commands, and the runner holds one descriptor for each.
    await waitUntil('the other supervisors to exit', () => {
      const idle = childrenOf(dedicatedRunner.pid).length;
      return idle <= 8 && descriptors() === before + idle;
    });
    dedicatedRunner.link.destroy();
  });

  it('relays single bytes while other jobs flood the channel', {
    timeout: TIMEOUT_MS,
  }, async () => {
    const dedicatedRunner = await startRunner(nativeRunner);
    const floods = ['yes', 'yes', 'yes'].map((name) =>
      dedicatedRunner.start({ arguments: toBytes(name) }),
    );
    const job = dedicatedRunner.start({ arguments: toBytes('cat') });
    await Promise.all(floods.map((flood) => flood.waitForBytes(1, MIB)));
    let longestMs = 0;
    for (let round = 1; round <= 20; round += 1) {
      const start = performance.now();
      job.send({ type: 'data', stream: 0, bytes: Buffer.of(round) });
      await job.waitForBytes(1, round);
      longestMs = Math.max(longestMs, performance.now() - start);
    }
    console.log(`a byte through cat beside three floods: at most ${longestMs.toFixed()} ms`);
    expect([...job.output(1)]).toEqual(Array.from({ length: 20 }, (_, index) => index + 1));
    dedicatedRunner.link.destroy();
    await dedicatedRunner.exited;
  });

  it('disconnects an agent that sends more than the flow-control window', async () => {
    const dedicatedRunner = await startRunner(nativeRunner);
    const job = dedicatedRunner.start({ arguments: toBytes('sleep', '1000') });
    await job.frame('started');
    for (let sent = 0; sent <= 2 * STREAM_WINDOW_BYTES; sent += DATA_BYTES_MAX) {
      job.send({ type: 'data', stream: 0, bytes: new Uint8Array(DATA_BYTES_MAX) });
    }
    expect(await dedicatedRunner.exited).toEqual({
      status: 125,
      stderr: `dshexec: protocol error: job 1 was sent more than a window of ${STREAM_WINDOW_BYTES} bytes\n`,
    });
  });

  it('buffers input and EOF until the command reads them', async () => {
    const argv = toBytes('sh', '-c', 'read -r line; echo "$line"; cat; echo end');
    const job = runner.start({ arguments: argv });
    job.send({ type: 'data', stream: 0, bytes: Buffer.from('one\ntwo\n') });
    job.send({ type: 'eof', stream: 0 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toBe('one\ntwo\nend\n');
  });
});
