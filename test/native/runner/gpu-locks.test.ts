/** The kernel's books of GPUs, without a daemon that could prevent a mistake. */
import { expect, onTestFinished, test } from 'vitest';
import { createRandom } from '../../../tools/sim/random.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { startRunner, type TestJob, toBytes } from '../../fixtures/runner.ts';
import { childrenOf } from '../processes.ts';
import { nativeProgram } from '../program.ts';

const ALL = 24;

test('a job gets its part exactly if so much is left, in whatever pieces', async () => {
  const runner = await startRunner(nativeProgram);
  onTestFinished(() => runner.link.destroy());
  const random = createRandom(1, 'parts');
  const running: { readonly job: TestJob; readonly size: number }[] = [];
  for (let round = 0; round < 80; round += 1) {
    const part = Math.floor(random() * 10);
    const size = part || ALL;
    const gpus = [`GPU-${process.pid}/${part}/${ALL}`];
    const job = runner.start({ arguments: toBytes('cat') }, { gpus });
    if (running.reduce((sum, each) => sum + each.size, size) <= ALL) {
      await job.frame('started');
      running.push({ job, size });
      continue;
    }
    expect(await job.end()).toMatchObject({ type: 'failed', reason: 'no-node' });
    for (const each of running.splice(Math.floor(random() * running.length), 2)) {
      each.job.send({ type: 'eof', stream: 0 });
    }
    await waitUntil('the jobs to end', () => childrenOf(runner.pid).length === running.length);
  }
});
