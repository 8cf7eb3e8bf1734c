/**
 * Prepares the checkout, then runs npm scripts until one fails. It installs nothing on the machine,
 * and writes only to the checkout and to temporary directories.
 *
 *     npm test            shows in a few minutes that this tree works
 *     npm run test:all    all tests; `npm run provision` installs what they need
 *     npm run test:ci     the fixed set that continuous integration runs after `npm test`
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { ensureBuild, ensureNpmPackages } from '../build/build.mjs';
import { ensureOpenSsh } from '../provision/openssh.mjs';
import { exitWith, run, say } from '../build/process.mjs';

// A single vitest run lets tests that wait run beside tests that compute.
const fullSuite = ['check:c', 'check:shell', 'test:together', 'test:valgrind', 'test:sim'];

/** @type {Record<string, string[]>} */
const scriptsOf = {
  quick: ['check', 'build', 'test:quick'],
  all: ['check', 'build', ...fullSuite, 'test:coverage'],
  ci: fullSuite,
};

const mode = process.argv[2] ?? 'quick';
const scripts =
  scriptsOf[mode] ??
  exitWith('test', `unexpected argument ${mode}; to select tests, use: npx vitest run FILE`);

try {
  // Without a build, the main job could not be tested.
  if (!run(['node', 'tools/build/check-tools.cjs'])) throw new Error('FAILED: dsh cannot be built');
  ensureNpmPackages();
  ensureOpenSsh();
  if (mode === 'ci') ensureBuild();
} catch (error) {
  exitWith('test', error);
}

// Biome would create a directory in ~/.cache.
const cache = mkdtempSync(`${tmpdir()}/dsh-test-`);
const env = { ...process.env, XDG_CACHE_HOME: cache, ...(mode === 'ci' && { DSH_TEST_CI: '1' }) };
const failed = scripts.find((script) => {
  say(`\n== npm run ${script}`);
  return !run(['npm', 'run', '--silent', script], { env });
});
rmSync(cache, { recursive: true });
if (failed) exitWith('test', `FAILED: npm run ${failed}`);
if (mode === 'quick') say('test: the larger suites run in `npm run test:all`; see HACKING.md');
