import { readFileSync } from 'node:fs';
import { bundledLicenses } from './licenses.mjs';
import { projectDirectory } from './process.mjs';

const { version } = JSON.parse(readFileSync(`${projectDirectory}/package.json`, 'utf8'));
const noConverters = `${projectDirectory}/src/dshd/http/no-converters.ts`;

const common = {
  platform: 'node',
  // The simulator plants bugs in the core with it.
  external: [/^node:/, 'rolldown'],
  resolve: {
    alias: {
      // The default entry of jsonc-parser is a UMD module, whose imports a bundler cannot follow.
      'jsonc-parser': 'jsonc-parser/lib/esm/main.js',
      '@standard-community/standard-json': noConverters,
      '@standard-community/standard-openapi': noConverters,
    },
  },
  plugins: [bundledLicenses],
  transform: { define: { DSH_VERSION: JSON.stringify(version) } },
};

/**
 * Every program ignores SIGUSR1, which administrators send to reopen logs and Slurm jobs get as a warning. Without a
 * handler, Node.js would report that its debugger cannot start (native/common/installation.c).
 * @param {import('rolldown').RenderedChunk} chunk
 */
const intro = ({ isEntry }) => (isEntry ? "process.on('SIGUSR1', () => {});" : '');

/**
 * Each program is one file: a start reads one module instead of thirty. What a program loads only
 * sometimes (a command of dshctl) becomes a chunk beside it. Chunk names have a content hash, so a
 * daemon that outlives its files cannot load a chunk of another build.
 * @param {string} dir
 * @param {Record<string, string>} input
 */
function bundle(dir, input) {
  const names = { entryFileNames: '[name].js', chunkFileNames: 'chunks/[name]-[hash].js' };
  return { ...common, input, output: { dir, format: 'esm', intro, ...names } };
}

const programs = bundle('dist', {
  'dsh-classic': 'src/classic/main.ts',
  slurm: 'src/slurm/main.ts',
  dshctl: 'src/dshctl/main.ts',
});

// On its own, so that it does not load the many small chunks that it would share with dshctl.
const daemon = bundle('dist', { dshd: 'src/dshd/main.ts' });

// ssh sends these to other hosts, so they have no chunks.
const probe = bundle('dist', { 'doctor-probe': 'src/dshctl/doctor/probe.ts' });
const service = bundle('dist', { 'up-service': 'src/dshctl/up/setup/main.ts' });

// For work on dsh; they are not installed.
const tools = bundle('build/tools', {
  lab: 'tools/lab/main.ts',
  bench: 'tools/bench/main.ts',
  record: 'tools/bench/recording/main.ts',
  sim: 'tools/sim/main.ts',
});

// One file, except for the table of `dsh -vv`. A module that is loaded synchronously starts sooner.
const agent = {
  ...common,
  input: { agent: 'src/agent/main.ts' },
  output: {
    dir: 'dist',
    format: 'cjs',
    intro,
    entryFileNames: '[name].cjs',
    chunkFileNames: 'chunks/[name].cjs',
  },
};

// The installer runs it on a Node.js of any age.
const inspectNode = {
  ...agent,
  input: { 'inspect-node': 'src/dshctl/up/inspect-nodejs.ts' },
};

export default [programs, daemon, tools, agent, probe, service, inspectNode];
