/** Tests how errors are classified and formatted for a log. */
import { rmSync, unlinkSync } from 'node:fs';
import { expect, test } from 'vitest';
import { describeReason, findBug, formatStack } from '../../../src/os/system-error.ts';

test.each([rmSync, unlinkSync])(
  'the reason why $name fails omits the code and the path',
  (remove) => {
    expect.assertions(1);
    try {
      remove('/proc/version');
    } catch (error) {
      expect(describeReason(error)).toMatch(/^(operation not permitted|permission denied)$/);
    }
  },
);

test('a stack includes each cause once, and no other property', () => {
  const inner = Object.assign(new TypeError('inner'), { spawnargs: ['secret'] });
  const outer = new Error('outer', { cause: inner });
  inner.cause = outer;
  expect(formatStack(outer)).toBe(`${outer.stack}\nCaused by: ${inner.stack}`);
});

test.each([undefined, null, 'text'])('a thrown %s is formatted as it is', (value) => {
  expect(formatStack(value)).toBe(String(value));
});

test('a bug is found among the causes, but an expected failure is none', () => {
  const bug = new TypeError('inner');
  expect(findBug(new Error('outer', { cause: bug }))).toBe(bug);
  expect(findBug(new Error('outer', { cause: new Error('the disk is full') }))).toBeUndefined();
});
