/**
 * Checks that dsh does not change what a build produces. It builds Debian source packages twice:
 * locally, and with dsh on hosts that share nothing. On the command line, this benchmark is called
 * `same`.
 */
import * as v from 'valibot';
import type { BuildLab } from '../builds/build-lab.ts';
import { buildLabRequirements, installSource, startBuildLab } from '../builds/build-lab.ts';
import { type BuildOutputs, compareBuildOutputs, readBuildOutputs } from '../builds/outputs.ts';
import type { BenchContext } from '../context.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { singleSample } from '../statistics.ts';

const CMAKE = 'cmake -B out -DCMAKE_BUILD_TYPE=RelWithDebInfo';
const MESON = 'meson setup out --buildtype=debugoptimized';

const autotools = { system: 'autotools', configure: 'autoreconf -fi; ./configure', build: 'make' };
const cmake = { system: 'CMake and make', configure: CMAKE, build: 'cmake --build out' };
const meson = { system: 'meson', build: 'ninja -C out' };
const handwritten = { system: 'handwritten Makefile', configure: ':', build: 'make' };

/** The shell commands that configure and build each source package. `bootstrap.mjs` fetches them. */
const packages = {
  bzip2: handwritten,
  dnsmasq: handwritten,
  gperf: { ...autotools, configure: './configure' },
  jansson: autotools,
  libyaml: autotools,
  cmark: { ...cmake, configure: `${CMAKE} -DCMARK_STATIC=OFF -DCMARK_TESTS=OFF` },
  'json-c': cmake,
  libuv1: {
    ...cmake,
    system: 'CMake and ninja',
    configure: `${CMAKE} -GNinja -DBUILD_TESTING=OFF`,
  },
  fribidi: { ...meson, configure: `${MESON} -Ddocs=false`, build: 'meson compile -C out' },
  pkgconf: { ...meson, configure: `${MESON} -Dtests=false` },
};

type PackageName = keyof typeof packages;

const traceSchema = v.object({
  otherData: v.object({ localCpuMs: v.number(), remoteCpuMs: v.number() }),
});

/** Compares the builds of all packages, or of the one that `--only` names. */
export async function benchIdenticalBuilds(context: BenchContext): Promise<readonly ResultRow[]> {
  const all = Object.keys(packages) as PackageName[];
  const names = all.filter((name) => name === (context.only ?? (context.isQuick ? all[0] : name)));
  if (names.length === 0) throw new Error(`--only must be one of ${all.join(', ')}`);
  const sources = names.map((name) => `source:${name}`);
  if (!context.hasRequirements('same', [...buildLabRequirements, 'dpkg-dev', ...sources])) {
    return [];
  }
  const lab = await startBuildLab(context, { hosts: 3, quotaPercent: 50 });
  const rows: ResultRow[] = [];
  for (const name of names) {
    context.log(name);
    rows.push(...(await comparePackageBuilds(lab, name)));
    context.saveRows?.(rows);
  }
  return rows;
}

/**
 * Builds a package without and with dsh. Returns two rows: the number of object files that differ
 * or that a third build replaces, and the percentage of the CPU time that was spent on remote nodes.
 */
export async function comparePackageBuilds(
  lab: BuildLab,
  name: PackageName,
): Promise<readonly [mismatches: ResultRow, remoteShare: ResultRow]> {
  const { system, configure, build } = packages[name];
  const readOutputs = (): BuildOutputs => readBuildOutputs(lab.locateTree());
  await installSource(lab, name);
  await lab.runWithoutQuota(`${configure}; rm -rf ../configured; cp -a . ../configured`);
  const local = await lab.runWithoutQuota(`${build} -j2`).then(readOutputs);
  // Both builds use the same directory, because debug information contains its path.
  await lab.runWithoutQuota('find . -mindepth 1 -delete; cp -a ../configured/. .');
  // All packages use that directory too, so dsh would apply the previous package's history.
  await lab.runWithoutQuota('rm -f /var/tmp/dsh-$UID/history');
  const option = '--dsh-trace=../trace.json';
  const command = build === 'make' ? `dsh-make ${option}` : `dsh-build ${option} ${build}`;
  const distributed = await lab.run(`${command} -j8`).then(readOutputs);
  const rebuilt = await lab.runWithoutQuota(build).then(readOutputs);
  const trace = v.parse(traceSchema, JSON.parse(await lab.run('cat ../trace.json')));
  const { localCpuMs, remoteCpuMs } = trace.otherData;
  const totalMs = localCpuMs + remoteCpuMs;
  const shareName = `${name}: remote share of ${(totalMs / 1_000).toFixed(1)} s of CPU time`;
  return [
    compareBuildOutputs(['same', `${name} (${system})`], { local, distributed, rebuilt }),
    makeRow(['same', shareName], singleSample((100 * remoteCpuMs) / totalMs), '%'),
  ];
}
