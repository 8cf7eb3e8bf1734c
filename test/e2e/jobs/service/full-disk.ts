/** Checks what the job service can still do when its disk has no free block. */
import { expect, test } from 'vitest';
import type { ServiceLab } from '../fixtures/service-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  test('an exit status and the cancellation of a large array survive a killed service', async () => {
    await lab.check(`detach -H h2 --sh 'until [ -e stop ]; do sleep 0.1; done; echo output; exit 7'
      submit --hold --array 1-10000 --wrap true; fill_disk`);
    await lab.kill('service');
    expect(await lab.run('touch stop; dshctl wait 1')).toMatchObject({ status: 7 });
    expect(await lab.check('squeue -ho %i; scancel 2')).toBe('2_[1-10000]');
    expect(await lab.run('detach true')).toMatchObject({
      status: 125,
      stderr: expect.stringContaining('is full'),
    });
    await lab.kill('supervisors');
    await lab.kill('service');
    expect(await lab.run('squeue -h; dshctl logs -f 1')).toMatchObject({
      status: 7,
      stdout: '',
      stderr: expect.stringContaining('the log is incomplete'),
    });
  });

  test('jobs can be listed, rerun and canceled after an idle exit, and start once there is space', async () => {
    await lab.check(`dshctl wait $(detach -H h1 --array 1-2 --sh 'echo $DSH_JOB_ID >>runs'); rm runs
      wait_for flock -n $store true; fill_disk`);
    expect(await lab.check('dshctl rerun 1; dshctl kill 1_1; squeue -ho "%i %r"')).toMatch(
      /1_2 .* is full$/,
    );
    await lab.kill('service');
    expect(await lab.check('free_disk; dshctl wait 1_2; cat runs')).toBe('1_2');
  });
}
