/** Tests that the client gives up after 30 s if it cannot reach or start an agent. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { waitForExit, prepareClient } from '../../native/client/client.ts';
import { killAgents, findAgents } from '../../native/client/running-agents.ts';

const dsh = await prepareClient();

test.concurrent('starts no agent while another process holds the startup lock, until that process is killed', async () => {
  const socketPath = join(dsh.directory, 'locked.sock');
  const env = { DSH_AGENT: socketPath };
  const holder = dsh.shell(`exec flock --close '${socketPath}.stderr' sh -c 'echo up; read x'`);
  await once(holder.stdout!, 'data');
  const { status, stderr } = await waitForExit(dsh.start(['-q', 'true'], { env }));
  expect(status).toBe(125);
  expect(stderr).toMatch(
    /^dsh: no agent responded at .* within 30 s; remove .*\.sock\.stderr and try again\n$/,
  );
  expect(findAgents(socketPath)).toEqual([]);
  holder.kill('SIGKILL');
  try {
    expect(await waitForExit(dsh.start(['-q', 'true'], { env }))).toMatchObject({ status: 0 });
  } finally {
    expect(killAgents(socketPath)).toBe(1);
  }
});

test.concurrent('stops retrying an agent that drops connections because it is out of descriptors', async () => {
  const path = join(dsh.directory, 'full.sock');
  const server = createServer((socket) => socket.destroy()).listen(path);
  await once(server, 'listening');
  const { status, stderr } = await waitForExit(
    dsh.shell('ulimit -n 20; exec $DSH true', { env: { DSH_AGENT: path } }),
  );
  server.close();
  expect(status).toBe(125);
  expect(stderr).toMatch(/^dsh: no agent responded at .* within 30 s;/);
});
