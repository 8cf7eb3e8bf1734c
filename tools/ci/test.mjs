/**
 * Prepares the checkout, runs the steps of a test level, and names those that failed. It installs
 * nothing on the host, and writes only to the checkout and to temporary directories.
 *
 *     npm test            a quick check that takes two minutes
 *     npm run test:ci     everything except soaks and other runs of several minutes
 *     npm run test:all    everything
 *
 * Arguments select a part of the level. They are either names of steps, or arguments for vitest:
 *
 *     npm run test:all -- sim valgrind
 *     npm run test:all -- --project nfs
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { ensureBuild, ensureNpmPackages } from '../build/build.mjs';
import { ensureOpenSsh } from '../provision/openssh.mjs';
import { exitWithError, run, log } from '../build/process.mjs';

// All suites share one vitest run, so that tests that mostly wait overlap with CPU-bound ones. That
// run comes last, so that the output ends with its summary.
const ci = {
  check: 'node tools/ci/check.mjs',
  sim: 'node tools/ci/test-sim.mjs',
  vitest: 'env DSH_TEST_SANITIZED=1 vitest run --maxWorkers 5',
};

/** @type {Record<string, Record<string, string>>} */
const stepsByMode = {
  quick: {
    vitest: 'vitest run --project unit --project native --project build --project spec-1998',
  },
  ci,
  all: {
    coverage: 'vitest run --project unit --project queues --coverage',
    valgrind: 'sh native/check-valgrind.sh',
    ...ci,
  },
};

const [mode = 'quick', ...args] = process.argv.slice(2);
const steps = stepsByMode[mode] ?? exitWithError('test', `unknown mode ${mode}`);
const selected = selectSteps();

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
const failed = selected.filter(({ name, argv }) => {
  log(`\n== ${name}`);
  return !run(argv, { env });
});
rmSync(cache, { recursive: true });
if (failed.length > 0)
  exitWithError('test', `FAILED: ${failed.map(({ name }) => name).join(', ')}`);
log(`test: passed${mode === 'all' ? '' : '; `npm run test:all` runs more, see CONTRIBUTING.md'}`);

/** Returns the name and command line of each step that the arguments select. */
function selectSteps() {
  const names = Object.keys(steps);
  const toStep = (/** @type {string} */ name) => ({ name, argv: steps[name]?.split(' ') ?? [] });
  if (args[0] === undefined) return names.map(toStep);
  if (!names.includes(args[0]))
    return [{ name: 'vitest', argv: [...toStep('vitest').argv, ...args] }];
  const unknown = args.find((name) => !names.includes(name));
  if (unknown) exitWithError('test', `${unknown}: expected one of ${names.join(', ')}`);
  return args.map(toStep);
}
