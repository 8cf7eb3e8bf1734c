/**
 * The `kernel` benchmark: a build of the Linux kernel on one host and on five. dsh 0.1 was measured
 * the same way in 1998. With tinyconfig, the build compiles about 400 files.
 */
import { readdirSync } from 'node:fs';
import { execa } from 'execa';
import { type BuildLab, buildLabRequirements, startBuildLab } from '../builds/build-lab.ts';
import { compareBuilds } from '../builds/comparison.ts';
import type { BuildTarget } from '../builds/contender.ts';
import { DSH_MAKE } from '../builds/results.ts';
import type { BenchContext } from '../context.ts';
import type { ResultRow } from '../result-row.ts';

/**
 * The variables that make the build reproducible. By default, the kernel embeds when and where it
 * was built.
 */
const REPRODUCIBLE =
  'KBUILD_BUILD_TIMESTAMP=2026-01-01 KBUILD_BUILD_HOST=h1 KBUILD_BUILD_VERSION=1';

const wholeKernel: BuildTarget = {
  arguments: `all ${REPRODUCIBLE}`,
  compiler: 'gcc',
  clean: (make) => `make -s clean; ${prepare(make, 'syncconfig')}`,
  check: 'test -s vmlinux',
};

const subtree: BuildTarget = {
  arguments: 'kernel/time/',
  compiler: 'gcc',
  clean: (make) => `rm -f kernel/time/*.[oa]; ${prepare(make, 'prepare')}`,
  check: 'test -s kernel/time/built-in.a',
};

/** Times the kernel build with each tool, and on a single host. */
export async function benchKernel(context: BenchContext): Promise<readonly ResultRow[]> {
  const requirements = [...buildLabRequirements, 'xz-utils', 'linux-source'];
  if (!context.hasRequirements('kernel', requirements)) return [];
  const quotaPercent = context.fullOrQuick(40, 100);
  const lab = await startBuildLab(context, { hosts: 5, quotaPercent });
  context.log('unpacking the kernel');
  await installKernel(lab);
  return compareBuilds(context, lab, {
    bench: 'kernel',
    title: `Linux tinyconfig, 5 nodes with ${quotaPercent} % of a CPU each, cold caches`,
    target: context.isQuick ? subtree : wholeKernel,
    sweepTarget: subtree,
    quotaPercent,
    slowLinks: ['wifi'],
    hasWarmBuilds: false,
    noOpRounds: 9,
  });
}

/**
 * Unpacks and configures Debian's kernel source, and builds the helper programs in `scripts`, which
 * `make clean` preserves.
 */
async function installKernel(lab: BuildLab): Promise<void> {
  const archive = readdirSync('/usr/src').find((name) => /^linux-source-.*\.tar\.xz$/.test(name));
  if (archive === undefined) throw new Error('/usr/src has no linux-source-….tar.xz');
  await lab.replaceTree(
    (tree) => execa`tar -I ${'xz -T0'} -xf /usr/src/${archive} -C ${tree} --strip-components=1`,
  );
  await lab.runWithoutQuota('make -s -j$(nproc) tinyconfig; make -s -j$(nproc) scripts');
}

/**
 * Returns a command that builds a preparatory target. The kernel repeats such steps when CC changes,
 * which must not count against the tool that comes next. dsh-make does not change CC, and must not
 * start its agent outside the CPU quota.
 */
function prepare(make: string, target: string): string {
  return `${make === DSH_MAKE ? 'make' : make} -s -j$(nproc) ${target}`;
}
