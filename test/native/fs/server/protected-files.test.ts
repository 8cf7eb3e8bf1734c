/** Attacks the protection of secrets, start-up files and owner-only files with raw requests. */
import {
  chmodSync,
  existsSync,
  linkSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { constants } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { loadAccessCheck } from '../../../../src/export-policy/path-access.ts';
import {
  encodeFetch,
  encodeNames,
  encodeOpenRequest,
  encodeStruct,
  notificationCodes,
  opcodes,
  parseReaddirplus,
} from '../../../fixtures/fuse-protocol.ts';
import {
  encodeReadRequest,
  type MaliciousNode,
  startMaliciousNode,
} from '../../../fixtures/malicious-node.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';
import { writeWithParents } from '../../../fixtures/write-file.ts';

const { EACCES, EPERM, EXDEV } = constants.errno;
const SETXATTR = 21;
const TMPFILE = 51;
const program = findNativeProgram('dsh-files');
const parent = createTemporaryDirectory();
let attacker: MaliciousNode;
let pushed: string;

beforeEach(async () => {
  pushed = '';
  attacker = await startMaliciousNode(program, parent, {
    onNotification(code, body) {
      if (code === notificationCodes.block) pushed += String(body);
    },
  });
});
afterEach(async () => {
  attacker.node.close();
  await attacker.node.exited;
});

const at = (name: string): string => join(attacker.home, name);
const find = (name: string): Promise<bigint> => attacker.lookUpPath(at(name));

function write(name: string, mode = 0o644, text = 'secret'): void {
  writeWithParents(at(name), text, mode);
}

/** Sends a request about the entry `name`, and resolves to its errno. */
async function change(
  opcode: number,
  name: string,
  fields: Buffer,
  ...more: string[]
): Promise<number> {
  const body = Buffer.concat([fields, encodeNames(basename(name), ...more)]);
  return attacker.errnoOf(opcode, await find(dirname(name)), body);
}

const create = (name: string, mode = 0o644): Promise<number> =>
  change(opcodes.create, name, encodeStruct(0, mode, 0, 0));
const mkdir = (name: string): Promise<number> =>
  change(opcodes.mkdir, name, encodeStruct(0o700, 0));
const symlink = (name: string): Promise<number> =>
  change(opcodes.symlink, name, Buffer.of(), 'work');
const unlink = (name: string): Promise<number> => change(opcodes.unlink, name, Buffer.of());
const link = async (from: string, to: string): Promise<number> =>
  change(opcodes.link, to, encodeStruct(await find(from)));
const rename = async (from: string, to: string, flags = 0): Promise<number> =>
  change(opcodes.rename2, from, encodeStruct(await find(dirname(to)), flags, 0), basename(to));
const read = async (name: string): Promise<number> =>
  attacker.errnoOf(opcodes.read, await find(name), encodeReadRequest());
const open = async (name: string, flags: number): Promise<number> =>
  attacker.errnoOf(opcodes.open, await find(name), encodeOpenRequest(flags));
const chmod = async (name: string, mode: number): Promise<number> =>
  attacker.errnoOf(
    opcodes.setattr,
    await find(name),
    encodeStruct(1, ...Array<number>(21).fill(mode)),
  );

/** Each entry is two numbers: the permissions and the tag, and an ID. */
async function setAcl(name: string, kind: string, ...entries: number[]): Promise<number> {
  const acl = encodeStruct(2, ...entries);
  const body = Buffer.concat([
    encodeStruct(acl.length, 0),
    encodeNames(`system.posix_acl_${kind}`),
    acl,
  ]);
  return attacker.errnoOf(SETXATTR, await find(name), body);
}

test('lists protected files, but reveals neither their content nor their hash', async () => {
  const ownerOnly = [
    '.tokenrc',
    '.tool/token',
    '.config/tool/a/token',
    '.local/share/tool/key',
    'Downloads/aws.pem',
    'snap/thunderbird/key4.db',
    'work/x509up_u1000',
  ];
  const others = [
    '.netrc',
    '.AWS/config',
    '.ßh/id',
    'settings/kube/config',
    'work/krb5cc_1',
    '.mail/p/key',
    '.gnupg/key',
    '.mozilla/key',
    '.config/google-chrome/key',
  ];
  for (const name of ownerOnly) write(name, 0o600);
  for (const name of others) write(name);
  chmodSync(at('.mail'), 0o700);
  for (const name of [...ownerOnly, ...others, '.ssh/id', '.config/gcloud/token']) {
    const directory = await find(dirname(name));
    const listing = await attacker.node.request(
      opcodes.readdirplus,
      directory,
      encodeReadRequest(8192),
    );
    expect(parseReaddirplus(listing.body).map(([each]) => each)).toContain(basename(name));
    const errors = [
      await read(name),
      await attacker.errnoOf(opcodes.fetch, await find(name), encodeFetch()),
      await open(name, 0),
      await open(name, 1),
      await chmod(name, 0o666),
      await link(name, 'work/link'),
      await rename(name, 'work/moved'),
      await rename('work/file', name),
      await rename('work/file', name, 2),
      await unlink(name),
    ];
    expect(errors, name).toEqual(errors.map(() => EACCES));
  }
  expect(await chmod('.mail', 0o755)).toBe(EACCES);
  expect(await chmod('.mail', 0o700)).toBe(0);
  for (const name of ['.mail', '.tokenrc']) {
    expect(await setAcl(name, 'access', 0x70001, 0, 0x00004, 0, 0x50020, 0), name).toBe(EACCES);
  }
  expect(pushed).not.toContain('secret');
});

test('agrees with the policy for snapshots and fetches', async () => {
  const directories = '. work .ssh .ßh .AWS .tool .mail/p .cache/a .cargo .local/bin settings/kube';
  const files = ['a', 'b', '.bashrc', 'key.pub', 'credentials', 'krb5cc_1'];
  const names = directories.split(' ').flatMap((each) => files.map((file) => join(each, file)));
  names.push('.npmrc');
  for (const name of names) write(name, /b$|npmrc/.test(name) ? 0o600 : 0o644);
  chmodSync(at('.mail'), 0o700);
  await attacker.startCommand({}, [at('.ssh/a')]);
  const policy = await loadAccessCheck(attacker.home, [at('.ssh/a')], attacker.home);
  for (const name of names) {
    expect([policy(at(name), 'read'), policy(at(name), 'write')], name).toEqual([
      (await read(name)) === 0,
      (await open(name, 1)) === 0,
    ]);
  }
});

test('serves ordinary files under dot-names, caches, and namesakes of secrets', async () => {
  write('.config/tool/settings');
  chmodSync(at('.config'), 0o700);
  for (const name of ['.cache/tool/a', 'work/.netrc', 'work/.ssh/id']) write(name, 0o600);
  for (const name of ['.config/tool/settings', '.cache/tool/a', 'work/.netrc', 'work/.ssh/id']) {
    expect([await read(name), await open(name, 2)], name).toEqual([0, 0]);
  }
  expect([await read('.ssh/config'), await open('.ssh/config', 1)]).toEqual([0, EACCES]);
});

test('keeps a secret protected after it has been removed', async () => {
  write('.netrc');
  const file = await find('.netrc');
  rmSync(at('.netrc'));
  expect(await attacker.errnoOf(opcodes.read, file, encodeReadRequest())).toBe(EACCES);
});

test.for(['.', '/'])(
  'cannot create start-up files when the command runs in %s',
  async (directory) => {
    await attacker.startCommand({ directory: directory === '/' ? '/' : attacker.home });
    await attacker.node.sendControlCommand('export /');
    const unnamed = await attacker.node.request(
      TMPFILE,
      await find('.'),
      encodeStruct(2, 0o644, 0, 0),
    );
    expect(await mkdir('.local')).toBe(0);
    for (const name of [
      '.bashrc',
      '.ZSHENV',
      '.proﬁle',
      '.gitconfig',
      'bin',
      '.local/bin',
      '.config/systemd',
      '.config/autostart',
    ]) {
      const errors = [
        await create(name),
        await mkdir(name),
        await symlink(name),
        await link('work/file', name),
        await rename('work', name),
        await change(opcodes.link, name, unnamed.body.subarray(0, 8)),
      ];
      expect(errors, name).toEqual(errors.map(() => EACCES));
    }
  },
);

test('cannot move, replace or redirect the ancestors of protected files', async () => {
  write('work/bin/ls');
  write('.tool/token', 0o600);
  expect(await symlink('work/link')).toBe(0);
  const errors = [
    await rename('.config', 'other'),
    await rename('work', '.config', 2),
    await rename('.config', 'work', 2),
    await rename('settings', 'other'),
    await rename('../home', '../other'),
    await rename('work', '.local'),
    await rename('work/link', '.local'),
    await link('work/link', '.local'),
    await symlink('.local'),
    await unlink('.kube'),
  ];
  expect(errors).toEqual(errors.map(() => EACCES));
  expect([await rename('.tool', 'other'), await rename('.tool', '.npm')]).toEqual([EXDEV, EXDEV]);
  expect(existsSync(at('.local'))).toBe(false);
});

test.for(['.', '.config', 'settings'])(
  'cannot change who can access the ancestor %s',
  async (name) => {
    chmodSync(at(name), 0o750);
    const errors = [
      ...(await Promise.all(
        [0o350, 0o650, 0o700, 0o755, 0o770, 0o1750].map((mode) => chmod(name, mode)),
      )),
      await setAcl(name, 'access', 0x30001, 0, 0x50004, 0, 0x00020, 0),
      await setAcl(name, 'access', 0x70001, 0, 0x50002, 0, 0x50004, 0, 0x50010, 0, 0x00020, 0),
      await setAcl(name, 'default', 0x70001, 0, 0x70004, 0, 0x70020, 0),
    ];
    expect(errors).toEqual(errors.map(() => EACCES));
    expect(await chmod(name, 0o750)).toBe(0);
    expect(statSync(at(name)).mode).toBe(0o40750);
  },
);

test('can give an ordinary mode to an ancestor that it has created', async () => {
  expect([await mkdir('.local'), await chmod('.local', 0o755)]).toEqual([0, 0]);
  expect([await chmod('.local', 0o355), await chmod('.local', 0o777)]).toEqual([EACCES, EACCES]);
});

test('protects the targets of links, and the other names of hard links', async () => {
  for (const name of ['dotfiles/bashrc', 'dotfiles/key', '.zshrc']) write(name);
  symlinkSync('dotfiles/bashrc', at('.bashrc'));
  symlinkSync('../dotfiles/key', at('.ssh/id_work'));
  linkSync(at('.ssh/id'), at('work/id'));
  linkSync(at('.zshrc'), at('work/zshrc'));
  await attacker.startCommand({ directory: at('dotfiles') });
  for (const name of ['dotfiles/key', 'work/id']) expect(await read(name), name).toBe(EACCES);
  for (const name of ['dotfiles/bashrc', 'work/zshrc']) {
    expect([await read(name), await open(name, 1)], name).toEqual([0, EACCES]);
  }
});

test('serves the files that the node has created, even after it has forgotten them', async () => {
  expect([await mkdir('.new'), await create('.new/state', 0o600)]).toEqual([0, 0]);
  expect(await change(opcodes.mknod, '.new/other', encodeStruct(0o100600, 0, 0, 0))).toBe(0);
  attacker.node.post(opcodes.forget, await find('.new/other'), encodeStruct(100n));
  write('.new/local', 0o600);
  expect([await read('.new/state'), await read('.new/local')]).toEqual([0, EACCES]);
  expect(await read('.new/other')).toBe(statSync(at('.new')).birthtimeMs > 0 ? 0 : EACCES);
});

test('ends a grant with its command, and keeps an allowed path from being redirected', async () => {
  write('.tool/token', 0o600);
  await attacker.startCommand({ directory: at('.tool') });
  expect(await read('.tool/token')).toBe(0);
  await attacker.startCommand();
  expect(await read('.tool/token')).toBe(EACCES);
  await attacker.startCommand({}, ['~/.tool/token']);
  expect([await read('.tool/token'), await unlink('.tool/token')]).toEqual([0, 0]);
  expect([await symlink('.tool/token'), await create('.tool/token')]).toEqual([EACCES, 0]);
});

test('sets no setuid or setgid bit on a file', async () => {
  write('work/program');
  chmodSync(at('work/program'), 0o4700);
  const errors = [
    await create('work/a', 0o4755),
    await create('work/a', 0o2755),
    await change(opcodes.mknod, 'work/a', encodeStruct(0o104755, 0, 0, 0)),
    await attacker.errnoOf(TMPFILE, await find('work'), encodeStruct(2, 0o4755, 0, 0)),
    await chmod('work/file', 0o4755),
    await chmod('work/program', 0o4755),
  ];
  expect(errors).toEqual(errors.map(() => EPERM));
  expect([await chmod('work', 0o2755), await chmod('work/program', 0o4500)]).toEqual([0, 0]);
});

test('never prefetches an owner-only file', async () => {
  for (let i = 0; i < 20; i += 1) {
    write(`work/${i}`, i % 2 ? 0o600 : 0o644, i % 2 ? 'secret' : 'public');
  }
  await read('work/file');
  for (let i = 0; i < 4; i += 1) await find(`work/${i}`);
  await attacker.node.request(opcodes.readdirplus, await find('work'), encodeReadRequest(8192));
  for (let i = 0; i < 20; i += 2) {
    await attacker.errnoOf(opcodes.fetch, await find(`work/${i}`), encodeFetch());
  }
  expect(pushed.match(/public/g)!.length).toBeGreaterThan(10);
  expect(pushed).not.toContain('secret');
});

test('refuses requests while no process runs in the mount', async () => {
  const file = await find('work/file');
  await attacker.node.sendControlCommand('release');
  expect(await attacker.errnoOf(opcodes.read, file, encodeReadRequest())).toBe(EACCES);
  expect(await create('work/new')).toBe(EACCES);
  await expect(find('work/other')).rejects.toThrow(`error ${EACCES}`);
  await attacker.node.sendControlCommand('begin 1');
  expect(await read('work/file')).toBe(0);
});

test('runs every thread under seccomp', async () => {
  await read('work/file');
  const tasks = `/proc/${attacker.node.pid}/task`;
  const filterCount = (path: string): number =>
    Number(/Seccomp_filters:\s*(\d+)/.exec(readFileSync(`${path}/status`, 'utf8'))![1]);
  const counts = readdirSync(tasks).map((task) => filterCount(`${tasks}/${task}`));
  expect(counts.length).toBeGreaterThan(1);
  expect(counts).toEqual(counts.map(() => filterCount('/proc/self') + 1));
});
