/** Checks that tests run in a normalized environment. */
import { expect, test } from 'vitest';
import { isHostVariable } from '../../fixtures/host-variables.ts';

test('tests do not inherit host-specific environment variables, the locale or the umask', () => {
  expect(Object.keys(process.env).filter(isHostVariable)).toEqual([]);
  expect(process.env['LANG']).toBe('C.UTF-8');
  expect(process.umask()).toBe(0o022);
});
