/**
 * The `vitest` step of `npm run test:ci`. It runs the tests of `test-list.mjs`, and fails if this
 * host does not meet their requirements. Arguments select files by a part of their path.
 */
import { createVitest } from 'vitest/node';
import { exitWithError } from '../build/process.mjs';
import { collectListedTests } from './collect-tests.mjs';

const filters = process.argv.slice(2);
const listed = await collectListedTests().catch((error) => exitWithError('test', error));
const tests = listed.filter(({ module }) => isSelected(module.relativeModuleId));
if (tests.length === 0) exitWithError('test', `CI runs no file that matches ${filters.join(' ')}`);

const unmet = [...new Set(tests.flatMap(listUnmetRequirements))];
if (unmet.length > 0) {
  const fix = 'as root, run: npm run test:ci -- --provision';
  exitWithError('test', `CI needs ${unmet.join(', ')}; ${fix}`);
}
await runTests();

/** @param {string} file */
function isSelected(file) {
  return filters.length === 0 || filters.some((filter) => file.includes(filter));
}

/** @param {import('vitest/node').TestCase} test */
function listUnmetRequirements({ project, tags }) {
  return tags.filter((tag) => project.config.tags.some(({ name, skip }) => skip && name === tag));
}

/** Runs the tests. vitest sets the exit status. */
async function runTests() {
  const vitest = await createVitest('test', { watch: false });
  const specifications = [...new Set(tests.map(({ module }) => module))].map((module) => {
    const testIds = tests.filter((test) => test.module === module).map(({ id }) => id);
    return vitest
      .getProjectByName(module.project.name)
      .createSpecification(module.moduleId, { testIds });
  });
  await vitest.standalone();
  await vitest.runTestSpecifications(specifications);
  await vitest.exit();
}
