/** Tests that a cluster that is too small runs all jobs, and never too many at once. */
import { describe, expect, test } from 'vitest';
import { batchTags } from '../../fixtures/batch-lab.ts';
import { readDocSection } from '../../fixtures/doc-section.ts';
import { useSimulatedCluster } from '../../fixtures/simulated-cluster.ts';

const GIB = 2 ** 30;

/** Returns the most commands that ran at once, from a log with a + for each start and a - for each exit. */
function findPeak(log: string): number {
  let count = 0;
  let peak = 0;
  for (const line of log.split('\n')) {
    count += line.startsWith('+') ? 1 : -1;
    peak = Math.max(peak, count);
  }
  return peak;
}

describe('two idle nodes with two CPUs each', { tags: [...batchTags, 'make'] }, () => {
  const node = { cpus: 2, totalBytes: 6 * GIB, freeBytes: 5 * GIB };
  const { read } = useSimulatedCluster([node, node]);

  test.for([
    ['', 4],
    ['--cpus 0.5', 8],
    ['--cpus 0', 10],
    ['--mem 4G', 2],
  ] as const)('an idle array with "%s" runs %d tasks at once', async ([options, count]) => {
    const log = await read(`touch log
        job=$(dsh --detach ${options} --array 1-10 --sh 'echo + >>log; until [ -e go ]; do sleep .2; done; echo - >>log')
        until [ $(wc -l <log) -ge ${count} ]; do sleep .2; done; sleep 2; touch go; dshctl wait $job; cat log`);
    expect([findPeak(log), log.split('\n').length]).toEqual([count, 20]);
  });

  test('on a full node, a request waits or fails, and a plain command starts', async () => {
    const output = await read(`job=$(dsh --detach -H h2 --cpus 2 --sh 'touch up; sleep 600')
      until [ -e up ]; do sleep .1; done; dsh -H h2 echo plain
      for options in '--cpus 1 --wait=0' '--cpus 3' '--mem 7G'; do dsh -q -H h2 $options true 2>&1 || echo $?; done
      dsh -H h2 --mem 1G echo queued >out 2>&1 &
      until [ -s out ]; do sleep .1; done; dshctl kill $job; wait; cat out`);
    expect(output.split('\n')).toEqual([
      'plain',
      'dsh: timed out after 500ms: no node had a CPU free',
      '125',
      'dsh: unsatisfiable request for 3 CPUs: more than h2 has',
      '125',
      'dsh: unsatisfiable request for a CPU and 7GiB of memory: more than h2 has',
      '125',
      'dsh: waiting for a CPU and 1GiB of memory',
      'queued',
    ]);
  });

  test.for([
    'dsh -H h2 --cpus 2 dsh -H h2 --cpus 2 dsh -H h2 dsh -H h2 --wait echo ran',
    'dsh -H h1 --cpus 2 srun -w h1 echo ran',
    'sbatch -QW -w h2 -c 2 --wrap "sbatch -W -w h2 -o out --wrap \'echo ran\'"; cat out',
    'sbatch -QW -w h2 -c 2 -o out --wrap "srun dsh -H h2 --cpus 1 echo ran"; cat out',
    String.raw`printf 'a: ; @dsh --cpus 2 $(MAKE) b\nb: ; @dsh --wait dsh-make c\nc: ; @echo ran' >Makefile
      DSH_EXCLUDE=h2 dsh --cpus 2 make -s`,
  ])("does not wait for its parent's CPUs: %s", async (script) => {
    expect(await read(script)).toMatch(/^ran$/m);
  });

  test("a build may use its parent's idle CPUs for recipes that wait for each other", async () => {
    const script = String.raw`printf 'all: $(shell seq 8)\n$(shell seq 8): ; @sh job.sh' >Makefile
      echo 'echo + >>log; until [ $(wc -l <log) = 8 ]; do sleep .2; done' >job.sh
      DSH_EXCLUDE=h2 dsh --cpus 2 dsh-make -j8; wc -l <log`;
    expect(await read(script)).toBe('8');
  });

  test("a nested sweep stays within its parent's CPUs and the free ones", async () => {
    const log = await read(
      `seq 12 | dsh -H h1 --cpus 2 xargs -P12 -I{} dsh --wait --sh 'echo + >>log; sleep 1; echo - >>log'; cat log`,
    );
    expect(log.split('\n')).toHaveLength(24);
    expect(findPeak(log)).toBeLessThanOrEqual(4);
  });

  const [manyFiles] = readDocSection('docs/integrations.md', 'Process many files').blocks;
  test.for([
    ['resource requests', 20, 'seq 20 | xargs -P16 -I{} dsh --mem 4G --cpus 2 Rscript fit.R {};'],
    ['xargs and parallel', 40, manyFiles!],
    [
      'an array',
      201,
      `fits=$(dsh --detach --array 1-200%16 --timeout 2h --retry 2 --sh 'python3 fit.py $DSH_ARRAY_INDEX')
      dsh --detach --after "$fits" python3 plot.py;`,
    ],
    ['a loop', 200, 'for n in $(seq 200); do dsh -q --detach --wait python3 fit.py $n; done;'],
    ['sbatch', 20, "sbatch --array=1-20%4 --wrap 'python3 fit.py $SLURM_ARRAY_TASK_ID';"],
  ] as const)(
    'a sweep with %s runs all %d points',
    { tags: ['parallel'] },
    async ([, count, script]) => {
      const output = await read(String.raw`mkdir bin; PATH=$PWD/bin:$PATH; touch {1..20}.wav
      printf '#!/bin/sh\necho "$@" >>log' | tee bin/{Rscript,flac} >bin/python3; chmod +x bin/*
      { ${script} } >/dev/null
      while [ "$(squeue -h)" ]; do sleep 2; done; sort -u log | wc -l`);
      expect(Number(output)).toBe(count);
    },
  );
});

