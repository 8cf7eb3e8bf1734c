/** What a bad node can do if the caller is root, who may do everything here. */
import {
  chmodSync,
  chownSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  type BadNode,
  hashOf,
  readRequest,
  ROOT,
  startBadNode,
} from '../../../fixtures/malicious-node.ts';
import { fields, names, opcodes, readListing } from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';
import { makeUsual } from '../../program.ts';

const { EACCES, EROFS, EXDEV } = constants.errno;
const folder = createTemporaryFolder();
/** The server sees these instead of the machine's directories, in a mount namespace of its own. */
const standIns = ['home', 'opt', 'srv'];
for (const name of standIns) mkdirSync(join(folder, name));
/** With /proc in a directory, as for `chroot`. */
const words = `exec unshare -m sh -c '
  for name in ${standIns.join(' ')}; do mount --bind ${folder}/$name /$name || exit; done
  mkdir -p "$3/jail/proc" && mount -t proc proc "$3/jail/proc" && exec "$@"' sh`;
// The checkout may be in one of the hidden directories.
const program = join(folder, 'dsh-files');
copyFileSync(makeUsual('dsh-files'), program);
const asRoot = { tags: ['root', 'privileged-namespaces'] };
let bad: BadNode;

beforeEach(async () => {
  bad = await startBadNode(program, folder, { words });
});
afterEach(async () => {
  bad.node.close();
  await bad.node.ended;
});

test('gets no secrets of others, whom root visits', asRoot, async () => {
  const other = mkdtempSync(`${folder}/home/dsh-`);
  try {
    mkdirSync(join(other, 'settings/aws'), { recursive: true });
    symlinkSync('settings/aws', join(other, '.aws'));
    await bad.node.order(`own ${served(other)}`);
    const top = await bad.find(served(other));
    expect(await bad.errorOf(opcodes.lookup, top, names('.aws'))).toBe(EACCES);
    expect(await bad.errorOf(opcodes.lookup, await bad.lookUp(top, 'settings'), names('aws'))).toBe(
      EACCES,
    );
  } finally {
    rmSync(other, { recursive: true });
  }
});

test('sees no processes in a directory for chroot', asRoot, async () => {
  const jail = await bad.lookUp(await bad.find(bad.home), 'jail');
  expect(await bad.errorOf(opcodes.lookup, jail, names('proc'))).toBe(EACCES);
  const { body } = await bad.node.ask(opcodes.listWithAttributes, jail, readRequest(4096));
  const found = readListing(body).find(([name]) => name === 'proc');
  expect(found?.[1].number).toBe(0n);
});

