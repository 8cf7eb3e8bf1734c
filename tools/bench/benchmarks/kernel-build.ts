/**
 * The `kernel` benchmark: a build of the Linux kernel on one host and on five. dsh 0.1 was measured
 * the same way in 1998.
 *
 * A contender is one of the tools or configurations that are compared. A contender's variants are
 * the ways to invoke it, such as different values of `-j`.
 */
import { execa } from 'execa';
import {
  SINGLE_HOST,
  chooseFastestVariants,
  makeComparisonRows,
  DSH_MAKE,
  timeBuilds,
} from '../build-comparison.ts';
import { type BuildResults, type Contender, variantsOf } from '../build-comparison.ts';
import { convertStatistic } from '../statistics.ts';
import {
  KERNEL_BUILD_TITLE,
  type KernelLab,
  kernelRequirements,
  startKernelLab,
  withForwardedTree,
} from '../kernel-lab.ts';
import { startCompilers } from '../baselines/compilers.ts';
import {
  type ComparedOutputs,
  compareBuildOutputs,
  readBuildOutputs,
  type BuildOutputs,
} from '../build-outputs.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import type { BenchContext } from '../context.ts';

/**
 * The name of the contender that runs `dsh-make -j500`, and relies on dsh to limit how many
 * commands run at once.
 */
const HIGH_JOB_COUNT_CONTENDER = 'any number of jobs';
/**
 * The name of the contender whose remote hosts lack the source tree, so that dsh must forward the
 * source files.
 */
const UNSHARED_CONTENDER = 'source tree unshared';
/** Every distributed tool is tried with each of these values of `-j`. */
const JOB_COUNTS = [8, 12, 16];

/** Makes the build reproducible. By default, the kernel embeds when and where it was built. */
const reproducibleEnvironment = {
  KBUILD_BUILD_TIMESTAMP: '2026-01-01',
  KBUILD_BUILD_HOST: 'h1',
  KBUILD_BUILD_VERSION: '1',
};

const contenders: readonly Contender[] = [
  { name: 'CC="dsh gcc"', variants: variantsOf(JOB_COUNTS, { compilerWrapper: 'dsh' }) },
  { name: DSH_MAKE, variants: variantsOf(JOB_COUNTS, { program: DSH_MAKE }) },
  { name: HIGH_JOB_COUNT_CONTENDER, variants: variantsOf([500], { program: DSH_MAKE }) },
];

/**
 * Times one kernel build per contender, and checks that file forwarding produces the same objects.
 */
export async function benchKernel(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('kernel', kernelRequirements)) return [];
  const kernelLab = await startKernelLab(context);
  const { lab, nodes, kernel, tree } = kernelLab;
  const outputs: Partial<ComparedOutputs> = {};
  const [singleHost, unshared] = createComparedContenders(kernelLab, outputs);
  const compilers = await startCompilers(context, { lab, nodes, jobCounts: JOB_COUNTS });
  // Find the best `-j` by building only one subdirectory. With the whole kernel, the search would
  // take an hour.
  const tuningTree = kernel.subtree('kernel/time');
  const tunedContenders = await chooseFastestVariants(
    context,
    lab,
    [singleHost, ...contenders, unshared, ...compilers],
    tuningTree,
  );
  const rows = makeRows(await timeBuilds(context, lab, tunedContenders, { tree, rounds: 1 }));
  const { local, distributed, rebuilt } = outputs;
  if (!local || !distributed || !rebuilt) return rows;
  return [
    ...rows,
    compareBuildOutputs(['kernel', UNSHARED_CONTENDER], { local, distributed, rebuilt }),
  ];
}

/**
 * Returns the two contenders whose outputs are compared: the build on a single host, and the build
 * with an unshared source tree. Both record their object files in `outputs`.
 */
function createComparedContenders(
  kernelLab: KernelLab,
  outputs: Partial<ComparedOutputs>,
): readonly [Contender, Contender] {
  const { directory, makeCommand: make } = kernelLab.tree;
  const singleHost: Contender = {
    name: SINGLE_HOST,
    variants: variantsOf([2], { environment: reproducibleEnvironment }),
    async wrapBuild(build) {
      const result = await build();
      outputs.local = readObjects(directory);
      return result;
    },
  };
  const unshared: Contender = {
    name: UNSHARED_CONTENDER,
    variants: variantsOf([16], { program: DSH_MAKE, environment: reproducibleEnvironment }),
    async wrapBuild(build) {
      const result = await withForwardedTree(kernelLab, build);
      outputs.distributed = readObjects(directory);
      await execa({
        cwd: directory,
        env: reproducibleEnvironment ?? {},
        input: '',
      })`${make({ jobs: 2 })}`;
      outputs.rebuilt = readObjects(directory);
      return result;
    },
  };
  return [singleHost, unshared];
}

/**
 * Reads the object files of a build. The objects of kconfig are excluded, because whether make
 * rebuilds them depends on which CC the previous build used.
 */
function readObjects(directory: string): BuildOutputs {
  return new Map(
    [...readBuildOutputs(directory)].filter(([path]) => !path.includes('/scripts/kconfig/')),
  );
}

function makeRows({ seconds, load, variants }: BuildResults): readonly ResultRow[] {
  const {
    [HIGH_JOB_COUNT_CONTENDER]: highJobCountSeconds,
    [UNSHARED_CONTENDER]: unsharedSeconds,
    ...rest
  } = seconds;
  const { [SINGLE_HOST]: singleHostSeconds, [DSH_MAKE]: dshMakeSeconds } = rest;
  const { [HIGH_JOB_COUNT_CONTENDER]: highJobCountLoad, ...otherLoads } = load;
  // With --only, some contenders were not timed, so there is nothing to compare.
  if (
    !highJobCountSeconds ||
    !unsharedSeconds ||
    !singleHostSeconds ||
    !dshMakeSeconds ||
    !highJobCountLoad
  )
    return [];
  return [
    ...makeComparisonRows(['kernel', KERNEL_BUILD_TITLE], { seconds: rest, variants }),
    makeRow(
      ['kernel', `${UNSHARED_CONTENDER}, speed-up over one node`],
      convertStatistic(unsharedSeconds, (each) => singleHostSeconds.value / each),
      'x',
      {
        'dsh-make, shared filesystem': convertStatistic(
          dshMakeSeconds,
          (each) => singleHostSeconds.value / each,
        ),
      },
    ),
    makeRow(['kernel', `${DSH_MAKE} -j500`], highJobCountSeconds, 's', {
      'dsh-make, best -j': dshMakeSeconds,
    }),
    makeRow(
      ['kernel', 'runnable processes on the busiest host, -j500'],
      highJobCountLoad,
      '',
      otherLoads,
    ),
  ];
}
