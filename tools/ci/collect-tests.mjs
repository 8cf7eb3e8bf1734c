/** Asks vitest which tests exist and what they require, without running them. */
import { readFileSync } from 'node:fs';
import { createVitest } from 'vitest/node';
import { log } from '../build/process.mjs';
import { listedTests } from './test-list.mjs';

/**
 * Returns the tests that CI has yet to run, given the results of `npm test` in the file
 * DSH_TEST_RESULTS (`test/fixtures/summary-reporter.ts`). `required` are those of `test-list.mjs`
 * that have not passed, and `skipped` are the others that `npm test` could not run.
 *
 * @param {string[]} filters Parts of the paths of the files to consider. If empty, all files match.
 * @throws If a filter matches no entry of the list, or an entry matches no test.
 */
export async function collectCiTests(filters) {
  const entries = filters.length > 0 ? filters.flatMap(findEntries) : listedTests;
  const results = readResults();
  const skipped = results.filter(({ isPassed }) => !isPassed);
  const tests = await collectTests([...new Set([...entries, ...skipped].map(({ file }) => file))]);
  const listed = entries.flatMap(({ file, name }) => {
    const matches = tests.filter(
      ({ module, fullName }) => module.relativeModuleId === file && fullName.includes(name),
    );
    if (matches.length === 0) {
      throw new Error(`${file} has no test named '${name}'; update tools/ci/test-list`);
    }
    return matches;
  });

  const hasPassedById = new Map(results.map(({ id, isPassed }) => [id, isPassed]));
  return {
    required: [...new Set(listed)].filter(({ id }) => !hasPassedById.get(id)),
    skipped: tests.filter((test) => hasPassedById.get(test.id) === false && !listed.includes(test)),
  };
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
    // Static parsing would miss the tests that a file generates or imports.
    const { testModules } = await vitest.collect(filters, { staticParse: false });
    if (testModules.length === 0) throw new Error(`no test file matches ${filters.join(' ')}`);
    for (const module of testModules) {
      const [error] = module.errors();
      if (error) {
        throw new Error(`cannot load ${module.relativeModuleId}: ${error.message}`, {
          cause: error,
        });
      }
    }
    return testModules.flatMap((module) => [...module.children.allTests()]);
  } finally {
    await vitest.close();
  }
}

/** @param {string} filter */
function findEntries(filter) {
  const entries = listedTests.filter(({ file }) => file.includes(filter));
  if (entries.length === 0) {
    throw new Error(`${filter}: expected a file that tools/ci/test-list names`);
  }
  return entries;
}

/** @returns {{ id: string, file: string, isPassed: boolean }[]} */
function readResults() {
  const path = process.env.DSH_TEST_RESULTS;
  const lines = path ? readFileSync(path, 'utf8').split('\n') : [];
  return lines.filter(Boolean).map((line) => JSON.parse(line));
}
