/** Tests that listings and prefetching reveal no more than requests could, and hold no disk space. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  linkSync,
  lstatSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../fixtures/eventually.ts';
import { encodeStruct, notificationCodes, opcodes } from '../../../fixtures/fuse-protocol.ts';
import { type MaliciousNode, startMaliciousNode } from '../../../fixtures/malicious-node.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const program = findNativeProgram('dsh-files');
let attacker: MaliciousNode;
let received: { code: number; body: Buffer }[];

beforeEach(async () => {
  received = [];
  attacker = await startMaliciousNode(program, createTemporaryDirectory(), {
    isForRecipes: true,
    onNotification: (code, body) => received.push({ code, body }),
  });
});
afterEach(async () => {
  attacker.node.close();
  await attacker.node.exited;
});

const wasSent = (code: number, text: string): boolean =>
  received.some((each) => each.code === code && each.body.includes(text));

/** Requests a listing, which has no response, and waits until the file server has handled that. */
async function list(directory: bigint): Promise<void> {
  attacker.node.post(opcodes.list, directory, encodeStruct(1000, 0));
  await attacker.node.request(opcodes.getattr, directory, Buffer.alloc(16));
}

/** Returns those of the names in `directory` that have a watch of their own. */
function listWatched(directory: string, names: readonly string[]): string[] {
  const { stdout } = spawnSync('grep', ['-rh', '^inotify', `/proc/${attacker.node.pid}/fdinfo`]);
  return names.filter((name) =>
    stdout.includes(
      ` ino:${lstatSync(`${directory}/${name}`, { bigint: true }).ino.toString(16)} `,
    ),
  );
}

test('a recipe mount watches only the predicted files, until another is looked up', async () => {
  const work = `${attacker.home}/work`;
  const names = ['a.h', 'b.h', 'c.h'];
  for (const name of names) writeFileSync(`${work}/${name}`, 'text', { mode: 0o644 });
  void attacker.node.sendControlCommand(`prefetch caller ${work}/a.h`);
  await eventually(() => expect(wasSent(notificationCodes.hashes, 'a.h')).toBe(true));
  expect(wasSent(notificationCodes.listing, 'c.h')).toBe(true);
  await attacker.lookUpPath(`${work}/a.h`);
  await attacker.lookUpPath(`${work}/missing.h`);
  expect(listWatched(work, names)).toEqual(['a.h']);
  await attacker.lookUpPath(`${work}/b.h`);
  expect(listWatched(work, names)).toEqual(names);
});

test('a system symlink has a watch only if it has other names', { tags: ['root'] }, async () => {
  const work = `${attacker.home}/work`;
  const names = ['single', 'linked'];
  for (const name of names) symlinkSync('file', `${work}/${name}`);
  linkSync(`${work}/linked`, `${attacker.home}/link`);
  attacker.node.isSystemMount = true;
  await list(await attacker.lookUpPath(work));
  expect(listWatched(work, names)).toEqual(['linked']);
});

test('nothing is listed while no process runs in the mount', async () => {
  const home = await attacker.lookUpPath(attacker.home);
  await attacker.node.sendControlCommand('release');
  await list(home);
  expect(wasSent(notificationCodes.listing, '')).toBe(false);
  await attacker.node.sendControlCommand('begin 1');
  await list(home);
  expect(wasSent(notificationCodes.listing, '.ssh')).toBe(true);
});

test('an idle mount closes removed files, even if the node never forgets them', async () => {
  const { home, node } = attacker;
  const listOpenFiles = (): string =>
    spawnSync('ls', ['-l', `/proc/${node.pid}/fd`], { encoding: 'utf8' }).stdout;
  for (const name of ['large-removed', 'large-moved']) writeFileSync(`${home}/${name}`, 'text');
  await list(await attacker.lookUpPath(home));
  expect(listOpenFiles()).toContain('large-');
  await node.sendControlCommand('release');
  rmSync(`${home}/large-removed`);
  renameSync(`${home}/large-moved`, `${home}/large-in-trash`);
  await eventually(() => expect(listOpenFiles()).not.toContain('large-'));
});

test('a request that outlasts its command leaves no disk busy', {
  tags: ['root', 'privileged-namespaces'],
}, async () => {
  const disk = `${attacker.home}/disk`;
  mkdirSync(disk);
  execFileSync('mount', ['-t', 'tmpfs', 'none', disk]);
  onTestFinished(() => void spawnSync('umount', ['-l', disk]));
  mkdirSync(`${disk}/sub`);
  await attacker.node.sendControlCommand('sync');
  const directory = await attacker.lookUpPath(`${disk}/sub`);
  await list(directory);
  await attacker.node.sendControlCommand('release');
  await list(directory);
  writeFileSync(`${disk}/sub/new`, '');
  await attacker.node.sendControlCommand('sync');
  expect(spawnSync('umount', [disk], { encoding: 'utf8' }).stderr).toBe('');
});

test('prefetching skips protected and owner-only files', async () => {
  const { home, node } = attacker;
  writeFileSync(`${home}/.ssh/id_test`, 'secret', { mode: 0o644 });
  writeFileSync(`${home}/owner-only`, 'secret', { mode: 0o600 });
  writeFileSync(`${home}/ordinary`, 'text', { mode: 0o644 });
  // These commands get no response.
  for (const name of ['.ssh/id_test', 'owner-only', '../../../../../etc/shadow', 'ordinary']) {
    void node.sendControlCommand(`prefetch caller ${home}/${name}`);
  }
  await eventually(() => expect(wasSent(notificationCodes.hashes, 'ordinary')).toBe(true));
  expect(received.filter(({ code }) => code === notificationCodes.hashes)).toHaveLength(1);
});

test('small files are prefetched after large ones have used up the budget', {
  tags: ['slow'],
}, async () => {
  const { home, node } = attacker;
  const sizes = { library: 512 << 20, 'second-library': 1 << 20, module: 200_000 };
  for (const [name, size] of Object.entries(sizes)) {
    writeFileSync(`${home}/${name}`, '', { mode: 0o644 });
    truncateSync(`${home}/${name}`, size);
  }
  for (const name of Object.keys(sizes)) {
    void node.sendControlCommand(`prefetch caller ${home}/${name}`);
  }
  await eventually(() => expect(wasSent(notificationCodes.hashes, '/module')).toBe(true));
});
