import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { prepareEnvironment } from './test/support/environment.ts';
import { defineRequirementTags } from './test/support/requirements.ts';

const isCi = Boolean(process.env['DSH_TEST_CI']);

prepareEnvironment();
const tags = await defineRequirementTags(isCi);

/** @param minutes a deadline for each test and hook, not an expectation: the machine may be busy. */
function project(
  name: string,
  include: readonly string[],
  minutes: number,
  more: TestProjectInlineConfiguration['test'] = {},
): TestProjectInlineConfiguration {
  const deadline = minutes * 60_000;
  return {
    test: {
      name,
      include: [...include],
      testTimeout: deadline,
      hookTimeout: deadline,
      // Modules keep no state that could pass from one file to the next. To load them all again takes long.
      isolate: false,
      setupFiles: 'test/support/seed.ts',
      tags,
      ...more,
    },
  };
}

// The main job, which `npm test` shows as well.
const build = 'test/e2e/build.test.ts';

// The acceptance tests of dsh 0.1.3, which `npm test` runs, too.
const classic = 'test/rare/classic.test.ts';
const spec1998 = ['test/e2e/original.test.ts', classic, 'test/rare/rc-dsh.test.ts'];

// They simulate hours of queueing, which takes a minute of CPU time on Node.js 20.
const queues = ['test/core/waiting/parts.test.ts', 'test/core/waiting/waiting.test.ts'];

const larger = ['browser', 'conformance', 'e2e', 'faults', 'long', 'minimal', 'nfs', 'rare'];

// Continuous integration has just run `npm test`. It repeats only what now runs differently: the C
// programs with sanitizers, and dsh-classic with rsh installed.
const unit = isCi ? 'test/{agent,dsh,dshexec,native}/**/*.test.ts' : 'test/**/*.test.ts';

export default defineConfig({
  test: {
    globalSetup: 'test/support/environment.ts',
    reporters: ['default', './test/support/skip-reporter.ts'],
    allowOnly: false,
    // V8 sees only the test workers. The programs run as child processes, so a figure for their
    // code would be far too low.
    coverage: {
      include: ['src/core/**/*.ts'],
      reporter: ['text-summary', 'html'],
      reportsDirectory: 'build/coverage',
    },
    // More than a small machine has CPUs: many tests start real programs and wait for them.
    maxWorkers: 4,
    projects: [
      // All that is nowhere else, so that no test is forgotten.
      project('unit', [unit], 5, {
        exclude: [...queues, ...larger.map((folder) => `test/${folder}/**`)],
      }),
      project('queues', queues, 5),
      project('build', isCi ? [] : [build], 8),
      project('spec-1998', isCi ? [classic] : spec1998, 8),
      project('e2e', ['test/e2e/**/*.test.ts'], 8, { exclude: [build, ...spec1998] }),
      // Tests of parts that seldom change.
      project('rare', ['test/rare/**/*.test.ts'], 8, { exclude: spec1998 }),
      // A minute or more each.
      project('long', ['test/long/**/*.test.ts'], 4),
      project('conformance', ['test/conformance/**/*.test.ts'], 5),
      project('faults', ['test/faults/**/*.test.ts'], 8),
      // The page of dshd in a real browser.
      project('web', ['test/browser/**/*.test.ts'], 4),
      // Its four kernels with 768 MB each take both CPUs of a small machine: when all else has run.
      project('nfs', ['test/nfs/**/*.test.ts'], 20, { sequence: { groupOrder: 1 } }),
      // Most of its tests are a whole `npm test`, so they run one at a time, after all others.
      project('minimal', ['test/minimal/**/*.test.ts'], 30, {
        sequence: { groupOrder: 2 },
        fileParallelism: false,
      }),
    ],
  },
});
