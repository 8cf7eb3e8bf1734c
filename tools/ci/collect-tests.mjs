/** Asks vitest which tests exist and what they require, without running them. */
import { existsSync, readFileSync } from 'node:fs';
import { createVitest } from 'vitest/node';
import { log } from '../build/process.mjs';
import { listedTests } from './test-list.mjs';

/**
 * Returns the tests of `test-list.mjs`, except for those that have already passed according to the
 * file DSH_TEST_PASSED (`test/fixtures/summary-reporter.ts`).
 *
 * @param {string[]} filters Parts of the paths of the files to consider. If empty, all files match.
 * @throws If a filter matches no entry of the list, or an entry matches no test.
 */
export async function collectListedTests(filters) {
  const entries = filters.length > 0 ? filters.flatMap(findEntries) : listedTests;
  const tests = await collectTests([...new Set(entries.map(({ file }) => file))]);
  const listed = entries.flatMap(({ file, name }) => {
    const matches = tests.filter(
      ({ module, fullName }) => module.relativeModuleId === file && fullName.includes(name),
    );
    if (matches.length === 0) {
      throw new Error(`${file} has no test named '${name}'; update tools/ci/test-list.mjs`);
    }
    return matches;
  });
  const passed = readPassedTests();
  return [...new Set(listed)].filter(
    ({ id, fullName }) => !passed.has(JSON.stringify([id, fullName])),
  );
}

/**
 * Returns the tests of the files whose paths contain one of `filters`, including skipped tests.
 *
 * @param {string[]} filters If empty, all files match.
 * @throws If no file matches, or one cannot be loaded.
 */
export async function collectTests(filters) {
  log('collecting the tests');
  const vitest = await createVitest('test', { watch: false, reporters: [{}], maxWorkers: 1 });
  try {
    const { testModules } = await vitest.collect(filters);
    if (testModules.length === 0) throw new Error(`no test file matches ${filters.join(' ')}`);
    for (const module of testModules) {
      const [error] = module.errors();
      if (error) throw new Error(`cannot load ${module.relativeModuleId}: ${error.message}`);
    }
    return testModules.flatMap((module) => [...module.children.allTests()]);
  } finally {
    await vitest.close();
  }
}

/** @param {string} filter */
function findEntries(filter) {
  const entries = listedTests.filter(({ file }) => file.includes(filter));
  if (entries.length === 0) throw new Error(`${filter}: expected a file of tools/ci/test-list.mjs`);
  return entries;
}

function readPassedTests() {
  const file = process.env.DSH_TEST_PASSED ?? '';
  return new Set(existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []);
}
