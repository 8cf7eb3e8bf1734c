/** The summary at the end of a test run, from real runs of vitest on small files. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { type CommandResult, runCommand } from '../lab/command.ts';
import { projectDirectory } from '../lab/project.ts';

const support = `${projectDirectory}/test/support`;

/** Runs `body` as a test file, with the project's set-up and reporter. */
function runVitest(body: string, variables: NodeJS.ProcessEnv = {}): Promise<CommandResult> {
  // Inside the checkout, so that imports find node_modules.
  mkdirSync(`${projectDirectory}/build`, { recursive: true });
  const directory = mkdtempSync(`${projectDirectory}/build/summary-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const settings = {
    globalSetup: `${support}/environment.ts`,
    setupFiles: `${support}/seed.ts`,
    reporters: [`${support}/summary-reporter.ts`],
    globals: true,
  };
  const configuration = `export default ${JSON.stringify({ test: settings })}`;
  writeFileSync(`${directory}/vitest.config.mjs`, configuration);
  const imports = `import * as fc from 'fast-check';
    import { describeWith, needs } from '../../test/support/lab-requirements.ts';`;
  writeFileSync(`${directory}/a.test.ts`, `${imports}\n${body}`);
  const { PATH, TMPDIR } = process.env;
  const vitest = `${projectDirectory}/node_modules/vitest/vitest.mjs`;
  return runCommand([process.execPath, vitest, 'run', '--root', directory], {
    directory: projectDirectory,
    environment: { PATH, TMPDIR, ...variables },
  });
}

test('lists each skipped test with its reason, and fails the run if one has none', async () => {
  const { status, stdout } = await runVitest(`
    test('runs', () => {});
    test('one', needs('source:absent'), () => {});
    describeWith(['source:absent'], 'suite', () => test.each([1, 2])('%i', () => {}));
    test('late', (context) => context.skip('found out late'));
    test('bare', { skip: true }, () => {});`);
  expect(stdout.split('\n')).toEqual([
    'skipped: needs source:absent',
    '  a.test.ts > one',
    '  a.test.ts > suite (2 tests)',
    'skipped: found out late',
    '  a.test.ts > late',
    expect.stringMatching(/^FAILED: skipped without a reason/),
    '  a.test.ts > bare',
    '',
  ]);
  expect(status).toBe(1);
});

test('prints a seed that replays a failed random test', async () => {
  const body = `test('random', () => { throw new Error(fc.sample(fc.uuid(), 3).join()); });`;
  const first = await runVitest(body);
  const seed = /^ {2}replay: DSH_TEST_SEED=(\d+) npx vitest run a\.test\.ts$/m.exec(first.stdout);
  expect(seed, first.stdout + first.stderr).not.toBeNull();
  expect((await runVitest(body, { DSH_TEST_SEED: seed![1] })).stdout).toBe(first.stdout);
});
