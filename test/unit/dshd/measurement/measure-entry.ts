/**
 * A helper program for measure-real.test.ts that measures the system on which it runs.
 *
 * For each number in its arguments, the program runs that many busy processes, waits until they are
 * counted as runnable, and prints the measurement as a line of JSON. If that takes more than ten
 * seconds, it prints the latest measurement anyway.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { Measurement } from '../../../../src/core/state/daemon-state.ts';
import { createMeasurer } from '../../../../src/dshd/measurement/measure.ts';

const WAIT_MS = 10_000;
const { sample } = createMeasurer({ procfs: '/proc', sysfs: '/sys' });
const children: ChildProcess[] = [];

for (const count of process.argv.slice(2).map(Number)) {
  const isFewer = count < children.length;
  while (children.length < count) children.push(startBusyProcess());
  while (children.length > count) await killChild(children.pop()!);
  const measurement = await sampleUntil(({ runnable }) =>
    isFewer ? runnable <= count : runnable >= count,
  );
  console.log(JSON.stringify(measurement));
}
while (children.length > 0) await killChild(children.pop()!);

function startBusyProcess(): ChildProcess {
  // If this program is killed, the CPU time limit terminates the busy process.
  return spawn('sh', ['-c', 'ulimit -t 20; while :; do :; done'], { stdio: 'ignore' });
}

async function killChild(child: ChildProcess): Promise<void> {
  const closed = once(child, 'close');
  child.kill('SIGKILL');
  await closed;
}

async function sampleUntil(isEnough: (measurement: Measurement) => boolean): Promise<Measurement> {
  const deadlineMs = performance.now() + WAIT_MS;
  for (;;) {
    const measurement = sample();
    if (isEnough(measurement) || performance.now() > deadlineMs) return measurement;
    await delay(10);
  }
}
