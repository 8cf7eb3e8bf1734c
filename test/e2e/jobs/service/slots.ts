/** Checks that tasks which share a slot share nothing else, and that batch tasks start no Node.js. */
import { expect, test } from 'vitest';
import type { ServiceLab } from '../fixtures/service-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  test('each task has its own log and status, current files, and no earlier process', async () => {
    await lab.overstateCpus();
    const task = `! kill -0 $(cat leftover) 2>/dev/null || echo survivor
      sleep 600 >/dev/null 2>&1 & echo $! >leftover
      echo $DSH_ARRAY_INDEX after $(cat last); echo $DSH_ARRAY_INDEX >last; exit $((DSH_ARRAY_INDEX % 3))`;
    const output = await lab.check(
      `cat >task; echo 0 >last; echo 4000000 >leftover
      job=$(detach -H h2 --cpus 64 --array 1-20 sh task); dshctl wait --json $job >waited || :
      dshctl logs $job | grep -v 'dsh: terminating'`,
      { input: task },
    );
    const indices = Array.from({ length: 20 }, (_, at) => at + 1);
    expect(output.split('\n')).toEqual(
      indices.map((each) => `1_${each}: ${each} after ${each - 1}`),
    );
    const { jobs } = JSON.parse(lab.readFile('waited')!) as { jobs: { status: number }[] };
    expect(jobs.map(({ status }) => status)).toEqual(indices.map((each) => each % 3));
  });

  test('the runner of a batch task is not Node.js', async () => {
    const script = `submit -W -w h2 -o programs --wrap 'readlink /proc/$PPID/exe' >/dev/null
      xargs -n1 basename <programs`;
    expect(await lab.check(script)).toBe('dsh');
  });
}
