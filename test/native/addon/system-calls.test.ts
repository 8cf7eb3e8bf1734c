/** Tests the addon's locks and socket queries against other processes. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, closeSync, existsSync, openSync, renameSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { lockFile, tryLockFile } from '../../../src/os/blocking-calls.ts';
import { readPeerPath, readPeerUid } from '../../../src/os/sockets/unix-sockets.ts';
import { preloadAddon } from '../../fixtures/addon.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

beforeAll(() => {
  preloadAddon();
});

test.each([
  ['exclusive', [1, 1]],
  ['shared', [0, 1]],
] as const)('flock(1) sees a lock that is %s, until the file is closed', (mode, statuses) => {
  const path = `${createTemporaryDirectory()}/lock`;
  const probe = () =>
    ['-ns', '-nx'].map((flags) => spawnSync('flock', [flags, path, 'true']).status);
  const descriptor = openSync(path, 'w');
  lockFile(descriptor, mode, path);
  expect(probe()).toEqual(statuses);
  closeSync(descriptor);
  expect(probe()).toEqual([0, 0]);
});

test('only lockFile waits for another holder', async () => {
  const cwd = createTemporaryDirectory();
  const script = 'echo; read line; sleep 0.1; touch released';
  const holder = spawn('flock', ['-s', 'lock', '-c', script], { cwd });
  await once(holder.stdout, 'data');
  const descriptor = openSync(`${cwd}/lock`, 'w');
  onTestFinished(() => closeSync(descriptor));
  expect.soft(tryLockFile(descriptor)).toBe(false);

  await once(holder.stdin.end(), 'finish');
  lockFile(descriptor, 'exclusive', 'lock');
  expect(existsSync(`${cwd}/released`)).toBe(true);
});

test('errors are reported', () => {
  expect(() => lockFile(-1, 'shared', '/a')).toThrow('cannot lock /a: bad file descriptor');
  expect(preloadAddon().syncfs(-1)).toBe(9);
});

async function listen(path: string): Promise<Server> {
  const server = createServer().listen(path);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return server;
}

test("a peer's path is the one that it was bound to, and a closed socket has no peer", async () => {
  const directory = createTemporaryDirectory();
  const server = await listen(`${directory}/bound-ä`);
  renameSync(`${directory}/bound-ä`, `${directory}/moved`);
  const client = connect(`${directory}/moved`);
  const [accepted] = (await once(server, 'connection')) as [Socket];
  expect(readPeerPath(client)).toBe(`${directory}/bound-ä`);
  expect(readPeerPath(accepted)).toBeUndefined();
  expect(readPeerUid(accepted)).toBe(process.getuid!());

  client.destroy();
  expect([readPeerPath(client), readPeerUid(client)]).toEqual([undefined, undefined]);
});

test('a peer may be another user', { tags: ['root'] }, async () => {
  const path = `${createTemporaryDirectory()}/socket`;
  const server = await listen(path);
  chmodSync(path, 0o777);
  spawn(process.execPath, [
    '-e',
    'process.setuid(65534); net.connect(process.argv[1]).end()',
    path,
  ]);
  const [accepted] = (await once(server, 'connection')) as [Socket];
  expect(readPeerUid(accepted)).toBe(65_534);
});
