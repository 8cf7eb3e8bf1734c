/**
 * Prepares the checkout, runs a list of npm scripts, and names those that failed. It installs
 * nothing on the host, and writes only to the checkout and to temporary directories.
 *
 *     npm test            a quick check that takes two minutes
 *     npm run test:ci     everything except soaks and other runs of several minutes
 *     npm run test:all    everything
 *
 * Further arguments go to vitest.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { ensureBuild, ensureNpmPackages } from '../build/build.mjs';
import { ensureOpenSsh } from '../provision/openssh.mjs';
import { exitWithError, run, log } from '../build/process.mjs';

const [mode = 'quick', ...vitestArguments] = process.argv.slice(2);

// `test:together` runs all test suites in a single vitest run, so that tests that mostly wait
// overlap with CPU-bound ones. It comes last, so that the output ends with its summary.
const ci = [
  ['check'],
  ['check:c'],
  ['check:layers'],
  ['check:shell'],
  ['test:sim'],
  ['test:together', '--', ...vitestArguments],
];

/** @type {Record<string, string[][]>} */
const scriptsByMode = {
  quick: [['test:quick', '--', ...vitestArguments]],
  ci,
  all: [['test:coverage'], ['test:valgrind'], ...ci],
};
const scripts = scriptsByMode[mode] ?? exitWithError('test', `unknown mode ${mode}`);

try {
  // If a build tool is missing, fail instead of skipping the tests.
  if (!run(['node', 'tools/build/check-tools.cjs'])) throw new Error('FAILED: dsh cannot be built');
  ensureNpmPackages();
  ensureOpenSsh();
  ensureBuild();
} catch (error) {
  exitWithError('test', error);
}

// Redirect the cache, because Biome would otherwise create a directory in ~/.cache.
const cache = mkdtempSync(`${tmpdir()}/dsh-test-`);
const env = { ...process.env, XDG_CACHE_HOME: cache, DSH_TEST_MODE: mode };
const failed = scripts.filter((script) => {
  log(`\n== npm run ${script[0]}`);
  return !run(['npm', 'run', '--silent', ...script], { env });
});
rmSync(cache, { recursive: true });
if (failed.length > 0) exitWithError('test', `FAILED: ${failed.map(([name]) => name).join(', ')}`);
log(`test: passed${mode === 'all' ? '' : '; `npm run test:all` runs more, see CONTRIBUTING.md'}`);