describe('a build whose commands were short before', { tags: [...batchTags, 'make'] }, () => {
  // While no CPU is idle, the throttle admits exactly three commands per node. The daemon subtracts
  // finished commands from the simulated run queue, so that must exceed the six that can run.
  const node = { cpus: 1, runnable: 7 };
  const { read } = useSimulatedCluster([node, node]);
  // Pinned to one CPU, a build has three local slots.
  const setup = String.raw`taskset -pc $(awk '{ print $39 }' /proc/self/stat) $$ >/dev/null
    printf 'all: $(shell seq 24)\n$(shell seq 24): tiny\ntiny $(shell seq 24): ; @sh job.sh $@' >Makefile
    echo '[ $1 != tiny ] || exit 0; echo + $(hostname) >>log; sleep 1
      i=0; while [ $i -lt 100000 ]; do i=$((i + 1)); done; echo - $(hostname) >>log' >job.sh`;

  test.for([
    ['an earlier build', 'dsh-make tiny; touch tiny'],
    ['the same build', ''],
    ['sessions of their own', "sed -i 's/@sh/@setsid -w sh/' Makefile"],
    ['a history that is read-only by now', 'dsh-make tiny; touch tiny; ulimit -S -f 100'],
  ])('in %s is throttled and distributed', async ([, preparation]) => {
    const log = await read(`${setup}\n${preparation}\ndsh-make -j100; cat log`);
    expect(log).toContain('+ h2');
    expect(findPeak(log)).toBeLessThanOrEqual(3 + 2 * 3);
  });

  test('dsh-build says at the start that it cannot intercept a tool', async () => {
    const script = String.raw`printf '#!/bin/sh\necho building' >scons; chmod +x scons; dsh-build ./scons 2>&1`;
    expect(await read(script)).toMatch(
      /^dsh-build: cannot intercept the commands of \.\/scons; .*\nbuilding$/,
    );
  });
});
