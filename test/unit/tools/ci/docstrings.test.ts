/** Tests the analysis behind `npm run check -- docstrings`. */
import { expect, test } from 'vitest';
import { checkDocstrings } from '../../../../tools/ci/docstrings.mjs';

const FUNCTION = 'function touchResults(): void {';
const CONSTANT = 'const LIMIT = 4;';

test.each([
  ['Returns the oldest job.', FUNCTION, true],
  ['Bind-mounts a directory.', FUNCTION, true],
  ['Recursively deletes a directory.', FUNCTION, true],
  ['@param {string} name', FUNCTION, true],
  ['The number of attempts.', CONSTANT, true],
  ['The results are now newer than these edits.', FUNCTION, false],
  ['Results are newer than these edits.', FUNCTION, false],
  ['Process IDs can be reused.', 'export async function signal() {', false],
  ['A guess.', '  const guess = (name: string) => name;', false],
  ['A guess.', '  async #guess(name: string) {', false],
  ['@returns The oldest job.', FUNCTION, false],
  ['Otherwise, the kernel would wait.', CONSTANT, false],
  ['This avoids a copy.', CONSTANT, false],
])('in TypeScript, "%s" before `%s` passes: %s', (text, declaration, passes) => {
  expect(checkDocstrings('a.ts', `/** ${text} */\n${declaration}\n`)).toHaveLength(passes ? 0 : 1);
});

test.each([
  ['/* Closes a file. */\nstatic void close_file(int fd) {', true],
  ['/* The kernel may still use it. */\nstatic void close_file(int fd) {', false],
  ['/* A callback. */\ntypedef void handler(int fd);', true],
  ['    /* Otherwise, it would leak. */\n    close(fd);', true],
])('in C, %j passes: %s', (source, passes) => {
  expect(checkDocstrings('a.c', source)).toHaveLength(passes ? 0 : 1);
});

test('a problem has the line at which its docstring starts', () => {
  const source = `/** A module. */\n\n/**\n * It is slow.\n */\n${FUNCTION}`;
  expect(checkDocstrings('a.ts', source)).toMatchObject([{ line: 3 }]);
});
