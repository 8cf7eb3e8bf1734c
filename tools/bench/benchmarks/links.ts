/**
 * The `links` benchmark: how long everyday commands take if the caller has a slow link, with dsh and
 * with its alternatives.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type WorkloadName, workloads } from '../../lab/workloads.ts';
import { startDistcc } from '../baselines/distcc.ts';
import type { BenchContext } from '../context.ts';
import { addLua, measureBeside, measureCluster, measureLua } from '../links/builds.ts';
import { addCommand, measureCommand, prepareAlternatives } from '../links/commands.ts';
import { createRecorder, type Recorder } from '../links/recorder.ts';
import { type Cell, LINKS, WORKLOADS } from '../links/results.ts';
import type { ResultRow } from '../result-row.ts';
import { LINK_SETTLING_MS, startWorkloadLab, type WorkloadLab } from '../workload-lab.ts';

/** Measures the cells that docs/benchmarks.md describes. */
export async function benchLinks(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('links', ['root', 'workload-root', 'source:lua5.4'])) return [];
  const recorder = createRecorder(context);
  await measureAll(context, recorder).catch((error: Error) => {
    // The cells so far are still worth keeping.
    context.log(error.message);
    process.exitCode = 1;
  });
  return recorder.rows;
}

async function measureAll(context: BenchContext, recorder: Recorder): Promise<void> {
  const links = LINKS.filter((link) => context.links?.includes(link) ?? true);
  const names = context.workloads ?? (context.isQuick ? ['gcc'] : WORKLOADS);
  if (names.some((name) => name !== 'cluster')) {
    const lab = await startWorkloadLab(context, { hosts: 3, quotaPercent: 100 });
    await measureLinks(lab, recorder, links, names);
    await lab.lab.close();
  }
  if (names.includes('cluster') && links.includes('wifi')) {
    const lab = await startWorkloadLab(context, { hosts: 5, quotaPercent: 25 });
    await addLua(lab);
    await setLink(lab, 'wifi');
    await measureCluster(lab, recorder);
  }
}

async function measureLinks(
  lab: WorkloadLab,
  recorder: Recorder,
  links: readonly Cell['link'][],
  names: readonly string[],
): Promise<void> {
  const commands = names.filter((name): name is WorkloadName => name in workloads);
  await prepareAlternatives(lab);
  for (const name of commands) await addCommand(lab, name);
  if (names.includes('beside')) await lab.add('beside', workloads.gcc);
  if (names.includes('lua')) await Promise.all([addLua(lab), startDistcc(lab.lab)]);
  for (const link of links) {
    await setLink(lab, link);
    for (const name of commands) await measureCommand(lab, recorder, link, name);
    if (names.includes('lua')) await measureLua(lab, recorder, link);
    if (names.includes('beside')) await measureBeside(lab, recorder, link);
  }
}

async function setLink({ lab }: WorkloadLab, link: Cell['link']): Promise<void> {
  await lab.host('h1').setLink(link);
  await sleep(LINK_SETTLING_MS);
}
