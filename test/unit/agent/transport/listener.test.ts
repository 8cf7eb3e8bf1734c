/** Tests how the agent's listener replaces a socket, and that it never replaces other files. */
import { lstatSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { listenAt } from '../../../../src/agent/transport/listener.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();
const handlers = { modifiedMs: NaN, onConnection: () => {}, onPoll: () => 1000, onClose: () => {} };

test('an existing socket is replaced, and closing removes only the current one', async () => {
  const path = join(directory, 'agent.sock');
  const first = await listenAt(path, handlers);
  const second = await listenAt(path, handlers);
  first.close();
  expect(readdirSync(directory)).toEqual(['agent.sock']);
  second.close();
  expect(readdirSync(directory)).toEqual([]);
});

test.each([
  ['a file', (path: string) => writeFileSync(path, 'mine')],
  ['a directory', (path: string) => mkdirSync(path)],
])(
  '%s at the socket path is not replaced, and no temporary file remains',
  async (_what, create) => {
    const subdirectory = mkdtempSync(join(directory, 'case-'));
    const path = join(subdirectory, 'agent.sock');
    create(path);
    await expect(listenAt(path, handlers)).rejects.toThrow(
      `cannot listen at ${path}: it is not a socket; set DSH_AGENT to another path`,
    );
    expect(readdirSync(subdirectory)).toEqual(['agent.sock']);
    expect(lstatSync(path).isSocket()).toBe(false);
  },
);
