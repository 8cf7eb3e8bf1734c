/** The `sweep` benchmark: CPU-bound tasks on unequal hosts, against the ideal and GNU parallel. */
import { writeFileSync } from 'node:fs';
import { startBenchLab, warmUp } from '../bench-lab.ts';
import type { BenchContext } from '../context.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median, singleSample } from '../statistics.ts';
import { timeInterleaved } from '../timing.ts';

/**
 * The CPU quota of each host. The first host is the caller. Together, the hosts fit on two cores.
 */
const QUOTAS_PERCENT = [30, 50, 90];
const TASK_CPU_SECONDS = 1.5;

/** Runs the measurements that docs/benchmarks.md describes. */
export async function benchSweep(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('sweep', ['root', 'iproute2', 'parallel'])) return [];
  const lab = await startBenchLab(context, {
    hosts: QUOTAS_PERCENT.length,
    quotaPercent: QUOTAS_PERCENT,
  });
  await warmUp(lab, 'h1', ['h2', 'h3']);
  const count = context.fullOrQuick(60, 2);
  const task = `${context.directory}/task`;
  writeFileSync(task, `#!/usr/bin/perl\n1 while (times)[0] + (times)[1] < ${TASK_CPU_SECONDS}`, {
    mode: 0o755,
  });
  const script = (text: string) => ({ argv: ['sh', '-ec', `export HOME=$PWD; ${text}`] });
  const parallel = (slots: string) =>
    script(
      `seq ${count} | parallel --will-cite --controlmaster --ssh "\${DSH_RSH:-ssh}" -S ${slots} ${task}`,
    );
  const times = await timeInterleaved(context, lab, 'h1', {
    commands: {
      array: script(`dshctl wait $(dsh -q --detach --array 1-${count} ${task})`),
      xargs: script(`seq ${count} | xargs -P16 -n1 dsh -q --wait ${task}`),
      single: parallel('1/:,1/h2,1/h3'),
      proportional: parallel('1/:,2/h2,3/h3'),
    },
    rounds: context.fullOrQuick(3, 1),
    directory: context.directory,
  });
  const seconds = (name: keyof typeof times) => median(times[name].map((ms) => ms / 1000));
  const totalCpus = QUOTAS_PERCENT.reduce((sum, percent) => sum + percent) / 100;
  return [
    makeRow(['sweep', '`dsh --detach --array`'], seconds('array'), 's', {
      '`xargs -P16 dsh --wait`': seconds('xargs'),
      'total work over total capacity': singleSample((count * TASK_CPU_SECONDS) / totalCpus),
      'GNU parallel, one slot per host': seconds('single'),
      'GNU parallel, 1, 2 and 3 slots': seconds('proportional'),
    }),
  ];
}
