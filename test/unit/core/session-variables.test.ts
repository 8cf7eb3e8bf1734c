/** Checks the list of session variables against the manual, which is written by hand. */
import { expect, test } from 'vitest';
import { sessionVariables } from '../../../src/core/session-variables.ts';
import { documentedSessionVariables } from '../../fixtures/session-variables.ts';

test('dsh(1) lists every variable that dsh drops', () => {
  expect(sessionVariables).toEqual(documentedSessionVariables);
});
