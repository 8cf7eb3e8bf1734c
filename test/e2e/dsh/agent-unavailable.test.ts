/** dsh gives up after half a minute if it cannot have an agent. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ending, prepareClient } from '../../native/client/client.ts';
import { endAgents, findAgents } from '../../native/client/running-agents.ts';

const dsh = await prepareClient();

test.concurrent('no caller starts an agent while another one does, unless that is killed', async () => {
  const socketPath = join(dsh.directory, 'locked.sock');
  const env = { DSH_AGENT: socketPath };
  const holder = dsh.shell(`exec flock --close '${socketPath}.log' sh -c 'echo up; read x'`);
  await once(holder.stdout!, 'data');
  const { status, stderr } = await ending(dsh.start(['-q', 'true'], { env }));
  expect(status).toBe(125);
  expect(stderr).toMatch(
    /^dsh: no agent answered at .* within 30 s; remove .*\.sock\.log and try again\n$/,
  );
  expect(findAgents(socketPath)).toEqual([]);
  holder.kill('SIGKILL');
  try {
    expect(await ending(dsh.start(['-q', 'true'], { env }))).toMatchObject({ status: 0 });
  } finally {
    expect(endAgents(socketPath)).toBe(1);
  }
});

test.concurrent('an agent that has no descriptor left for us is not asked for ever', async () => {
  const path = join(dsh.directory, 'full.sock');
  const server = createServer((socket) => socket.destroy()).listen(path);
  await once(server, 'listening');
  const { status, stderr } = await ending(
    dsh.shell('ulimit -n 20; exec $DSH true', { env: { DSH_AGENT: path } }),
  );
  server.close();
  expect(status).toBe(125);
  expect(stderr).toMatch(/^dsh: no agent answered at .* within 30 s;/);
});
