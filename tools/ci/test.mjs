/**
 * Prepares the checkout, then runs a list of npm scripts and stops at the first failure. It
 * installs nothing on the host, and writes only to the checkout and to temporary directories.
 *
 *     npm test            a quick check that takes a few minutes
 *     npm run test:all    all tests; `npm run provision` installs their dependencies
 *     npm run test:ci     the fixed set that continuous integration runs after `npm test`
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { ensureBuild, ensureNpmPackages } from '../build/build.mjs';
import { ensureOpenSsh } from '../provision/openssh.mjs';
import { exitWithError, run, log } from '../build/process.mjs';

// `test:together` runs several test suites in a single vitest run, so that tests that mostly wait
// overlap with CPU-bound ones.
const fullSuite = ['check:c', 'check:shell', 'test:together', 'test:valgrind', 'test:sim'];

/** @type {Record<string, string[]>} */
const scriptsByMode = {
  quick: ['check', 'build', 'test:quick'],
  all: ['check', 'build', ...fullSuite, 'test:coverage'],
  ci: fullSuite,
};

const mode = process.argv[2] ?? 'quick';
const scripts =
  scriptsByMode[mode] ??
  exitWithError('test', `unexpected argument ${mode}; to select tests, use: npx vitest run FILE`);

try {
  // If a build tool is missing, fail instead of skipping the tests.
  if (!run(['node', 'tools/build/check-tools.cjs'])) throw new Error('FAILED: dsh cannot be built');
  ensureNpmPackages();
  ensureOpenSsh();
  if (mode === 'ci') ensureBuild();
} catch (error) {
  exitWithError('test', error);
}

// Redirect the cache, because Biome would otherwise create a directory in ~/.cache.
const cache = mkdtempSync(`${tmpdir()}/dsh-test-`);
const env = { ...process.env, XDG_CACHE_HOME: cache, ...(mode === 'ci' && { DSH_TEST_CI: '1' }) };
const failedScript = scripts.find((script) => {
  log(`\n== npm run ${script}`);
  return !run(['npm', 'run', '--silent', script], { env });
});
rmSync(cache, { recursive: true });
if (failedScript) exitWithError('test', `FAILED: npm run ${failedScript}`);
if (mode === 'quick') log('test: the larger suites run in `npm run test:all`; see CONTRIBUTING.md');
