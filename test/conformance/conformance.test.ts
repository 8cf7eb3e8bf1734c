/**
 * The conformance suite. Runs every case directly and through dsh, on a remote node and on the
 * local node, and requires equal results. Two environment variables replace the programs under test:
 *
 *   DSH_TEST_CLIENT  the program to run as dsh
 *   DSH_TEST_RUNNER  the program that nodes run in place of `dshexec`
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../tools/lab/cluster.ts';
import { shellQuote } from '../../tools/lab/configuration.ts';
import { startLoopbackLab } from '../../tools/lab/loopback.ts';
import { nativeProgramDirectory, projectDirectory } from '../../tools/lab/project-paths.ts';
import type { Expectation, Location, Result, Case } from './case.ts';
import { cases, categories } from './cases/index.ts';
import { runCase } from './run-case.ts';
import { createTemporaryDirectory } from '../fixtures/temporary-directory.ts';

const CASES_MIN = 120;

const client = process.env['DSH_TEST_CLIENT'] ?? `${nativeProgramDirectory}/dsh`;
const runner = process.env['DSH_TEST_RUNNER'] ?? `${projectDirectory}/bin/dshexec`;
/** The node that runs the command for each location. Every case invokes dsh on h1. */
const nodes = { remote: 'h2', local: 'h1' } as const;

const directory = createTemporaryDirectory();

const directResults = new Map<Case, Promise<Result>>();
let lab: Lab;

test(`there are at least ${CASES_MIN} cases, and their names are unique within each category`, () => {
  expect(cases.length).toBeGreaterThanOrEqual(CASES_MIN);
  for (const category of Object.values(categories)) {
    expect(new Set(category.map((testCase) => testCase.name)).size).toBe(category.length);
  }
});

test('docs/internals/conformance.md lists exactly the known differences that the cases declare', () => {
  const text = readFileSync(join(projectDirectory, 'docs/internals/conformance.md'), 'utf8');
  const [, table] = text.split('## Known differences');
  const documented = [...table!.matchAll(/^\| (.+?) +\|/gm)].map((match) => match[1]!).slice(1);
  const reasons = cases.flatMap(({ difference }) => difference ?? []).map(({ reason }) => reason);
  expect(documented.filter((name) => !/^-+$/.test(name)).toSorted()).toEqual(
    [...new Set(reasons)].toSorted(),
  );
});

describe('a command behaves through dsh as it does when run directly', {
  tags: ['openssh-server', 'openssh-client'],
}, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2 });
  });
  afterAll(() => lab.close());

  describe.each(['remote', 'local'] as const)('on the %s node', (location) => {
    for (const [category, categoryCases] of Object.entries(categories)) {
      describe(category, () => {
        for (const testCase of categoryCases) {
          test.concurrent(testCase.name, ({ skip }) => {
            const reason = findSkipReason(testCase, location);
            skip(reason !== undefined, reason);
            return compare(testCase, location);
          });
        }
      });
    }
  });
});

/** Returns the reason to skip a case at a location, or undefined if the case can run. */
function findSkipReason(testCase: Case, location: Location): string | undefined {
  if (testCase.skip?.on.includes(location)) return testCase.skip.reason;
  if (testCase.requiresNonRoot && process.getuid?.() === 0) {
    return 'root bypasses the permission check under test';
  }
  return undefined;
}

async function compare(testCase: Case, location: Location): Promise<void> {
  const direct = await runDirectly(testCase);
  checkDirect(direct, testCase.expected ?? {});
  const result = await runCase(testCase, testCase.run, {
    prefix: [client, '-H', nodes[location]],
    environment: labEnvironment(),
    directory: directoryFor(testCase, location),
  });
  // A known difference is allowed, not required.
  if (isEqual(result, direct)) return;
  const { difference } = testCase;
  const isDifferenceAllowed = difference && (difference.on ?? [location]).includes(location);
  expect(result).toEqual(
    withPatterns(isDifferenceAllowed ? applyDifference(direct, difference) : direct),
  );
}

function checkDirect(direct: Result, { files, ...expected }: Expectation): void {
  expect(direct).toMatchObject(withPatterns({ exit: 0, stderr: '', ...expected }));
  if (files) expect(direct.files).toEqual(files);
}

function applyDifference(direct: Result, difference: Expectation): Expectation {
  const changes = Object.entries(difference).filter(([key]) => key in direct);
  return { ...direct, ...Object.fromEntries(changes) };
}

function isEqual(result: Result, expected: Expectation): boolean {
  return expect.objectContaining(withPatterns(expected)).asymmetricMatch(result);
}

function withPatterns(expected: Expectation): Record<string, unknown> {
  const entries = Object.entries(expected).map(([key, value]) => [
    key,
    value instanceof RegExp ? expect.stringMatching(value) : value,
  ]);
  return Object.fromEntries(entries);
}

/**
 * Runs a case without dsh. The result is memoized, because it is the baseline for both locations.
 */
function runDirectly(testCase: Case): Promise<Result> {
  const cached = directResults.get(testCase);
  if (cached) return cached;
  const result = runCase(testCase, testCase.directRun ?? testCase.run, {
    // A no-op wrapper that execs the command.
    prefix: ['/usr/bin/nice', '-n', '0'],
    environment: labEnvironment(),
    directory: directoryFor(testCase, 'direct'),
  });
  directResults.set(testCase, result);
  return result;
}

function labEnvironment(): Record<string, string> {
  const environment = lab.environment('h1');
  const names = ['DSH_SOCKET', 'DSH_AGENT', 'DSH_RSH', 'DSH_LAB'];
  const shared = Object.fromEntries(names.map((name) => [name, environment[name]!]));
  return { ...shared, DSH_EXEC: shellQuote(runner) };
}

function directoryFor(testCase: Case, location: Location | 'direct'): string {
  return join(directory, location, String(cases.indexOf(testCase) + 1));
}
