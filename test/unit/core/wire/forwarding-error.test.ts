/** Tests the decoding of the last line of a failed mount. */
import { expect, test } from 'vitest';
import { ForwardingError } from '../../../../src/core/wire/forwarding-error.ts';

test('the field of a missing installation is decoded, and hidden from the user', () => {
  expect(new ForwardingError('any words obstacle=not-installed')).toMatchObject({
    isNotInstalled: true,
    message: 'any words',
    problem: 'any words',
    fix: undefined,
  });
});

test.each([
  'cannot find dsh-files: reinstall dsh',
  'cannot mount obstacle=no-device',
  'cannot mount obstacle=from-a-later-version',
])('%s does not mean that the installation is missing', (line) => {
  expect(new ForwardingError(line).isNotInstalled).toBe(false);
});
