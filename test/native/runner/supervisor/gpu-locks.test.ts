/** Tests the kernel-enforced GPU locks on their own, without a daemon that could mask an error. */
import { expect, onTestFinished, test } from 'vitest';
import { createRandom } from '../../../../tools/sim/random.ts';
import { waitUntil } from '../../../../tools/lab/wait.ts';
import { startRunner, type TestJob, toBytes } from '../../../fixtures/runner.ts';
import { childrenOf } from '../../processes.ts';
import { nativeRunner } from '../../program.ts';

const TOTAL_MIB = 24;

test('a job gets its fractional GPU if and only if enough memory is free, however fragmented', async () => {
  const runner = await startRunner(nativeRunner);
  onTestFinished(() => runner.link.destroy());
  const random = createRandom(1, 'parts');
  const running: { readonly job: TestJob; readonly size: number }[] = [];
  for (let round = 0; round < 80; round += 1) {
    const shareMib = Math.floor(random() * 10);
    const sizeMib = shareMib || TOTAL_MIB;
    const gpus = [`GPU-${process.pid}/${shareMib}/${TOTAL_MIB}`];
    const job = runner.start({ arguments: toBytes('cat') }, { gpus });
    if (running.reduce((sum, each) => sum + each.size, sizeMib) <= TOTAL_MIB) {
      await job.frame('started');
      running.push({ job, size: sizeMib });
      continue;
    }
    expect(await job.finalFrame()).toMatchObject({ type: 'failed', reason: 'no-node' });
    for (const each of running.splice(Math.floor(random() * running.length), 2)) {
      each.job.send({ type: 'eof', stream: 0 });
    }
    await waitUntil('the jobs to exit', () => childrenOf(runner.pid).length === running.length);
  }
});
