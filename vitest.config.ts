/** Defines the vitest projects, and the tags that skip tests whose requirements are not met. */
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { prepareEnvironment } from './test/fixtures/environment.ts';
import { defineRequirementTags } from './test/fixtures/requirements.ts';
import { TopicsFirstSequencer } from './test/fixtures/sequencer.ts';
import { isSanitized } from './test/native/program.ts';

prepareEnvironment();
const tags = defineRequirementTags(process.env['DSH_TEST_MODE']);

/**
 * Defines a vitest project.
 *
 * @param minutes The timeout for each test and hook. It is generous because the host may be busy.
 */
function project(
  name: string,
  include: readonly string[],
  minutes: number,
  overrides: TestProjectInlineConfiguration['test'] = {},
): TestProjectInlineConfiguration {
  const timeoutMs = minutes * 60_000;
  return {
    test: {
      name,
      include: [...include],
      testTimeout: timeoutMs,
      hookTimeout: timeoutMs,
      // No module has state that could leak between test files, and reloading all modules is slow.
      // So tests must not use `vi.mock`, which would leak, and miss modules that are already loaded.
      isolate: false,
      setupFiles: [
        'test/fixtures/seed.ts',
        'test/fixtures/version.ts',
        'test/fixtures/worker-exit.ts',
      ],
      tags,
      ...overrides,
    },
  };
}

const nativeSetup = 'test/native/program.ts';

// A distributed build is dsh's main use case, so these are the end-to-end tests that `npm test` runs.
const buildTests = 'test/e2e/make/{build,forwarded-build}.test.ts';

// These tests simulate hours of queueing, which takes a minute of CPU time, so they have
// a project of their own.
const queueTests = [
  'test/unit/core/queue/gpu-sharing.test.ts',
  'test/unit/core/queue/scheduler.test.ts',
];

// Each of these saturates the host on purpose, which would disturb the timers of other labs.
const stressTests = [
  'test/e2e/dsh/{gpu-stress,overload,thundering-herd}.test.ts',
  'test/e2e/faults/ssh-limits.test.ts',
];

export default defineConfig({
  test: {
    globalSetup: 'test/fixtures/environment.ts',
    reporters: ['default', './test/fixtures/summary-reporter.ts'],
    sequence: { sequencer: TopicsFirstSequencer },
    allowOnly: false,
    // V8 instruments only the test workers. The programs run as child processes, so their coverage
    // would be greatly underreported.
    coverage: {
      include: ['src/core/**/*.ts'],
      reporter: ['text-summary', 'html'],
      reportsDirectory: 'build/coverage',
    },
    // dsh's heartbeats and leases run in real time. On two CPUs, more workers delay them enough to
    // cause outages that no test has asked for.
    maxWorkers: 3,
    projects: [
      // The agent's tests run native programs too, and `npm run build` omits the sanitized ones.
      project('unit', ['test/unit/**/*.test.ts'], 5, {
        exclude: queueTests,
        ...(isSanitized && { globalSetup: nativeSetup }),
      }),
      project('native', ['test/native/**/*.test.ts'], 5, { globalSetup: nativeSetup }),
      project('queues', queueTests, 20),
      project('build', [buildTests], 8),
      project('spec-1998', ['test/spec-1998/*.test.ts'], 8),
      project('e2e', ['test/e2e/**/*.test.ts'], 8, {
        exclude: [buildTests, ...stressTests, 'test/e2e/{faults,minimal,nfs,vm,web}/**'],
      }),
      project('conformance', ['test/conformance/**/*.test.ts'], 5),
      project('faults', ['test/e2e/faults/**/*.test.ts'], 8, { exclude: stressTests }),
      // Tests dshd's web page in a real browser.
      project('web', ['test/e2e/web/**/*.test.ts'], 4),
      // Runs after the projects above, because it boots four User-Mode Linux kernels (768 MB each),
      // which saturate a two-CPU host.
      project('nfs', ['test/e2e/nfs/**/*.test.ts'], 20, { sequence: { groupOrder: 1 } }),
      project('vm', ['test/e2e/vm/**/*.test.ts'], 20, { sequence: { groupOrder: 1 } }),
      project('stress', stressTests, 8, { sequence: { groupOrder: 2 }, fileParallelism: false }),
      // Most of these tests run a complete `npm test`, so they run last, one at a time.
      project('minimal', ['test/e2e/minimal/**/*.test.ts'], 30, {
        sequence: { groupOrder: 2 },
        fileParallelism: false,
      }),
    ],
  },
});
