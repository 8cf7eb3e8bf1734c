/**
 * Entry point of `npm run bench`. It rebuilds dsh if needed, checks the requirements of the
 * selected benchmarks, and runs `tools/bench/main.ts`. It lists any missing requirements in the
 * environment variable DSH_BENCH_MISSING, so that the benchmarks that need them can say so.
 */
import { ensureBuild, runTool } from '../build/build.mjs';
import { hasCondaEnvironment } from '../provision/conda-environments.mjs';
import {
  formatMissingPackagesMessage,
  labPackages,
  listMissingPackages,
  nfsPackages,
} from '../provision/debian-packages.mjs';
import { ensureDefaultRoot, ensureWorkloadRoot } from '../provision/debian-root.mjs';
import { ensureDebianSources } from '../provision/debian-sources.mjs';
import { exitWithError, log } from '../build/process.mjs';

const sourceUnpacker = { name: 'dpkg-dev', program: 'dpkg-source' };
const rootBuilder = { name: 'mmdebstrap', program: 'mmdebstrap' };

/**
 * The additional Debian packages that each benchmark needs, by the benchmark's name on the command
 * line.
 *
 * @type {Record<string, import('../provision/debian-packages.mjs').DebianPackage[]>}
 */
const packagesByBenchmark = {
  sweep: [{ name: 'parallel', program: 'parallel' }],
  jobs: [
    { name: 'slurm-wlm', program: 'slurmd' },
    { name: 'task-spooler', program: 'tsp' },
  ],
  build: [sourceUnpacker, rootBuilder],
  kernel: [{ name: 'linux-source' }, rootBuilder],
  scaling: [sourceUnpacker, rootBuilder],
  // Checks that dsh-make produces the same files as make.
  same: [sourceUnpacker, rootBuilder],
  links: [rootBuilder],
  datasets: [{ name: 'e2fsprogs', program: 'mkfs.ext4' }, rootBuilder],
  'large-files': [rootBuilder],
  localhost: [rootBuilder],
  nfs: nfsPackages,
  setup: [{ name: 'nftables', program: 'nft' }, rootBuilder],
};

/**
 * The Debian source packages that each benchmark builds.
 *
 * @type {Record<string, string[]>}
 */
const sourcesByBenchmark = {
  build: ['lua5.4'],
  scaling: ['lua5.4'],
  same: 'bzip2 cmark dnsmasq fribidi gperf jansson json-c libuv1 libyaml pkgconf'.split(' '),
};

try {
  ensureBuild();
} catch (error) {
  exitWithError('bench', error);
}
process.env.DSH_BENCH_MISSING = (await listMissingRequirements(process.argv.slice(2))).join(',');
await runTool('bench');

/**
 * Lists the missing requirements of the selected benchmarks. Each entry is one of these:
 *
 *   - `root`, if the current user is not the superuser
 *   - `debian-root`, if the minimal Debian root filesystems for lab hosts cannot be created
 *   - `workload-root`, if the root filesystem for builds and slow links cannot be created
 *   - `conda:pytorch`, if that environment has not been provisioned
 *   - the name of a Debian package that is not installed
 *   - `source:NAME`, for a Debian source package that cannot be downloaded
 *
 * @param {readonly string[]} args The command-line arguments.
 */
async function listMissingRequirements(args) {
  /** @param {string} name */
  const isSelected = (name) => args.includes(name) || args.includes('all');
  const names = Object.keys(packagesByBenchmark).filter(isSelected);
  const missingPackages = listMissingPackages([
    ...labPackages,
    ...names.flatMap((name) => packagesByBenchmark[name] ?? []),
  ]);
  if (missingPackages.length > 0) log(`bench: ${formatMissingPackagesMessage(missingPackages)}`);
  const missingSources = ensureDebianSources({
    names: [...new Set(names.flatMap((name) => sourcesByBenchmark[name] ?? []))],
  });
  const missingPrivileges = process.getuid?.() === 0 ? [] : ['root'];
  const missingFilesystems =
    !['handover', 'setup'].some(isSelected) || (await ensureDefaultRoot()) ? [] : ['debian-root'];
  const needsWorkloadRoot = [
    'build',
    'datasets',
    'kernel',
    'large-files',
    'links',
    'localhost',
    'same',
    'scaling',
    'sync',
  ].some(isSelected);
  return [
    ...missingPrivileges,
    ...missingFilesystems,
    ...(!needsWorkloadRoot || (await ensureWorkloadRoot()) ? [] : ['workload-root']),
    ...(hasCondaEnvironment('pytorch') ? [] : ['conda:pytorch']),
    ...missingPackages,
    ...missingSources.map((name) => `source:${name}`),
  ];
}
