/** Tests the exit status of `npm run test:all`. */
import { expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { runCommand } from '../../../tools/lab/run-command.ts';

test.each([
  ['passes if a test has run', 'the spelling', 0],
  ['fails if every test is skipped', 'no such title', 1],
])('test:all %s', async (_, title, expected) => {
  const argv = ['npm', '-s', 'run', 'test:all', '--', 'text/ssh-errors', '-t', title];
  // The first run in a checkout compiles the sanitized programs.
  const options = { directory: projectDirectory, timeoutMs: 420_000 };
  const { status, stdout } = await runCommand(argv, options);
  expect(status, stdout).toBe(expected);
  expect(stdout.includes('every selected test was skipped')).toBe(expected === 1);
});
