/** Tests the names of signals. */
import { expect, test } from 'vitest';
import { signalName } from '../../../../src/os/processes/signals.ts';

test('signalName prefers the usual name to an alias, and falls back to the number', () => {
  expect([15, 6, 40].map(signalName)).toEqual(['SIGTERM', 'SIGABRT', 'signal 40']);
});
