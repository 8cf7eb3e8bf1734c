/** Configures rolldown to bundle the programs into `dist` and the tools into `build/tools`. */
import { readFileSync } from 'node:fs';
import { apiFilesPlugin } from './api-files.mjs';
import { bundledLicensesPlugin } from './licenses.mjs';
import { projectDirectory } from './process.mjs';

const { version } = JSON.parse(readFileSync(`${projectDirectory}/package.json`, 'utf8'));
const schemaConverterStub = `${projectDirectory}/src/dshd/http/no-converters.ts`;

/**
 * A plugin that makes `src/os/processes/startup.ts` the first import of each program, so that none
 * can lack it.
 * @type {import('rolldown').Plugin}
 */
const startupPlugin = {
  name: 'startup',
  transform(code, id) {
    if (!this.getModuleInfo(id)?.isEntry) return undefined;
    return `import ${JSON.stringify(`${projectDirectory}/src/os/processes/startup.ts`)}; ${code}`;
  },
};

const common = {
  platform: 'node',
  // The simulator's mutation tests call rolldown at run time, to bundle src/core with deliberate
  // bugs. ink imports the last two only to connect to React's developer tools.
  external: [/^node:/, 'rolldown', 'react-devtools-core', 'ws'],
  resolve: {
    alias: {
      '@standard-community/standard-json': schemaConverterStub,
      '@standard-community/standard-openapi': schemaConverterStub,
    },
  },
  plugins: [bundledLicensesPlugin, startupPlugin],
  transform: {
    define: { DSH_VERSION: JSON.stringify(version), 'process.env.NODE_ENV': '"production"' },
  },
};

/**
 * Returns the code that rolldown puts at the start of each program, to make it ignore SIGUSR1.
 * Administrators send that signal to make daemons reopen their logs, and Slurm jobs receive it as a
 * warning. Without a handler, Node.js would try to start its debugger and print an error, because
 * dsh blocks the debugger (see native/common/installation.c).
 *
 * @param {import('rolldown').RenderedChunk} chunk
 */
const intro = ({ isEntry }) => (isEntry ? "process.on('SIGUSR1', () => {});" : '');

/**
 * Returns a configuration that bundles each program into one file, so that startup loads one module
 * instead of thirty. Lazily imported code, such as a dshctl subcommand, becomes a separate chunk.
 * Chunk names include a content hash, so a daemon that keeps running during an upgrade cannot
 * load a chunk of the new build.
 * @param {string} dir
 * @param {Record<string, string>} input
 */
function createBundleConfig(dir, input) {
  const names = { entryFileNames: '[name].js', chunkFileNames: 'chunks/[name]-[hash].js' };
  return { ...common, input, output: { dir, format: 'esm', intro, ...names } };
}

const programs = createBundleConfig('dist', {
  'dsh-classic': 'src/classic/main.ts',
  slurm: 'src/slurm/main.ts',
  dshctl: 'src/dshctl/main.ts',
});

// The daemon is bundled separately, so that it does not load the many small chunks that it would
// otherwise share with dshctl.
const daemon = createBundleConfig('dist', { dshd: 'src/dshd/main.ts' });
const jobService = createBundleConfig('dist', { 'job-service': 'src/job-service/main.ts' });
const handover = createBundleConfig('dist', { handover: 'src/handover/main.ts' });

// These two scripts are sent to remote hosts over ssh, so each must be a single file.
const doctorProbe = createBundleConfig('dist', { 'doctor-probe': 'src/dshctl/doctor/probe.ts' });
const upSetup = createBundleConfig('dist', { 'up-setup': 'src/dshctl/setup/main.ts' });

// Development tools, which are not installed.
const tools = createBundleConfig('build/tools', {
  lab: 'tools/lab/main.ts',
  bench: 'tools/bench/main.ts',
  record: 'tools/bench/recording/main.ts',
  sim: 'tools/sim/main.ts',
});

// The agent is bundled as CommonJS, because Node.js loads that format synchronously and so starts
// faster. The only separate chunk is the code that formats the table of `dsh -vv`.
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

// The installer runs this script on arbitrarily old versions of Node.js, so the script is also
// bundled as CommonJS.
const inspectNodejs = {
  ...agent,
  input: { 'inspect-node': 'src/dshctl/up/inspect-nodejs.ts' },
  plugins: [bundledLicensesPlugin],
};

// A build waits for its summary, and a command for its copy, so these also get the format that starts faster.
const sync = { ...agent, input: { sync: 'src/sync/main.ts' } };
const buildReport = { ...agent, input: { 'build-report': 'src/build-report/main.ts' } };

// The API runs in the user's process, so it has no intro. CommonJS serves `require` too.
const api = {
  ...common,
  input: 'src/api/index.ts',
  plugins: [bundledLicensesPlugin, apiFilesPlugin],
  output: { dir: 'dist', format: 'cjs', strict: true, entryFileNames: '[name].cjs' },
};

/** The bundles that `npm run build` produces. */
export default [
  programs,
  daemon,
  jobService,
  handover,
  sync,
  tools,
  agent,
  doctorProbe,
  upSetup,
  inspectNodejs,
  buildReport,
  api,
];
