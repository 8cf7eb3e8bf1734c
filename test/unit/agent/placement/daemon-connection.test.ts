import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createDshd } from '../../../../src/agent/placement/daemon-connection.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';
import { startDaemon } from '../fixtures/fake-daemon.ts';

test('closes its connection to a daemon that another has replaced, though that has ended', async () => {
  const folder = createPrivateFolder();
  const paths = [join(folder, 'own'), join(folder, 'system')] as const;
  const dshd = createDshd({}, paths);
  const ask = () =>
    dshd.ask((link) => link.place({ only: [], exclude: [], cpus: 1, memoryBytes: 0 }));
  const system = await startDaemon(paths[1], ['h1']);
  expect(await ask()).toMatchObject({ reply: { node: 'h1' } });
  const own = await startDaemon(paths[0], ['h2']);
  expect(await ask()).toMatchObject({ reply: { node: 'h2' } });
  await own.close();
  await eventually(() => expect(own.connections()).toBe(0));
  dshd.close();
  await eventually(() => expect(system.connections()).toBe(0));
  await system.close();
});

test('tells the start and the end of a short command in one message', async () => {
  const path = join(createPrivateFolder(), 'dshd');
  const daemon = await startDaemon(path, ['h1']);
  const dshd = createDshd({}, [path]);
  const wishes = { only: [], exclude: [], cpus: 1, memoryBytes: 0 };
  const found = await dshd.ask((link) => link.place(wishes));
  const reservation = dshd.reserve(found.link!, 1, { node: 'h1', cpus: 1, memoryBytes: 0 });
  reservation.started(4711);
  reservation.ended('0');
  await daemon.told.take(({ op }) => op === 'ended', 'ended');
  expect(daemon.told.all).toEqual([]);
  dshd.close();
  await daemon.close();
});

/** The agent trusts a socket only in a directory of mode 0700. */
function createPrivateFolder(): string {
  return mkdtempSync(join(createTemporaryFolder(), 'private-'));
}
