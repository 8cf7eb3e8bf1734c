/** The main job: `make -j` of Lua on a slow host, with four equal hosts to help. */
import { startBenchLab, warmUp } from '../bench-lab.ts';
import { ALONE, chooseWays, compareBuilds, timeBuilds } from '../build-comparison.ts';
import { type Contender, DSH_MAKE, waysOf } from '../build-comparison.ts';
import { startCompilers } from '../baselines/compilers.ts';
import type { Row } from '../result-row.ts';
import { copyToFirstHost, startSeparateRoots } from '../separate-roots.ts';
import type { Setting } from '../context.ts';
import { type SourceTree, unpackLua } from '../source-tree.ts';

const HOSTS = 5;
/** Together the hosts need less than two CPUs, so they do not wait for each other. */
const QUOTA_PERCENT = 33;
/** Two jobs per host, for every distributed tool. `--jobs` chooses another number. */
const JOB_COUNTS = [2 * HOSTS];
/** With three samples, the quartiles in a row are the minimum and the maximum. */
const ROUNDS = 3;
const GOALS = { overOneHost: 4.5, overCompilers: 1 };
const SEPARATE_ROOTS = `${DSH_MAKE}, separate root filesystems`;

const dshMakeWays = waysOf(JOB_COUNTS, { program: DSH_MAKE });

export async function benchBuild(setting: Setting): Promise<readonly Row[]> {
  const needs = ['root', 'iproute2', 'make', 'dpkg-dev', 'xz-utils', 'source:lua5.4'];
  if (!setting.has('build', needs)) return [];
  const cluster = { hosts: HOSTS, quotaPercent: setting.count(QUOTA_PERCENT, 100) };
  const lab = await startBenchLab(setting, cluster);
  const nodes = lab.hosts.map(({ name }) => name).filter((name) => name !== 'h1');
  const tree = await unpackLua(`${setting.directory}/lua`);
  await warmUp(lab, 'h1', nodes);
  const contenders = [
    { name: ALONE, ways: waysOf([2]), isTimedOnce: true },
    { name: DSH_MAKE, ways: dshMakeWays },
    ...(await startOnSeparateRoots(setting, cluster, tree)),
    ...(await startCompilers(setting, { lab, nodes, jobCounts: JOB_COUNTS })),
  ];
  const best = await chooseWays(setting, lab, contenders, tree);
  const results = await timeBuilds(setting, lab, best, { tree, rounds: ROUNDS });
  const title = `Lua, ${HOSTS} hosts of ${cluster.quotaPercent} % of a CPU, shared filesystem`;
  return compareBuilds(['build', title], results, GOALS);
}

/** A second cluster of the same size, which is idle while the other contenders build. */
async function startOnSeparateRoots(
  setting: Setting,
  cluster: Parameters<typeof startSeparateRoots>[1],
  tree: SourceTree,
): Promise<readonly Contender[]> {
  const isWanted = (setting.only ?? SEPARATE_ROOTS) === SEPARATE_ROOTS;
  if (!isWanted || !setting.has(SEPARATE_ROOTS, ['debian-root'])) return [];
  const lab = await startSeparateRoots(setting, cluster);
  const site = { lab, tree: await copyToFirstHost(lab, tree) };
  return [{ name: SEPARATE_ROOTS, ways: dshMakeWays, site }];
}
