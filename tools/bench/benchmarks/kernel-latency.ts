/** The Linux kernel on five hosts that do not share the source tree, over a network with latency. */
import { delayConnections } from '../bench-lab.ts';
import { DSH_MAKE, timeBuilds, waysOf } from '../build-comparison.ts';
import type { Figure } from '../statistics.ts';
import { KERNEL_BUILD, kernelNeeds, startKernelLab, withTreeUnshared } from '../kernel-lab.ts';
import { makeRow, type Row } from '../result-row.ts';
import type { Setting } from '../context.ts';

const DELAY_MS = 1;
const MOST = 1.1;

export async function benchApart(setting: Setting): Promise<readonly Row[]> {
  if (!setting.has('apart', kernelNeeds)) return [];
  const kernelLab = await startKernelLab(setting);
  const { lab, tree } = kernelLab;
  const time = async (name: string): Promise<Figure> => {
    const contender = { name, ways: waysOf([12], { program: DSH_MAKE }) };
    const plan = { tree, rounds: 1 };
    const { seconds } = await withTreeUnshared(kernelLab, () =>
      timeBuilds(setting, lab, [contender], plan),
    );
    return seconds[name]!;
  };
  const prompt = await time('source tree unshared');
  await delayConnections(setting, lab, DELAY_MS);
  const delayed = await time(`and ${DELAY_MS} ms each way`);
  return [
    makeRow(
      ['apart', `${KERNEL_BUILD}, source tree unshared, ${DELAY_MS} ms each way`],
      delayed,
      's',
      {
        goal: { relation: '<=', limit: prompt.value * MOST, basis: 'without delay, and 10 %' },
        peers: { 'without delay': prompt },
      },
    ),
  ];
}
