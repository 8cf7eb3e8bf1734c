/**
 * `npm run test:conformance`: every row of the table runs directly and through dsh, on another node
 * and here, and the results must be equal. Other builds can be tried than the installed ones:
 *
 *     DSH_TEST_CLIENT  the program that is dsh
 *     DSH_TEST_RUNNER  the program that nodes call for `dshexec --serve`
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../tools/lab/cluster.ts';
import { shellQuote } from '../../tools/lab/configuration.ts';
import { startLoopbackLab } from '../../tools/lab/loopback.ts';
import { builtPrograms, projectDirectory } from '../../tools/lab/project-paths.ts';
import type { Expectation, Path, Result, Row } from './case.ts';
import { rows, themes } from './cases/index.ts';
import { runSituation } from './run-case.ts';
import { createTemporaryFolder } from '../fixtures/temporary-directory.ts';

const ROWS_MIN = 120;

const client = process.env['DSH_TEST_CLIENT'] ?? `${builtPrograms}/dsh`;
const runner = process.env['DSH_TEST_RUNNER'] ?? `${projectDirectory}/bin/dshexec`;
/** The node for each path. All rows are called on h1. */
const nodes = { remote: 'h2', local: 'h1' } as const;

const directory = createTemporaryFolder();

const directResults = new Map<Row, Promise<Result>>();
let lab: Lab;

test(`the table has at least ${ROWS_MIN} rows, each with a name of its own in its theme`, () => {
  expect(rows.length).toBeGreaterThanOrEqual(ROWS_MIN);
  for (const theme of Object.values(themes)) {
    expect(new Set(theme.map((row) => row.name)).size).toBe(theme.length);
  }
});

test('docs/internals/conformance.md names the differences, and no others', () => {
  const text = readFileSync(join(projectDirectory, 'docs/internals/conformance.md'), 'utf8');
  const [, table] = text.split('## What is not');
  const named = [...table!.matchAll(/^\| (.+?) +\|/gm)].map((match) => match[1]!).slice(1);
  const reasons = rows.flatMap(({ differs }) => differs ?? []).map(({ because }) => because);
  expect(named.filter((name) => !/^-+$/.test(name)).toSorted()).toEqual(
    [...new Set(reasons)].toSorted(),
  );
});

describe('a command', { tags: ['openssh-server', 'openssh-client'] }, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2 });
  });
  afterAll(() => lab.close());

  describe.each(['remote', 'local'] as const)('%s', (path) => {
    for (const [theme, themeRows] of Object.entries(themes)) {
      describe(theme, () => {
        for (const row of themeRows) {
          test.concurrent(row.name, ({ skip }) => {
            const reason = explainAbsence(row, path);
            skip(reason !== undefined, reason);
            return compare(row, path);
          });
        }
      });
    }
  });
});

/** Why `row` cannot be run on that path; undefined if it can. */
function explainAbsence(row: Row, path: Path): string | undefined {
  if (row.leftOut?.on.includes(path)) return row.leftOut.because;
  if (row.forUsersOnly && process.getuid?.() === 0) return 'root may do it all';
  return undefined;
}

async function compare(row: Row, path: Path): Promise<void> {
  const direct = await runDirectly(row);
  checkDirect(direct, row.shows ?? {});
  const result = await runSituation(row, row.run, {
    words: [client, '-H', nodes[path]],
    variables: variablesFor(),
    directory: directoryFor(row, path),
  });
  // dsh may do better than a documented difference.
  if (isEqual(result, direct)) return;
  const { differs } = row;
  const isOther = differs && (differs.on ?? [path]).includes(path);
  expect(result).toEqual(withPatterns(isOther ? change(direct, differs) : direct));
}

function checkDirect(direct: Result, { files, ...shows }: Expectation): void {
  expect(direct).toMatchObject(withPatterns({ end: 0, stderr: '', ...shows }));
  if (files) expect(direct.files).toEqual(files);
}

function change(direct: Result, difference: Expectation): Expectation {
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

/** Once for both paths: the direct run does not depend on them. */
function runDirectly(row: Row): Promise<Result> {
  const known = directResults.get(row);
  if (known) return known;
  const result = runSituation(row, row.directly ?? row.run, {
    // It becomes the command and changes nothing.
    words: ['/usr/bin/nice', '-n', '0'],
    variables: variablesFor(),
    directory: directoryFor(row, 'directly'),
  });
  directResults.set(row, result);
  return result;
}

function variablesFor(): Record<string, string> {
  const environment = lab.environment('h1');
  const names = ['DSH_SOCKET', 'DSH_AGENT', 'DSH_RSH', 'DSH_LAB'];
  const shared = Object.fromEntries(names.map((name) => [name, environment[name]!]));
  return { ...shared, DSH_EXEC: shellQuote(runner) };
}

function directoryFor(row: Row, path: Path | 'directly'): string {
  return join(directory, path, String(rows.indexOf(row) + 1));
}
