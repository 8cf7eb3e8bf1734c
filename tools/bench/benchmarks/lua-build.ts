/**
 * Times `make -j` of Lua on five equally slow hosts, with dsh-make, distcc and icecream. On the
 * command line, this benchmark is called `build`.
 */
import { startBenchLab, warmUp } from '../bench-lab.ts';
import {
  SINGLE_HOST,
  chooseFastestVariants,
  makeComparisonRows,
  timeBuilds,
} from '../build-comparison.ts';
import { type Contender, DSH_MAKE, variantsOf } from '../build-comparison.ts';
import { startCompilers } from '../baselines/compilers.ts';
import type { ResultRow } from '../result-row.ts';
import { copyToFirstHost, startLabWithSeparateRoots } from '../separate-roots.ts';
import type { BenchContext } from '../context.ts';
import { type SourceTree, unpackLua } from '../source-tree.ts';

const HOSTS = 5;
/**
 * The CPU quota of each host. Together the hosts use less than two CPUs, so they do not compete
 * with each other on a two-core computer.
 */
const QUOTA_PERCENT = 33;
/**
 * The values of `-j` to try with each distributed tool. There is only one value, which gives each
 * host two jobs. `--jobs` overrides it.
 */
const JOB_COUNTS = [2 * HOSTS];
/** With three samples, the quartiles in a row are the minimum and the maximum. */
const ROUNDS = 3;
const SEPARATE_ROOTS_CONTENDER = `${DSH_MAKE}, separate root filesystems`;

const dshMakeVariants = variantsOf(JOB_COUNTS, { program: DSH_MAKE });

/** Times the Lua build with each tool, and on a single host. */
export async function benchLuaBuild(context: BenchContext): Promise<readonly ResultRow[]> {
  const requirements = ['root', 'iproute2', 'make', 'dpkg-dev', 'xz-utils', 'source:lua5.4'];
  if (!context.hasRequirements('build', requirements)) return [];
  const labOptions = { hosts: HOSTS, quotaPercent: context.fullOrQuick(QUOTA_PERCENT, 100) };
  const lab = await startBenchLab(context, labOptions);
  const nodes = lab.hosts.map(({ name }) => name).filter((name) => name !== 'h1');
  const tree = await unpackLua(`${context.directory}/lua`);
  await warmUp(lab, 'h1', nodes);
  const contenders = [
    { name: SINGLE_HOST, variants: variantsOf([2]), isTimedOnce: true },
    { name: DSH_MAKE, variants: dshMakeVariants },
    ...(await startSeparateRootsContender(context, labOptions, tree)),
    ...(await startCompilers(context, { lab, nodes, jobCounts: JOB_COUNTS })),
  ];
  const tunedContenders = await chooseFastestVariants(context, lab, contenders, tree);
  const results = await timeBuilds(context, lab, tunedContenders, { tree, rounds: ROUNDS });
  const title = `Lua, ${HOSTS} nodes with ${labOptions.quotaPercent} % of a CPU each, shared filesystem`;
  return makeComparisonRows(['build', title], results);
}

/**
 * Starts a second cluster of the same size, whose hosts have separate root filesystems. Returns one
 * more contender (a configuration to compare): dsh-make on that cluster. Returns an empty list if
 * this contender is skipped. The second cluster is idle while the other contenders build.
 */
async function startSeparateRootsContender(
  context: BenchContext,
  labOptions: Parameters<typeof startLabWithSeparateRoots>[1],
  tree: SourceTree,
): Promise<readonly Contender[]> {
  const isSelected = (context.only ?? SEPARATE_ROOTS_CONTENDER) === SEPARATE_ROOTS_CONTENDER;
  if (!isSelected || !context.hasRequirements(SEPARATE_ROOTS_CONTENDER, ['debian-root'])) return [];
  const lab = await startLabWithSeparateRoots(context, labOptions);
  const site = { lab, tree: await copyToFirstHost(lab, tree) };
  return [{ name: SEPARATE_ROOTS_CONTENDER, variants: dshMakeVariants, site }];
}
