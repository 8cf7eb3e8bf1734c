/** Tests the agent's connection to dshd and the reservations made through it. */
import { mkdtempSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createDaemonConnection } from '../../../../src/agent/placement/daemon-connection.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { startFakeDaemon } from '../fixtures/fake-daemon.ts';

test('closes its connection to the system-wide daemon even if a single-user daemon came and went', async () => {
  const directory = createPrivateDirectory();
  const paths = [join(directory, 'single-user'), join(directory, 'system')] as const;
  const dshd = createDaemonConnection({}, paths);
  const requestNode = () =>
    dshd.request((link) => link.place({ only: [], exclude: [], cpus: 1, memoryBytes: 0 }));
  const system = await startFakeDaemon(paths[1], ['h1']);
  expect(await requestNode()).toMatchObject({ reply: { node: 'h1' } });
  const singleUser = await startFakeDaemon(paths[0], ['h2']);
  expect(await requestNode()).toMatchObject({ reply: { node: 'h2' } });
  await singleUser.close();
  await eventually(() => expect(singleUser.connections()).toBe(0));
  dshd.close();
  await eventually(() => expect(system.connections()).toBe(0));
  await system.close();
});

test('reports the start and exit of a short command in one message', async () => {
  const path = join(createPrivateDirectory(), 'dshd');
  const daemon = await startFakeDaemon(path, ['h1']);
  const dshd = createDaemonConnection({}, [path]);
  const constraints = { only: [], exclude: [], cpus: 1, memoryBytes: 0 };
  const response = await dshd.request((link) => link.place(constraints));
  const reservation = dshd.trackReservation(response.link!, 1, {
    node: 'h1',
    cpus: 1,
    memoryBytes: 0,
  });
  reservation.reportStarted(4711);
  reservation.release({ type: 'exited', status: 0 });
  await daemon.notifications.take(({ op }) => op === 'finished', 'finished');
  expect(daemon.notifications.all).toEqual([]);
  dshd.close();
  await daemon.close();
});

test('registers a running job again, with its lock, however long the daemon was down', async () => {
  const path = join(createPrivateDirectory(), 'dshd');
  const first = await startFakeDaemon(path, ['h1']);
  const dshd = createDaemonConnection({}, [path]);
  const allocation = { cpus: 1, memoryBytes: 2 ** 30 };
  const { link } = await dshd.request((each) =>
    each.place({ only: [], exclude: [], ...allocation }),
  );
  dshd.trackReservation(link!, 1, { node: 'h1', ...allocation, lockId: 7 });
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  await first.close();
  for (let seconds = 0; seconds < 600; seconds += 1) await vi.advanceTimersByTimeAsync(1000);
  const second = await startFakeDaemon(path, ['h1']);
  await vi.waitFor(
    () => expect(second.notifications.all).toMatchObject([{ op: 'resume', lockId: 7 }]),
    20_000,
  );
  dshd.close();
  await second.close();
});

test('a daemon that still accepts a connection while it dies is reported as not running', async () => {
  const path = join(createPrivateDirectory(), 'dshd');
  let connections = 0;
  const server = createServer((socket) => {
    connections += 1;
    if (connections === 2) server.close();
    socket.destroy();
  }).listen(path);
  const response = await createDaemonConnection({}, [path]).request((link) => link.about());
  expect(response).toEqual({ reason: `dshd is not running at ${path}` });
});

/** The agent trusts a socket only in a directory of mode 0700. */
function createPrivateDirectory(): string {
  return mkdtempSync(join(createTemporaryDirectory(), 'private-'));
}
