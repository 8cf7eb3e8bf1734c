/**
 * Runs the tests in stages, and ends with a summary of what failed and what was skipped. It installs
 * nothing on the machine, and writes only to the checkout and to temporary directories.
 *
 *     npm test            shows in a few minutes that this tree works
 *     npm run test:all    all tests; `npm run provision` installs what they need
 *     npm run test:ci     the fixed set that continuous integration runs after `npm test`
 */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { ensureBuild, ensureNpmPackages } from './build.mjs';
import { ensureOpenSsh } from './openssh.mjs';
import { run, say } from './run.mjs';

// A single vitest run lets tests that wait run beside tests that compute.
const stagesOf = {
  quick: ['check', 'build', 'test:quick'],
  all: ['check', 'build', 'test:together', 'test:valgrind', 'test:sim'],
  ci: ['test:together', 'test:valgrind', 'test:sim'],
};

const mode = process.argv[2] ?? 'quick';
prepare();
// The stages append to this file what they have to report (`test/support/summary-reporter.ts`).
const directory = mkdtempSync(`${tmpdir()}/dsh-test-`);
const summary = `${directory}/summary`;
const results = runStages();
say(`\n== summary\n${existsSync(summary) ? readFileSync(summary, 'utf8') : ''}`);
rmSync(directory, { recursive: true });
if (mode === 'quick') say('test: the larger suites run in `npm run test:all`; see HACKING.md');
for (const { stage, isPassed, seconds } of results) {
  say(`test: ${isPassed ? 'passed' : 'FAILED'}: ${stage}, ${seconds} s`);
}
process.exit(results.every(({ isPassed }) => isPassed) ? 0 : 1);

/** Exits if dsh cannot be built here, since the main job could then not be tested. */
function prepare() {
  try {
    if (!Object.hasOwn(stagesOf, mode)) {
      throw new Error(`unexpected argument ${mode}; to select tests, use: npx vitest run FILE`);
    }
    if (!run(['node', 'scripts/check-tools.cjs'])) throw new Error('FAILED: dsh cannot be built');
    ensureNpmPackages();
    ensureOpenSsh();
    if (mode === 'ci') ensureBuild();
  } catch (error) {
    say(`test: ${error.message}`);
    process.exit(1);
  }
}

function runStages() {
  // Biome would create a directory in ~/.cache.
  const env = { ...process.env, DSH_TEST_SUMMARY: summary, XDG_CACHE_HOME: `${directory}/cache` };
  if (mode === 'ci') env.DSH_TEST_CI = '1';
  const done = [];
  for (const stage of stagesOf[mode]) {
    say(`\n== npm run ${stage}`);
    const startMs = performance.now();
    const isPassed = run(['npm', 'run', '--silent', stage], { env });
    done.push({ stage, isPassed, seconds: Math.round((performance.now() - startMs) / 1000) });
    if (stage === 'build' && !isPassed) break;
  }
  return done;
}
