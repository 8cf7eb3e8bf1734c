/** Tests what the user is told about a fenced command. */
import { expect, test } from 'vitest';
import { describeFence } from '../../../../src/core/command/fence.ts';

const describe = (...openFiles: string[]): string =>
  describeFence({ isComplete: true, openFiles, journal: { ok: false, reason: '' } });

test('the list of open files is bounded in count and in bytes', () => {
  expect(describe()).toBe('');
  expect(describe('/1', '/2', '/3', '/4', '/5', '/6')).toMatch(/\/4, \/5, \.\.\.$/);
  expect(describe('/a', `/${'é'.repeat(1000)}`)).toMatch(/: \/a, \.\.\.$/);
});
