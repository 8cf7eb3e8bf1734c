/** Checks the CPU time and peak memory that `dshctl jobs` reports. */
import { expect, test } from 'vitest';
import type { JobReport } from '../../../../src/core/wire/control-report.ts';
import type { ServiceLab } from '../fixtures/service-lab.ts';

const BUFFER_BYTES = 128 * 2 ** 20;

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  async function listUsage(options = '') {
    const { jobs } = JSON.parse(await lab.check(`dshctl jobs --json ${options}`));
    return (jobs as JobReport[])
      .filter(({ name }) => name === 'buffers')
      .map(({ cpuSeconds = 0, peakMemoryBytes = 0 }) => ({
        hasCpuTime: cpuSeconds > 0,
        buffers: Math.floor(peakMemoryBytes / BUFFER_BYTES),
      }));
  }

  test('covers all processes of a local or remote job, while it runs and afterward', async () => {
    const hold = `dd if=/dev/zero bs=${BUFFER_BYTES} count=1 | sleep 600`;
    const expected = { hasCpuTime: true, buffers: 2 };
    await lab.check(
      `for node in h1 h2; do detach -H $node --name buffers --sh '${hold} & ${hold}'; done`,
    );
    await expect.poll(listUsage, { timeout: 60_000 }).toEqual([expected, expected]);
    await lab.kill('service');
    await lab.run('dshctl kill 1 2; dshctl wait 1 2');
    expect(await listUsage('--finished')).toEqual([expected, expected]);
  });
}
