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

  test('is reported for a local or remote job, while it runs and afterward', async () => {
    const hold = `dd if=/dev/zero bs=${BUFFER_BYTES} count=1 | sleep 600`;
    const expected = { hasCpuTime: true, buffers: 1 };
    await lab.check(
      `for node in h1 h2; do detach -H $node --name buffers --sh '${hold} & ${hold}'; done`,
    );
    await expect.poll(() => listUsage(), { timeout: 60_000 }).toEqual([expected, expected]);
    await lab.kill('service');
    await lab.run('dshctl kill 1 2; dshctl wait 1 2');
    expect(await listUsage('--finished')).toEqual([expected, expected]);
  });

  // On some kernels, this blocks every scan of /proc/PID/stat until the link is mended, also in other tests.
  test('a job that hangs in execve blocks neither its supervisor nor dshd', async () => {
    const h2 = { host: 'h2' } as const;
    const script = `open F, ">out"; syswrite F, "x"; sleep 1 until -e "/dev/shm/go";
      syswrite F, "y"; exec "/proc/self/exe", "-e0"`;
    await lab.check(
      `detach -H h2 --lease 60s --node-dir /dev/shm perl -e '${script}'; wait_for test -s out`,
    );
    const supervisor = await lab.check('ps -o ppid= -C perl | xargs', h2);
    const daemon = await lab.check('pgrep -x dshd', h2);
    const job = await lab.check('pgrep -x perl', h2);
    // Which of the job's /proc files block depends on the kernel: none on Linux 7.3, only `syscall`
    // on 6.18.15, and `stat` too on others. Only `stat` can block the supervisor's sampler.
    const functions = `is_in_execve() {
        timeout 1 grep -qE "^(59|221) " /proc/${job}/syscall || [ $? = 124 ]
      }
      has_sampler_blocked_if_possible() {
        timeout 1 cat /proc/${job}/stat || grep -q "^State:.D" /proc/${supervisor}/task/*/status
      }`;
    await lab.host('h2').cut();
    try {
      await lab.check(
        `${functions}
        touch /dev/shm/go; wait_for is_in_execve; wait_for has_sampler_blocked_if_possible
        grep -q "^State:.[RS]" /proc/${supervisor}/status
        wait_for grep -q "^State:.S" /proc/${daemon}/status; rm /dev/shm/go`,
        h2,
      );
    } finally {
      await lab.host('h2').mend();
    }
    expect(await lab.check('dshctl wait 1; cat out')).toBe('xy');
  });
}
