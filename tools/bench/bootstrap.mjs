/**
 * `npm run bench -- …`: builds if something has changed, and runs `tools/bench/main.ts`, with the names of
 * what is missing in DSH_BENCH_LEFT_OUT.
 */
import { ensureBuild, runTool } from '../build/build.mjs';
import {
  explainMissing,
  hostPackages,
  kernelPackages,
  listMissing,
  nfsPackages,
} from '../provision/debian-packages.mjs';
import { ensureDebianRoots } from '../provision/debian-root.mjs';
import { ensureDebianSources } from '../provision/debian-sources.mjs';
import { exitWith, say } from '../build/process.mjs';

const compilers = [
  { name: 'distcc', program: 'distccd' },
  { name: 'icecc', program: 'iceccd' },
];

const unpacker = { name: 'dpkg-dev', program: 'dpkg-source' };

/** @type {Record<string, import('../provision/debian-packages.mjs').DebianPackage[]>} */
const ofBench = {
  throughput: [
    { name: 'parallel', program: 'parallel' },
    { name: 'slurm-wlm', program: 'slurmd' },
  ],
  build: [unpacker, { name: 'mmdebstrap', program: 'mmdebstrap' }, ...compilers],
  gate: [unpacker],
  owner: [unpacker],
  tunnels: [{ name: 'nftables', program: 'nft' }],
  kernel: [...kernelPackages, ...compilers],
  apart: kernelPackages,
  same: ['build-essential', 'debhelper', 'cmake', 'bison', 'help2man', 'texinfo'].map((name) => ({
    name,
  })),
  nfs: nfsPackages,
  usage: compilers.slice(0, 1),
  terminal: [{ name: 'tmux', program: 'tmux' }],
};

/** @type {Record<string, string[]>} */
const sourcesOfBench = {
  build: ['lua5.4'],
  gate: ['lua5.4'],
  owner: ['lua5.4'],
  same: ['lua5.4', 'zlib', 'bash', 'hello', 'cjson', 'tree'],
};

try {
  ensureBuild();
} catch (error) {
  exitWith('bench', error);
}
process.env.DSH_BENCH_LEFT_OUT = (await missing(process.argv.slice(2))).join(',');
await runTool('bench');

/**
 * Names what is missing: `root`, `debian-root`, Debian packages and, with the prefix `source:`, source packages.
 * @param {readonly string[]} words
 */
async function missing(words) {
  /** @param {string} name */
  const isWanted = (name) => words.includes(name) || words.includes('all');
  const names = Object.keys(ofBench).filter(isWanted);
  const packages = listMissing([...hostPackages, ...names.flatMap((name) => ofBench[name] ?? [])]);
  if (packages.length > 0) say(`bench: ${explainMissing(packages)}`);
  const sources = ensureDebianSources({
    names: [...new Set(names.flatMap((name) => sourcesOfBench[name] ?? []))],
  });
  const user = process.getuid?.() === 0 ? [] : ['root'];
  const roots = !isWanted('build') || (await ensureDebianRoots()) ? [] : ['debian-root'];
  return [...user, ...roots, ...packages, ...sources.map((name) => `source:${name}`)];
}
