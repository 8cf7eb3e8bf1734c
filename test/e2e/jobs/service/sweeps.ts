/** Checks that the tasks of a sweep keep to their CPUs, and that a canceled sweep can be resumed. */
import { expect, test } from 'vitest';
import type { ServiceLab } from '../fixtures/service-lab.ts';

/** Each prefix of a command, and the OMP_NUM_THREADS that the command must get. */
const threadCounts = {
  'dsh -H h2': 'unset',
  'dsh -H h2 --mem 1M': 'unset',
  'dsh -H h2 --cpus 0': 'unset',
  'dsh -H h1 --cpus 0.1': '1',
  'dsh -H h2 --cpus 1.5': '2',
  'OMP_NUM_THREADS=7 dsh -H h2 --cpus 1': '7',
  'dsh -H h1 --cpus 1 dsh -H h2 --cpus 2': '2',
  'dsh -H h1 --cpus 1 dsh -H h2 --wait': 'unset',
  'follow -H h2 --cpus 1': '1',
  'follow --array 1-1': '1',
  'OMP_NUM_THREADS=7 follow --array 1-1': '7',
};

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  test("a job's thread count follows its CPUs, unless the user has set one", async () => {
    for (const [prefix, count] of Object.entries(threadCounts)) {
      const output = await lab.check(`follow() { dshctl wait $(detach "$@") >&2; }
        ${prefix} sh -c 'echo \${OMP_NUM_THREADS-unset} >count'; cat count`);
      expect.soft(output, prefix).toBe(count);
    }
  });

  test('rerun --failed resumes a canceled array, but only if it is named', async () => {
    // Task 1 succeeds, 2 fails, 3 is still saving when the array is resumed, and 4 has not started.
    const task = `echo $DSH_ARRAY_INDEX >>started; [ -e fixed ] || case $DSH_ARRAY_INDEX in
      2) exit 1 ;; 3) trap : TERM; touch running; until [ -e saved ]; do sleep 0.1; done ;; esac`;
    const output = await lab.check(`job=$(DSH_GRACE=1h detach --array 1-4%1 --sh '${task}')
      wait_for test -e running; dshctl kill $job; touch fixed
      echo $(dshctl rerun --failed) / $(dshctl rerun --failed $job)
      touch saved; dshctl wait $job >&2; echo $(sort started)`);
    expect(output).toBe('1_2 / 1_3 1_4\n1 2 2 3 3 4');
  });
}
