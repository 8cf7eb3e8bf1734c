/** A bad node asks for files that are not its business, and sends what no kernel sends. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  type BadNode,
  hashOf,
  readRequest,
  ROOT,
  startBadNode,
} from '../../../fixtures/malicious-node.ts';
import { fields, names, newsCodes, opcodes, readListing } from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';
import { makeNative, makeUsual } from '../../program.ts';

const { ENOENT, EACCES, EBUSY, EINVAL, ESTALE, EPERM, ELOOP } = constants.errno;
const program = makeUsual('dsh-files');
const folder = createTemporaryFolder();
let bad: BadNode;

beforeEach(async () => {
  bad = await startBadNode(program, folder);
});
afterEach(async () => {
  bad.node.close();
  await bad.node.ended;
});

test('sees what is shown', async () => {
  const file = await bad.lookUp(await bad.find(bad.home), 'work', 'file');
  const { error, body } = await bad.node.ask(opcodes.read, file, readRequest());
  expect([error, String(body)]).toEqual([0, 'content']);
});

test('is told whether it has the content already', async () => {
  const path = join(bad.home, 'work/file');
  const file = await bad.find(path);
  const read = async (hash: Buffer): Promise<string> =>
    String((await bad.node.ask(opcodes.read, file, readRequest(), undefined, hash)).body);
  expect(await read(hashOf(path))).toBe('');
  expect(await read(Buffer.alloc(32))).toBe('content');
});

test('each step is one name, and links lead nowhere', async () => {
  const top = await bad.find(bad.home);
  for (const wrong of ['..', '.', '', '../outside', 'work/file', '/etc/passwd']) {
    expect(await bad.errorOf(opcodes.lookup, top, names(wrong)), wrong).toBe(EINVAL);
  }
  expect(await bad.errorOf(opcodes.lookup, top, Buffer.from('work'))).toBe(EINVAL);
  const link = await bad.lookUp(top, 'out');
  expect([EINVAL, ELOOP]).toContain(await bad.errorOf(opcodes.read, link, readRequest()));
  expect(await bad.errorOf(opcodes.lookup, 4711n, names('x'))).toBe(ESTALE);
});

test('gets no secrets, under no other name either', async () => {
  const top = await bad.find(bad.home);
  const config = await bad.lookUp(top, '.config');
  expect(await bad.errorOf(opcodes.lookup, config, names('gcloud'))).toBe(EACCES);
  expect(await bad.errorOf(opcodes.lookup, await bad.lookUp(top, 'settings'), names('kube'))).toBe(
    EACCES,
  );
  const to = Buffer.alloc(8);
  to.writeBigUInt64LE(top);
  const rename = (from: string): Buffer => Buffer.concat([to, names(from, 'other')]);
  expect(await bad.errorOf(opcodes.rename, top, rename('.ssh'))).toBe(EACCES);
  expect(await bad.errorOf(opcodes.rename, top, rename('.config'))).toBe(EACCES);
  expect(await bad.errorOf(opcodes.rename, config, rename('gcloud'))).toBe(EACCES);
  const exchange = Buffer.concat([to, Buffer.of(2, 0, 0, 0, 0, 0, 0, 0), names('work', '.config')]);
  expect(await bad.errorOf(opcodes.renameWithFlags, top, exchange)).toBe(EACCES);
  expect(existsSync(join(bad.home, '.config/gcloud/token'))).toBe(true);
});

test('reads the settings of ssh, but changes nothing there and gets no key', async () => {
  const top = await bad.find(bad.home);
  const directory = await bad.lookUp(top, '.ssh');
  const config = await bad.lookUp(directory, 'config');
  const { body } = await bad.node.ask(opcodes.read, config, readRequest());
  expect(String(body)).toBe('settings');
  expect(await bad.errorOf(opcodes.lookup, directory, names('id'))).toBe(ENOENT);
  const listed = await bad.node.ask(opcodes.listWithAttributes, directory, readRequest(4096));
  expect(readListing(listed.body).map(([name]) => name)).not.toContain('id');
  const create = Buffer.concat([Buffer.alloc(16), names('config.new')]);
  expect(await bad.errorOf(opcodes.create, directory, create)).toBe(EACCES);
  expect(await bad.errorOf(opcodes.unlink, directory, names('config'))).toBe(EACCES);
  expect(await bad.errorOf(opcodes.setAttributes, config, Buffer.alloc(88))).toBe(EACCES);
  const link = Buffer.concat([fields(config), names('link')]);
  expect(await bad.errorOf(opcodes.link, top, link)).toBe(EACCES);
  bad.node.tell(
    opcodes.write,
    config,
    Buffer.concat([fields(0n, 0n, 3, 0, 0n, 0, 0), names('new')]),
  );
  expect(await bad.errorOf(opcodes.flush, config, fields(0n, 0n, 0n))).toBe(EACCES);
});

test('gets no secrets of a home directory that has another path', async () => {
  const ann = join(bad.place, 'data/home/ann');
  mkdirSync(join(ann, '.aws'), { recursive: true });
  mkdirSync(join(ann, '.docker'));
  writeFileSync(join(ann, '.docker/config.json'), 'secret');
  writeFileSync(join(ann, '.docker/Dockerfile'), '');
  const top = await bad.find(ann);
  expect(await bad.errorOf(opcodes.lookup, top, names('.aws'))).toBe(EACCES);
  expect(await bad.errorOf(opcodes.lookup, top, names('.AWS'))).toBe(EACCES);
  const docker = await bad.lookUp(top, '.docker');
  expect(await bad.errorOf(opcodes.lookup, docker, names('config.json'))).toBe(EACCES);
  const { body } = await bad.node.ask(opcodes.listWithAttributes, docker, readRequest(4096));
  expect(readListing(body).map(([name]) => name)).toContain('Dockerfile');
  expect(readListing(body).map(([name]) => name)).not.toContain('config.json');
});

test('sees no file system of the kernel, and its own in the places for them', async () => {
  for (const name of ['proc', 'sys', 'dev', 'run', '.dsh']) {
    const directory = await bad.lookUp(ROOT, name);
    expect((await bad.node.ask(opcodes.list, directory, readRequest(4096))).body).toHaveLength(0);
    expect(await bad.errorOf(opcodes.lookup, directory, names('self'))).toBe(ENOENT);
    expect(await bad.errorOf(opcodes.removeDirectory, ROOT, names(name))).toBe(EBUSY);
  }
});

test('offers places for what the node mounts, also where the caller has another file', async () => {
  writeFileSync(join(bad.home, 'work/data'), '');
  const work = await bad.lookUp(await bad.find(bad.home), 'work');
  await bad.lookUp(work, 'data');
  await bad.node.order(`show node ${join(bad.home, 'work/data/new/scratch')}`);
  await bad.node.order(`show node-file ${join(bad.home, 'work/file')}`);
  expect(
    await bad.errorOf(
      opcodes.list,
      await bad.lookUp(work, 'data', 'new', 'scratch'),
      readRequest(),
    ),
  ).toBe(0);
  const file = await bad.lookUp(work, 'file');
  expect((await bad.node.ask(opcodes.read, file, readRequest())).body).toHaveLength(0);
  bad.node.tell(opcodes.write, file, Buffer.concat([fields(0n, 0n, 3, 0, 0n, 0, 0), names('new')]));
  await bad.node.order('settle');
  expect(readFileSync(join(bad.home, 'work/file'), 'utf8')).toBe('content');
});

test('must forget names when it knows too many', async () => {
  bad.node.close();
  let forgotten = 0;
  bad = await startBadNode(makeNative('all', 'dsh-files'), folder, {
    takeNews: (code) => {
      forgotten += Number(code === newsCodes.name);
    },
  });
  const top = await bad.find(bad.home);
  for (let i = 0; i < 250_000; i += 1) bad.node.tell(opcodes.lookup, top, names(`missing-${i}`));
  await bad.lookUp(top, 'work');
  expect(forgotten).toBeGreaterThan(10_000);
});

test('makes no devices', async () => {
  const device = Buffer.alloc(16);
  device.writeUInt32LE(0o60666);
  device.writeUInt32LE(0x800, 4);
  const body = Buffer.concat([device, names('disk')]);
  expect(await bad.errorOf(opcodes.makeNode, await bad.find(bad.home), body)).toBe(EPERM);
});

test('creates no file over a pipe, and writes nothing into it', async () => {
  execFileSync('mkfifo', [join(bad.home, 'pipe')]);
  const body = Buffer.concat([Buffer.alloc(16), names('pipe')]);
  expect(await bad.errorOf(opcodes.create, await bad.find(bad.home), body)).toBe(ESTALE);
});

test('a directory that is moved while it is known leads nowhere else', async () => {
  const work = await bad.lookUp(await bad.find(bad.home), 'work');
  await bad.lookUp(work, 'file');
  execFileSync('mv', [join(bad.home, 'work'), join(bad.place, 'moved')]);
  mkdirSync(join(bad.home, 'work'));
  symlinkSync(bad.place, join(bad.place, 'moved/up'));
  linkSync(join(bad.place, 'outside'), join(bad.place, 'moved/hard'));
  // It goes on as for a process that is in the directory; but its links are still only text.
  const link = await bad.lookUp(work, 'up');
  expect(await bad.errorOf(opcodes.lookup, link, names('outside'))).not.toBe(0);
});

test('any bytes end the connection, or are refused', async () => {
  const top = await bad.find(bad.home);
  const before = readdirSync(bad.place);
  await fc.assert(
    fc.asyncProperty(
      fc.integer({ min: 0, max: 60 }).filter((code) => ![2, 16, 36, 42].includes(code)),
      fc.constantFrom(ROOT, top, 0n, 2n ** 64n - 1n),
      fc.uint8Array({ maxLength: 200 }),
      async (opcode, file, body) => {
        const { error } = await bad.node.ask(opcode, file, body);
        expect(error).toBeGreaterThanOrEqual(0);
      },
    ),
    { numRuns: 2000 },
  );
  expect(readdirSync(bad.place)).toEqual(before);
  expect(readFileSync(join(bad.place, 'outside'), 'utf8')).toBe('secret');
  const endless = Buffer.alloc(8, 0xff);
  bad.node.send(endless);
  expect(await bad.node.ended).toBe(0);
});
