import { expect, test } from 'vitest';
import { isHostVariable } from '../../fixtures/host-variables.ts';

test('the tests get nothing of the desktop or the login from which somebody runs them', () => {
  expect(Object.keys(process.env).filter(isHostVariable)).toEqual([]);
  expect(process.env['LANG']).toBe('C.UTF-8');
  expect(process.umask()).toBe(0o022);
});
