import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { prepareEnvironment } from './test/fixtures/environment.ts';
import { defineRequirementTags } from './test/fixtures/requirements.ts';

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
      setupFiles: 'test/fixtures/seed.ts',
      tags,
      ...more,
    },
  };
}

// dsh's main use, a distributed build. It is the one end-to-end test that `npm test` runs.
const build = 'test/e2e/make/build.test.ts';

// These simulate hours of queueing, which takes a minute of CPU time on Node.js 20.
const queues = [
  'test/unit/core/queue/gpu-sharing.test.ts',
  'test/unit/core/queue/scheduler.test.ts',
];

// CI has just run `npm test`, so it repeats only what now runs differently: the C programs with
// sanitizers, and dsh-classic and dshexec with rsh and more shells installed.
const unit = isCi ? 'test/{unit/agent,native}/**/*.test.ts' : 'test/{unit,native}/**/*.test.ts';
const spec1998 = isCi ? 'test/spec-1998/{classic,lock-file}.test.ts' : 'test/spec-1998/*.test.ts';

export default defineConfig({
  test: {
    globalSetup: 'test/fixtures/environment.ts',
    reporters: ['default', './test/fixtures/skip-reporter.ts'],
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
      project('unit', [unit], 5, { exclude: queues }),
      project('queues', queues, 5),
      project('build', isCi ? [] : [build], 8),
      project('spec-1998', [spec1998], 8),
      project('e2e', ['test/e2e/**/*.test.ts'], 8, {
        exclude: [build, 'test/e2e/{faults,minimal,nfs,web}/**'],
      }),
      project('conformance', ['test/conformance/**/*.test.ts'], 5),
      project('faults', ['test/e2e/faults/**/*.test.ts'], 8),
      // The page of dshd in a real browser.
      project('web', ['test/e2e/web/**/*.test.ts'], 4),
      // Its four kernels with 768 MB each take both CPUs of a small machine: when all else has run.
      project('nfs', ['test/e2e/nfs/**/*.test.ts'], 20, { sequence: { groupOrder: 1 } }),
      // Most of its tests are a whole `npm test`, so they run one at a time, after all others.
      project('minimal', ['test/e2e/minimal/**/*.test.ts'], 30, {
        sequence: { groupOrder: 2 },
        fileParallelism: false,
      }),
    ],
  },
});
