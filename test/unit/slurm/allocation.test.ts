/** Tests how a step reaches an allocation that is still starting. */
import { once } from 'node:events';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { connectToAllocation } from '../../../src/slurm/allocation.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

test('a step waits for the directory, for the socket file, and for a listener', async () => {
  const directory = createTemporaryDirectory();
  const path = `${directory}/join`;
  const server = createServer((socket) => socket.end('joined'));
  onTestFinished(() => void server.close());
  await createRefusingSocket(`${directory}/bound`);

  // Each attempt to connect finds the allocation one stage further.
  const stages = [
    () => undefined,
    () => directory,
    () => {
      renameSync(`${directory}/bound`, path);
      return directory;
    },
    () => {
      rmSync(path);
      server.listen(path);
      return directory;
    },
  ];
  const socket = await connectToAllocation(() => stages.shift()!());
  expect(await text(socket)).toBe('joined');
});

test('a step reports an error that waiting cannot cure', async () => {
  const file = `${createTemporaryDirectory()}/file`;
  writeFileSync(file, '');
  await expect(connectToAllocation(() => file)).rejects.toMatchObject({ code: 'ENOTDIR' });
});

/** Creates a socket file without a listener, like that of a server that has only called bind(2). */
async function createRefusingSocket(path: string): Promise<void> {
  const server = createServer().listen(`${path}.new`);
  await once(server, 'listening');
  // Closing the server would remove the file under its original name.
  renameSync(`${path}.new`, path);
  await once(server.close(), 'close');
}
