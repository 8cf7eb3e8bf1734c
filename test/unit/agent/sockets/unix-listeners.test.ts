/** Tests that the agent closes the sockets on which no command listens. */
import { fstatSync, openSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createUnixListeners } from '../../../../src/agent/sockets/unix-listeners.ts';

test('closes both sockets if a filesystem reuses an inode number', () => {
  const listeners = createUnixListeners();
  const descriptors = [openSync('/dev/null', 'r'), openSync('/dev/null', 'r')];
  for (const descriptor of descriptors) listeners.add({ commandId: 1, fileId: '1:2', descriptor });
  listeners.release(1);
  for (const descriptor of descriptors) expect(() => fstatSync(descriptor)).toThrow('EBADF');
});
