/** Configures rolldown to bundle the programs into `dist` and the tools into `build/tools`. */
import { readFileSync } from 'node:fs';
import { apiFilesPlugin } from './api-files.mjs';
import { bundledLicensesPlugin } from './licenses.mjs';
import { projectDirectory } from './process.mjs';

const { version } = JSON.parse(readFileSync(`${projectDirectory}/package.json`, 'utf8'));
const CACHED_PREFIX = '\0cached:';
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

/**
 * A plugin for programs that users wait for. Their entry only turns on the compile cache, which cannot
 * serve a file that is already running, and then loads the program.
 * @type {import('rolldown').Plugin}
 */
const compileCachePlugin = {
  name: 'compile-cache',
  resolveId(id, _, { isEntry }) {
    if (isEntry) return `${CACHED_PREFIX}${id}`;
    // ink needs top-level await, so that part of dshctl is a module of its own.
    return id === './app.tsx' ? { id: '../top.js', external: true } : undefined;
  },
  load(id) {
    if (!id.startsWith(CACHED_PREFIX)) return undefined;
    const [cache, program] = [
      'src/installation/compile-cache.ts',
      id.slice(CACHED_PREFIX.length),
    ].map((path) => JSON.stringify(`${projectDirectory}/${path}`));
    // A program's handler of unhandled rejections must not swallow a failure of its start.
    const rethrow = '(error) => process.nextTick(() => { throw error; })';
    return `import ${cache}; import(${program}).catch(${rethrow});`;
  },
};

/**
 * Returns a configuration for a program that must start quickly. Node.js loads CommonJS synchronously,
 * and without the lazy parts of its built-in modules.
 * @param {string} name
 * @param {string} source
 */
function createFastConfig(name, source) {
  const names = { entryFileNames: '[name].cjs', chunkFileNames: 'chunks/[name]-[hash].cjs' };
  return {
    ...common,
    input: { [name]: source },
    plugins: [compileCachePlugin, ...common.plugins],
    output: { dir: 'dist', format: 'cjs', strict: true, intro, ...names },
  };
}

const fastPrograms = Object.entries({
  agent: 'src/agent/main.ts',
  'build-report': 'src/build-report/main.ts',
  dshctl: 'src/dshctl/main.ts',
  handover: 'src/handover/main.ts',
  'job-service': 'src/job-service/main.ts',
  slurm: 'src/slurm/main.ts',
  sync: 'src/sync/main.ts',
}).map(([name, source]) => createFastConfig(name, source));

const classic = createBundleConfig('dist', { 'dsh-classic': 'src/classic/main.ts' });
const daemon = createBundleConfig('dist', { dshd: 'src/dshd/main.ts' });
const top = {
  ...createBundleConfig('dist', { top: 'src/dshctl/top/app.tsx' }),
  plugins: [bundledLicensesPlugin],
};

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

// The installer runs this script on arbitrarily old versions of Node.js.
const inspectNodejs = {
  ...common,
  input: { 'inspect-node': 'src/dshctl/up/inspect-nodejs.ts' },
  plugins: [bundledLicensesPlugin],
  output: { dir: 'dist', format: 'cjs', intro, entryFileNames: '[name].cjs' },
};

// The API runs in the user's process, so it has no intro. CommonJS serves `require` too.
const api = {
  ...common,
  input: 'src/api/index.ts',
  plugins: [bundledLicensesPlugin, apiFilesPlugin],
  output: { dir: 'dist', format: 'cjs', strict: true, entryFileNames: '[name].cjs' },
};

/** The bundles that `npm run build` produces. */
export default [
  ...fastPrograms,
  classic,
  daemon,
  top,
  tools,
  doctorProbe,
  upSetup,
  inspectNodejs,
  api,
];
