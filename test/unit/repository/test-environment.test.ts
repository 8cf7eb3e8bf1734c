/** Checks that tests run in a normalized environment. */
import { expect, test } from 'vitest';
import { isSessionVariable } from '../../fixtures/session-variables.ts';

test('tests do not inherit session variables, the locale or the umask', () => {
  expect(Object.keys(process.env).filter(isSessionVariable)).toEqual([]);
  expect(process.env['LANG']).toBe('C.UTF-8');
  expect(process.umask()).toBe(0o022);
});
