/**
 * Prepares the checkout, runs the steps of a test level, and names those that failed.
 *
 *     npm test            a quick check that takes two minutes
 *     npm run test:ci     the linters, and the tests of `test-list.mjs`
 *     npm run test:all    everything
 *
 * Arguments select steps, or areas: the directories of `test` and `test/e2e`. Any others are for
 * vitest. Nothing is installed on the host, except with --provision.
 *
 *     npm run test:all -- sim valgrind
 *     npm run test:all -- --provision nfs
 *     npm run test:all -- faults -t soak
 */
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { ensureBuild, ensureNpmPackages } from '../build/build.mjs';
import { checkProjectDirectory, selectTemporaryDirectory } from '../build/directories.mjs';
import { ensureOpenSsh } from '../provision/openssh.mjs';
import { exitWithError, run, runForStatus, log } from '../build/process.mjs';

/** @typedef {{ command: string, requirements?: string[] }} Step */

/** The exit status of a step that cannot run on this host, as in Automake. */
const SKIPPED_STATUS = 77;

const check = { command: 'node tools/ci/check.mjs', requirements: ['clang-format', 'shellcheck'] };
const sim = { command: 'node tools/ci/test-sim.mjs' };

/**
 * The steps of each test level. vitest comes last, so that the output ends with its summary.
 * @type {Record<string, Record<string, Step>>}
 */
const stepsByMode = {
  quick: {
    vitest: {
      command: 'vitest run --project unit --project native --project build --project spec-1998',
    },
  },
  ci: { check, sim, vitest: { command: 'env DSH_TEST_SANITIZED=1 node tools/ci/test-listed.mjs' } },
  all: {
    check,
    sim,
    coverage: { command: 'vitest run --project unit --project queues --coverage' },
    valgrind: { command: 'sh native/check-valgrind.sh', requirements: ['valgrind'] },
    vitest: { command: 'env DSH_TEST_SANITIZED=1 vitest run' },
  },
};

const [mode = 'quick', ...args] = process.argv.slice(2).filter((each) => each !== '--provision');
const steps = stepsByMode[mode] ?? exitWithError('test', `unknown mode ${mode}`);
const { stepNames, vitestArguments } = parseSelection();
const selected = Object.entries(steps).filter(([name]) => stepNames.includes(name));
process.env.DSH_TEST_MODE = mode;

try {
  checkProjectDirectory();
  selectTemporaryDirectory();
  // If a build tool is missing, fail instead of skipping the tests.
  if (!run(['node', 'tools/build/check-tools.cjs'])) throw new Error('FAILED: dsh cannot be built');
  ensureNpmPackages();
  ensureOpenSsh();
  ensureBuild();
  if (process.argv.includes('--provision') && !provision()) throw new Error('FAILED: provision');
} catch (error) {
  exitWithError('test', error);
}

// Biome, npm and vitest would otherwise write to the home directory.
const cache = mkdtempSync(`${tmpdir()}/dsh-test-`);
const env = {
  ...process.env,
  XDG_CACHE_HOME: cache,
  XDG_DATA_HOME: cache,
  npm_config_cache: cache,
};
const results = selected.map(([name, { command }]) => {
  log(`\n== ${name}`);
  const argv = [...command.split(' '), ...(name === 'vitest' ? vitestArguments : [])];
  return { name, status: runForStatus(argv, { env }) };
});
rmSync(cache, { recursive: true });

const failed = results.filter(({ status }) => status !== 0 && status !== SKIPPED_STATUS);
if (failed.length > 0) {
  exitWithError('test', `FAILED: ${failed.map(({ name }) => name).join(', ')}`);
}
if (results.every(({ status }) => status === SKIPPED_STATUS)) {
  exitWithError('test', 'FAILED: every selected step was skipped; add --provision as root');
}
log(`test: passed${mode === 'all' ? '' : '; `npm run test:all` runs more, see CONTRIBUTING.md'}`);

/** Splits the arguments. From the first option on, all of them go to vitest unchanged. */
function parseSelection() {
  const names = Object.keys(steps);
  if (args.length === 0) return { stepNames: names, vitestArguments: [] };
  const optionIndex = args.findIndex((each) => each.startsWith('-'));
  const operands = optionIndex < 0 ? args : args.slice(0, optionIndex);
  const filters = operands.filter((each) => !names.includes(each)).map(expandArea);
  for (const filter of filters) checkFilter(filter);
  const rest = [...filters, ...args.slice(operands.length)];
  return { stepNames: rest.length > 0 ? [...operands, 'vitest'] : operands, vitestArguments: rest };
}

/**
 * Replaces the name of an area with its directory, because vitest would match any part of a path.
 * @param {string} name
 */
function expandArea(name) {
  return [`test/e2e/${name}/`, `test/${name}/`].find((path) => existsSync(path)) ?? name;
}

/**
 * Exits unless a filter matches a test file. vitest would ignore a misspelled area beside a valid one.
 * @param {string} filter A part of a path, and optionally `:LINE`.
 */
function checkFilter(filter) {
  const part = filter.replaceAll(/^\.\/|:\d+$/g, '');
  const files = readdirSync('test', { recursive: true, encoding: 'utf8' });
  if (files.some((file) => file.endsWith('.test.ts') && resolve('test', file).includes(part))) {
    return;
  }
  exitWithError('test', `${filter}: expected an area of CONTRIBUTING.md, or a test file`);
}

/** Installs what the selected steps and tests need, and returns whether that succeeded. */
function provision() {
  log('\n== provision');
  const names = selected.flatMap(([, { requirements = [] }]) => requirements);
  if (names.length > 0 && !run(['node', 'tools/provision/provision.mjs', ...names])) return false;
  if (!stepNames.includes('vitest')) return true;
  return run(['node', 'tools/ci/provision-tests.mjs', ...vitestArguments]);
}
