/**
 * The `links` benchmark: how long everyday commands take if the caller has a slow link, with dsh and
 * with its alternatives.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchContext } from '../context.ts';
import { addCommand, measureCommand, prepareAlternatives } from '../links/commands.ts';
import { createRecorder } from '../links/recorder.ts';
import { LINKS, WORKLOADS } from '../links/results.ts';
import type { ResultRow } from '../result-row.ts';
import { LINK_SETTLING_MS, startWorkloadLab } from '../workload-lab.ts';

/** Measures the cells that docs/benchmarks.md describes. */
export async function benchLinks(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('links', ['root', 'workload-root'])) return [];
  const recorder = createRecorder(context);
  const links = LINKS.filter((link) => context.links?.includes(link) ?? true);
  const selected = context.workloads ?? (context.isQuick ? ['gcc'] : WORKLOADS);
  const names = WORKLOADS.filter((name) => selected.includes(name));
  const lab = await startWorkloadLab(context, { hosts: 3, quotaPercent: 100 });
  await prepareAlternatives(lab);
  for (const name of names) await addCommand(lab, name);
  for (const link of links) {
    await lab.lab.host('h1').setLink(link);
    await sleep(LINK_SETTLING_MS);
    for (const name of names) await measureCommand(lab, recorder, link, name);
  }
  return recorder.rows;
}
