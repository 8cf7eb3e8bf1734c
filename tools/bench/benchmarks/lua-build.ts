/**
 * Times a build of Lua on five equally slow hosts, with dsh-make, distcc and icecream. On the
 * command line, this benchmark is called `build`.
 */
import { buildLabRequirements, installSource, startBuildLab } from '../builds/build-lab.ts';
import { compareBuilds } from '../builds/comparison.ts';
import type { BuildTarget } from '../builds/contender.ts';
import type { BenchContext } from '../context.ts';
import type { ResultRow } from '../result-row.ts';

const lua: BuildTarget = {
  arguments: '-C src linux',
  compiler: 'gcc -std=gnu99',
  clean: () => 'make -s -C src clean',
  check: 'src/lua -v; src/luac -v',
};

/** Times the Lua build with each tool, and on a single host. */
export async function benchLuaBuild(context: BenchContext): Promise<readonly ResultRow[]> {
  const requirements = [...buildLabRequirements, 'dpkg-dev', 'source:lua5.4'];
  if (!context.hasRequirements('build', requirements)) return [];
  const quotaPercent = context.fullOrQuick(25, 100);
  const lab = await startBuildLab(context, { hosts: 5, quotaPercent, isBare: true });
  await lab.bringUp();
  await installSource(lab, 'lua5.4');
  return compareBuilds(context, lab, {
    bench: 'build',
    title: `Lua, 5 nodes with ${quotaPercent} % of a CPU each, cold caches unless marked`,
    target: lua,
    sweepTarget: lua,
    quotaPercent,
    slowLinks: [],
    hasWarmBuilds: true,
    noOpRounds: 15,
  });
}
