/** Tests the CPU time and peak memory that the runner reports. */
import { beforeAll, expect, test } from 'vitest';
import { startRunner, type TestRunner, toBytes } from '../../../fixtures/runner.ts';
import { nativeRunner } from '../../program.ts';

const BUFFER_BYTES = 128 * 2 ** 20;
const fillBuffer = `dd if=/dev/zero of=/dev/null bs=${BUFFER_BYTES} count=1`;

let runner: TestRunner;
beforeAll(async () => {
  runner = await startRunner(nativeRunner);
  return () => runner.link.destroy();
});

async function measure(script: string, timeoutMs = 0) {
  const job = runner.start({ arguments: toBytes('sh', '-c', script), timeoutMs });
  const { type } = await job.finalFrame();
  const usage = job.frames.find((frame) => frame.type === 'usage')!;
  return { ...usage, type, stdout: job.output(1).toString() };
}

test.each([
  ['a child', `${fillBuffer}; true`],
  ['a killed command', `${fillBuffer}; kill -9 $$`],
  [
    'an orphan',
    `pid=$(sh -c '(while kill -0 $$; do :; done; ${fillBuffer}) >/dev/null & echo $!')
    while kill -0 $pid; do :; done`,
  ],
])('includes %s', async (_, script) => {
  const { cpuMs, peakMemoryBytes } = await measure(script);
  expect(cpuMs).toBeGreaterThan(0);
  expect(Math.floor(peakMemoryBytes / BUFFER_BYTES)).toBe(1);
});

test('is reported after a timeout', async () => {
  const { type, peakMemoryBytes } = await measure('sleep 1000', 1);
  expect(type).toBe('timed-out');
  expect(peakMemoryBytes).toBeGreaterThan(0);
});

test('excludes the previous command of a reused supervisor', async () => {
  const large = await measure(`${fillBuffer}; echo $PPID`);
  const small = await measure('echo $PPID');
  expect(small.stdout).toBe(large.stdout);
  expect(small.peakMemoryBytes).toBeLessThan(BUFFER_BYTES / 2);
});
