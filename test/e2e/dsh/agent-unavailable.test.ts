/** Tests that the client keeps waiting for a slow agent, says so, and can be interrupted. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { waitForExit, prepareClient } from '../../native/client/client.ts';
import { killAgents, findAgents } from '../../native/client/running-agents.ts';
import { setup as buildPrograms } from '../../native/program.ts';

// Unless native tests run too, nothing else builds the sanitized client.
buildPrograms();
const dsh = await prepareClient();

/** Starts a command, and returns when the client has said that it is waiting. */
async function startWaiting(socketPath: string, script = 'exec $DSH true') {
  const client = dsh.shell(script, { env: { DSH_AGENT: socketPath } });
  const [notice] = await once(client.stderr!, 'data');
  expect(String(notice)).toBe(`dsh: waiting for the agent at ${socketPath} to respond\n`);
  return client;
}

test.concurrent('starts no agent while another process holds the startup lock, until that process is killed', async () => {
  const path = join(dsh.directory, 'locked.sock');
  const holder = dsh.shell(`exec flock --close '${path}.stderr' sh -c 'echo up; read x'`);
  await once(holder.stdout!, 'data');
  const [patient, interrupted] = await Promise.all([startWaiting(path), startWaiting(path)]);
  interrupted.kill('SIGINT');
  expect(await waitForExit(interrupted)).toMatchObject({ signal: 'SIGINT' });
  expect(findAgents(path)).toEqual([]);
  holder.kill('SIGKILL');
  try {
    expect(await waitForExit(patient)).toMatchObject({ status: 0 });
  } finally {
    expect(killAgents(path)).toBe(1);
  }
});

test.concurrent.for([
  ['is silent', 'resume'],
  ['drops connections because it is out of descriptors', 'destroy'],
] as const)('waits until Ctrl-C for an agent that %s', async ([, action]) => {
  const path = join(dsh.directory, `${action}.sock`);
  const server = createServer((socket) => socket[action]()).listen(path);
  await once(server, 'listening');
  const client = await startWaiting(path, 'ulimit -n 20; exec $DSH true');
  client.kill('SIGINT');
  expect(await waitForExit(client)).toMatchObject({ signal: 'SIGINT', stderr: '' });
  server.close();
});
