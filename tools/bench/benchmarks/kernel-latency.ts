/**
 * Measures how much network latency slows down a kernel build on five hosts that do not share the
 * source tree. On the command line, this benchmark is called `apart`, as in "hosts that are far
 * apart".
 */
import type { NetnsLab } from '../../lab/netns.ts';
import { DSH_MAKE, timeBuilds, variantsOf } from '../build-comparison.ts';
import type { Statistic } from '../statistics.ts';
import {
  KERNEL_BUILD_TITLE,
  kernelRequirements,
  startKernelLab,
  withForwardedTree,
} from '../kernel-lab.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import type { BenchContext } from '../context.ts';

const DELAY_MS = 1;

/** Builds the kernel once without and once with added latency. */
export async function benchKernelLatency(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('apart', kernelRequirements)) return [];
  const kernelLab = await startKernelLab(context);
  const { lab, tree } = kernelLab;
  const timeKernelBuild = async (name: string): Promise<Statistic> => {
    const contender = { name, variants: variantsOf([12], { program: DSH_MAKE }) };
    const plan = { tree, rounds: 1 };
    const { seconds } = await withForwardedTree(kernelLab, () =>
      timeBuilds(context, lab, [contender], plan),
    );
    return seconds[name]!;
  };
  const undelayed = await timeKernelBuild('source tree unshared');
  // A lab with CPU quotas always has namespaces.
  await (lab as NetnsLab).host('h1').setLink({ rttMs: 2 * DELAY_MS });
  const delayed = await timeKernelBuild(`source tree unshared, ${DELAY_MS} ms latency each way`);
  return [
    makeRow(
      ['apart', `${KERNEL_BUILD_TITLE}, source tree unshared, ${DELAY_MS} ms latency each way`],
      delayed,
      's',
      { 'without latency': undelayed },
    ),
  ];
}