test(
  'changes nothing in system directories, and sees there only what everybody may see',
  asRoot,
  async () => {
    const system = mkdtempSync(`${folder}/opt/dsh-test-`);
    try {
      chmodSync(system, 0o755);
      mkdirSync(join(system, 'src'));
      writeFileSync(join(system, 'public'), 'content');
      writeFileSync(join(system, 'shadow'), 'secret', { mode: 0o640 });
      mkdirSync(join(system, 'private'), { mode: 0o700 });
      writeFileSync(join(system, 'private/key'), 'secret');
      await bad.node.order(`own ${served(join(system, 'src'))}`);
      const top = await bad.find(served(system));
      const file = await bad.lookUp(top, 'public');
      expect(String((await bad.node.ask(opcodes.read, file, readRequest())).body)).toBe('content');

      const create = Buffer.concat([Buffer.alloc(16), names('new')]);
      expect(await bad.errorOf(opcodes.create, top, create)).toBe(EROFS);
      expect(await bad.errorOf(opcodes.unlink, top, names('public'))).toBe(EROFS);
      expect(await bad.errorOf(opcodes.setAttributes, file, Buffer.alloc(88))).toBe(EROFS);
      const link = Buffer.concat([fields(file), names('link')]);
      expect(await bad.errorOf(opcodes.link, await bad.find(bad.home), link)).toBe(EXDEV);
      bad.node.tell(
        opcodes.write,
        file,
        Buffer.concat([fields(0n, 0n, 3, 0, 0n, 0, 0), names('new')]),
      );
      expect(await bad.errorOf(opcodes.flush, file, fields(0n, 0n, 0n))).toBe(EROFS);
      expect(readFileSync(join(system, 'public'), 'utf8')).toBe('content');
      const rename = Buffer.concat([fields(ROOT), names('opt', 'other')]);
      expect(await bad.errorOf(opcodes.rename, ROOT, rename)).toBe(EROFS);
      // Somebody works in that directory.
      expect(await bad.errorOf(opcodes.create, await bad.lookUp(top, 'src'), create)).toBe(0);
      await bad.node.order(`leave ${served(join(system, 'src'))}`);
      expect(await bad.errorOf(opcodes.create, await bad.lookUp(top, 'src'), create)).toBe(EROFS);

      const shadow = await bad.lookUp(top, 'shadow');
      expect(await bad.errorOf(opcodes.read, shadow, readRequest())).toBe(EACCES);
      // Nor does it learn whether it has guessed the content.
      const guessed = [readRequest(), undefined, hashOf(join(system, 'shadow'))] as const;
      expect((await bad.node.ask(opcodes.read, shadow, ...guessed)).error).toBe(EACCES);
      const directory = await bad.lookUp(top, 'private');
      expect(await bad.errorOf(opcodes.lookup, directory, names('key'))).toBe(EACCES);
      expect(await bad.errorOf(opcodes.list, directory, readRequest(4096))).toBe(EACCES);
    } finally {
      rmSync(system, { recursive: true });
    }
  },
);

test('reads no private files of other users, wherever it moves them', asRoot, async () => {
  const elsewhere = mkdtempSync(`${folder}/srv/dsh-test-`);
  try {
    chmodSync(elsewhere, 0o755);
    mkdirSync(join(elsewhere, 'vault/work'), { recursive: true });
    mkdirSync(join(elsewhere, 'project/work'), { recursive: true });
    writeFileSync(join(elsewhere, 'vault/work/key'), 'secret', { mode: 0o600 });
    const mine = join(elsewhere, 'mine');
    writeFileSync(mine, 'mine', { mode: 0o600 });
    chownSync(join(elsewhere, 'vault/work/key'), 4711, 4711);
    await bad.node.order(`own ${served(join(elsewhere, 'project/work'))}`);
    const top = await bad.find(served(elsewhere));
    const vault = await bad.lookUp(top, 'vault', 'work');
    const { body } = await bad.node.ask(opcodes.read, await bad.find(served(mine)), readRequest());
    expect(String(body)).toBe('mine');
    const key = await bad.lookUp(vault, 'key');
    const own = await bad.lookUp(top, 'project', 'work');
    const to = (directory: bigint, ...more: readonly string[]): Buffer =>
      Buffer.concat([fields(directory), names(...more)]);
    expect(await bad.errorOf(opcodes.read, key, readRequest())).toBe(EACCES);
    expect(await bad.errorOf(opcodes.unlink, vault, names('key'))).toBe(EACCES);
    expect(
      await bad.errorOf(opcodes.setAttributes, key, fields(1, ...Array<number>(21).fill(0o666))),
    ).toBe(EACCES);
    expect(await bad.errorOf(opcodes.link, own, to(key, 'key'))).toBe(EXDEV);
    expect(await bad.errorOf(opcodes.rename, vault, to(own, 'key', 'key'))).toBe(EACCES);
    // Its path would then be that of the directory in which somebody works.
    expect(await bad.errorOf(opcodes.rename, top, to(top, 'project', 'old'))).toBe(0);
    expect(await bad.errorOf(opcodes.rename, top, to(top, 'vault', 'project'))).toBe(EXDEV);
    expect(readdirSync(elsewhere).toSorted()).toEqual(['mine', 'old', 'vault']);
  } finally {
    rmSync(elsewhere, { recursive: true });
  }
});

/** The path under which the server sees a file of the stand-ins. */
function served(path: string): string {
  return path.slice(folder.length);
}
