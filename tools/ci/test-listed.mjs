/**
 * The `vitest` step of `npm run test:ci`. It runs the tests of `test-list.mjs`, and fails if one
 * is skipped. It also runs what `npm test` had to skip as an ordinary user, as far as this host can.
 * Arguments select files by a part of their path.
 */
import { createVitest } from 'vitest/node';
import { exitWithError, log } from '../build/process.mjs';
import { collectCiTests } from './collect-tests.mjs';

/** The file that may skip tests: the cases that do not apply to root, or to a remote node. */
const FILE_WITH_SKIPS = 'test/conformance/conformance.test.ts';

const filters = process.argv.slice(2);
const { required, skipped } = await collectCiTests(filters).catch((error) =>
  exitWithError('test', error),
);
const unmet = [...new Set(required.flatMap(listUnmetRequirements))];
if (unmet.length > 0) {
  const fix = 'as root, run: npm run test:ci -- --provision';
  exitWithError('test', `CI needs ${unmet.join(', ')}; ${fix}`);
}
await runTests([...required, ...skipped]);

/** @param {import('vitest/node').TestCase} test */
function listUnmetRequirements({ project, tags }) {
  return tags.filter((tag) => project.config.tags.some(({ name, skip }) => skip && name === tag));
}

/**
 * Runs the tests. If one fails, vitest sets the exit status.
 * @param {readonly import('vitest/node').TestCase[]} tests
 */
async function runTests(tests) {
  const vitest = await createVitest('test', { watch: false });
  const specifications = [...new Set(tests.map(({ module }) => module))].map((module) => {
    const testIds = tests.filter((test) => test.module === module).map(({ id }) => id);
    return vitest
      .getProjectByName(module.project.name)
      .createSpecification(module.moduleId, { testIds });
  });
  await vitest.standalone();
  const { testModules } = await vitest.runTestSpecifications(specifications);
  failOnSkippedTests(testModules);
  await vitest.exit();
}

/** @param {readonly import('vitest/node').TestModule[]} modules */
function failOnSkippedTests(modules) {
  const requiredIds = new Set(required.map(({ id }) => id));
  for (const { relativeModuleId: file, children } of modules) {
    const missed = [...children.allTests('skipped')].filter(({ id }) => requiredIds.has(id));
    if (missed.length === 0 || file === FILE_WITH_SKIPS) continue;
    log(`test: ${file} skipped ${missed.length} of the tests that CI requires`);
    process.exitCode = 1;
  }
}
