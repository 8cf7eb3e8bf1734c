/** Tests the length limit of Unix socket paths. */
import { expect, test } from 'vitest';
import { checkSocketPath } from '../../../../src/os/sockets/socket-path.ts';

test('a socket path must fit into sockaddr_un', () => {
  expect(checkSocketPath('x'.repeat(107)).ok).toBe(true);
  expect(checkSocketPath('x'.repeat(108))).toMatchObject({
    ok: false,
    reason: expect.stringContaining('has 108 bytes; at most 107'),
  });
  expect(checkSocketPath('ä'.repeat(54)).ok).toBe(false);
});
