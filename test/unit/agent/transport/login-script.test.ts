/** Tests how the agent reads the output of a login's script. */
import { expect, test } from 'vitest';
import { findHostId } from '../../../../src/agent/transport/login-script.ts';

test('a host ID counts only once all of it has arrived', () => {
  const output = 'Welcome\ndsh-host 1000:gpu-12.lab:5f3a\n';
  for (let length = 0; length < output.length; length += 1) {
    expect(findHostId(output.slice(0, length))).toBeUndefined();
  }
  expect(findHostId(output)).toBe('1000:gpu-12.lab:5f3a');
});

test('a host ID ends before a character that a shell would interpret', () => {
  expect(findHostId('dsh-host 1000:a$(b):\n')).toBe('1000:a');
});
