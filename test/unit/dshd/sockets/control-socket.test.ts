/** Tests the control socket: backpressure on clients that do not read, and errors in binding. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  type ControlSocket,
  openControlSocket,
} from '../../../../src/dshd/sockets/control-socket.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import type { DaemonInfo } from '../../../../src/core/wire/control-report.ts';

const directory = createTemporaryDirectory();
/** A response that is as long as the node list of a thousand-node cluster. */
const reason = 'x'.repeat(300_000);
const REQUESTS = 200;

/** Opens a control socket that counts requests, and sends a long response to each. */
async function openTestSocket(path: string): Promise<{ requestCount(): number }> {
  let requestCount = 0;
  const local: ControlSocket = await openControlSocket(path, {
    onOpen: () => {},
    onRequest(client, request) {
      requestCount += 1;
      if (!('id' in request)) return;
      local.reply(client, { op: 'refused', id: request.id, reason });
    },
    onClose: () => {},
    describe: () => ({}) as DaemonInfo,
  });
  onTestFinished(() => local.close());
  return { requestCount: () => requestCount };
}

test('a client that does not read gets a few responses, and the rest once it reads', async () => {
  const path = join(directory, 'slow.sock');
  const socket = await openTestSocket(path);
  const client = connect({ path, allowHalfOpen: true });
  onTestFinished(() => void client.destroy());
  await once(client, 'connect');
  client.pause();
  const requests = Array.from({ length: REQUESTS }, (_, id) => `{"op":"nodes","id":${id}}\n`);
  client.end(requests.join(''));
  await eventually(() => expect(socket.requestCount()).toBeGreaterThan(0));
  // No more of its requests are handled in later event loop iterations, either.
  const other = connect(path);
  await once(other, 'connect');
  other.write('{"op":"nodes","id":1}\n');
  await once(other, 'data');
  other.destroy();
  expect(socket.requestCount()).toBeLessThan(20);

  let responses = 0;
  client.setEncoding('latin1').on('data', (text: string) => {
    responses += text.split('\n').length - 1;
  });
  client.resume();
  await once(client, 'end');
  expect(responses).toBe(REQUESTS);
});

test('a path that is too long is rejected, and nothing is bound', async () => {
  const longDirectory = join(directory, 'long'.padEnd(107 - directory.length - 4, 'g'));
  await expect(openTestSocket(`${longDirectory}/s.sock`)).rejects.toThrow(
    /^the socket path .* has 11\d bytes; at most 107 are possible: choose another with --socket$/,
  );
  expect(readdirSync(directory)).toEqual([]);
});

test('the socket of a daemon that is alive but not accepting connections is not replaced', async () => {
  const path = join(directory, 'busy.sock');
  const text = `require('node:net').createServer().listen({path:'${path}',backlog:1},()=>process.kill(process.pid,'SIGSTOP'))`;
  const other = spawn(process.execPath, ['-e', text]);
  onTestFinished(() => void other.kill('SIGKILL'));
  const isStopped = (): boolean => / T /.test(readFileSync(`/proc/${other.pid}/stat`, 'latin1'));
  await eventually(() => expect(isStopped()).toBe(true));
  const queued = Array.from({ length: 3 }, () => connect(path).on('error', () => {}));
  onTestFinished(() => queued.forEach((client) => client.destroy()));
  await expect(openTestSocket(path)).rejects.toThrow(
    `cannot use socket ${path}: resource temporarily unavailable: choose another with --socket`,
  );
  expect(existsSync(path)).toBe(true);
});
