/** The benchmark of dsh 0.1 in 1998: the Linux kernel, on one host and on five. */
import { execa } from 'execa';
import { ALONE, chooseWays, compareBuilds, DSH_MAKE, timeBuilds } from '../build-comparison.ts';
import { type BuildResults, type Contender, waysOf } from '../build-comparison.ts';
import { scale } from '../statistics.ts';
import {
  KERNEL_BUILD,
  type KernelLab,
  kernelNeeds,
  startKernelLab,
  withTreeUnshared,
} from '../kernel-lab.ts';
import { startCompilers } from '../baselines/compilers.ts';
import { type Builds, compareResults, readResults, type Results } from '../build-outputs.ts';
import { makeRow, type Row } from '../result-row.ts';
import type { Setting } from '../context.ts';

const GOALS = { overOneHost: 4.5, overCompilers: 2.8 };
const APART_OVER_ONE_HOST = 4.3;
/** With any number of jobs, over the best number. */
const ANY_JOBS_MOST = 1.02;
const ANY_JOBS = 'any number of jobs';
const APART = 'source tree unshared';
/** Every distributed tool is tried with each of these. */
const JOB_COUNTS = [8, 12, 16];

/** Without these, the kernel notes when and where it was built. */
const environment = {
  KBUILD_BUILD_TIMESTAMP: '2026-01-01',
  KBUILD_BUILD_HOST: 'h1',
  KBUILD_BUILD_VERSION: '1',
};

const contenders: readonly Contender[] = [
  { name: 'CC="dsh gcc"', ways: waysOf(JOB_COUNTS, { prefix: 'dsh' }) },
  { name: DSH_MAKE, ways: waysOf(JOB_COUNTS, { program: DSH_MAKE }) },
  { name: ANY_JOBS, ways: waysOf([500], { program: DSH_MAKE }) },
];

export async function benchKernel(setting: Setting): Promise<readonly Row[]> {
  if (!setting.has('kernel', kernelNeeds)) return [];
  const kernelLab = await startKernelLab(setting);
  const { lab, nodes, kernel, tree } = kernelLab;
  const builds: Partial<Builds> = {};
  const [alone, apart] = makeCompared(kernelLab, builds);
  const peers = await startCompilers(setting, { lab, nodes, jobCounts: JOB_COUNTS });
  // With all of the kernel, to find the best number of jobs would take an hour.
  const trial = kernel.part('kernel/time');
  const all = await chooseWays(setting, lab, [alone, ...contenders, apart, ...peers], trial);
  const rows = makeRows(await timeBuilds(setting, lab, all, { tree, rounds: 1 }));
  const { here, there, later } = builds;
  if (!here || !there || !later) return rows;
  return [...rows, compareResults(['kernel', APART], { here, there, later })];
}

/** The two contenders that note in `builds` what they have made. */
function makeCompared(
  kernelLab: KernelLab,
  builds: Partial<Builds>,
): readonly [Contender, Contender] {
  const { directory, make } = kernelLab.tree;
  const alone: Contender = {
    name: ALONE,
    ways: waysOf([2], { environment }),
    async around(build) {
      const result = await build();
      builds.here = readObjects(directory);
      return result;
    },
  };
  const apart: Contender = {
    name: APART,
    ways: waysOf([16], { program: DSH_MAKE, environment }),
    async around(build) {
      const result = await withTreeUnshared(kernelLab, build);
      builds.there = readObjects(directory);
      await execa({ cwd: directory, env: environment ?? {}, input: '' })`${make({ jobs: 2 })}`;
      builds.later = readObjects(directory);
      return result;
    },
  };
  return [alone, apart];
}

/** Without the tool for the configuration: make builds that only if the build before had another CC. */
function readObjects(directory: string): Results {
  return new Map(
    [...readResults(directory)].filter(([path]) => !path.includes('/scripts/kconfig/')),
  );
}

function makeRows({ seconds, load, ways }: BuildResults): readonly Row[] {
  const { [ANY_JOBS]: anyJobs, [APART]: apart, ...rest } = seconds;
  const { [ALONE]: alone, [DSH_MAKE]: best } = rest;
  const { [ANY_JOBS]: anyLoad, ...otherLoads } = load;
  // With --only, there is nothing to compare.
  if (!anyJobs || !apart || !alone || !best || !anyLoad) return [];
  const basis = 'the best number of jobs, and 2 %';
  return [
    ...compareBuilds(['kernel', KERNEL_BUILD], { seconds: rest, ways }, GOALS),
    makeRow(
      ['kernel', `${APART}, over one host alone`],
      scale(apart, (each) => alone.value / each),
      'x',
      {
        goal: { relation: '>=', limit: APART_OVER_ONE_HOST },
        peers: { 'in a shared directory': scale(best, (each) => alone.value / each) },
      },
    ),
    makeRow(['kernel', `${DSH_MAKE} -j500`], anyJobs, 's', {
      goal: { relation: '<=', limit: best.value * ANY_JOBS_MOST, basis },
      peers: { 'the best number of jobs': best },
    }),
    makeRow(['kernel', 'processes that want a CPU meanwhile, busiest host'], anyLoad, '', {
      peers: otherLoads,
    }),
  ];
}
