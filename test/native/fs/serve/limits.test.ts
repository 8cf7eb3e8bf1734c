/** `dsh-files serve` at its descriptor limit, and with directories that change while they are listed. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, expect, test } from 'vitest';
import { type BadNode, startBadNode } from '../../../fixtures/malicious-node.ts';
import { fields, names, opcodes, readEntry, readListing } from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';
import { makeUsual } from '../../program.ts';

const program = makeUsual('dsh-files');
const folder = createTemporaryFolder();
let bad: BadNode;

afterEach(async () => {
  bad.node.close();
  await bad.node.ended;
});

test('a listing caches more directories than may be open', async () => {
  bad = await startBadNode(program, folder, { words: 'ulimit -n 64; exec' });
  for (let i = 0; i < 300; i += 1) fs.mkdirSync(join(bad.home, `work/${i}`));
  const work = await bad.find(join(bad.home, 'work'));
  const { body } = await bad.node.ask(opcodes.listWithAttributes, work, listRequest(0n, 65_536));
  const cached = readListing(body).filter(([name, entry]) => /^\d/.test(name) && entry.isKept);
  expect(cached).toHaveLength(300);
});

test('more files are written at a time than may be open', async () => {
  bad = await startBadNode(program, folder, { words: 'ulimit -n 64; exec' });
  const work = await bad.find(join(bad.home, 'work'));
  const files = [];
  for (let i = 0; i < 200; i += 1) {
    const request = Buffer.concat([fields(0, 0o644, 0, 0), names(`${i}`)]);
    const { error, body } = await bad.node.ask(opcodes.create, work, request);
    expect(error).toBe(0);
    files.push({ nodeid: readEntry(body).number, handle: body.readBigUInt64LE(128) });
  }
  for (const { nodeid, handle } of files) {
    const head = fields(handle, 0n, 4, 0, 0n, 0, 0);
    bad.node.tell(opcodes.write, nodeid, Buffer.concat([head, Buffer.from('text')]));
  }
  for (const [i, { nodeid, handle }] of files.entries()) {
    expect(await bad.errorOf(opcodes.flush, nodeid, fields(handle, 0n, 0n))).toBe(0);
    expect(fs.readFileSync(join(bad.home, `work/${i}`), 'utf8')).toBe('text');
  }
});

test('a file that is being written survives evictions and a local rename', async () => {
  bad = await startBadNode(program, folder, { words: 'ulimit -n 64; exec' });
  for (let i = 0; i < 300; i += 1) fs.mkdirSync(join(bad.home, `work/${i}`));
  const work = await bad.find(join(bad.home, 'work'));
  const file = await bad.lookUp(work, 'file');
  const write = (offset: bigint, text: string): bigint =>
    bad.node.tell(
      opcodes.write,
      file,
      Buffer.concat([fields(7n, offset, 4, 0, 0n, 0, 0), Buffer.from(text)]),
    );
  write(0n, 'one ');
  await bad.node.ask(opcodes.listWithAttributes, work, listRequest(0n, 65_536));
  fs.renameSync(join(bad.home, 'work/file'), join(bad.home, 'rotated'));
  write(4n, 'two ');
  expect(await bad.errorOf(opcodes.flush, file, fields(7n, 0n, 0n))).toBe(0);
  expect(fs.readFileSync(join(bad.home, 'rotated'), 'utf8')).toBe('one two ');
});

const step = fc.oneof(
  fc.record({ read: fc.nat(2) }),
  fc.record({ toggle: fc.uniqueArray(fc.nat(59), { maxLength: 20 }) }),
);

test('concurrent readers get each entry that stays, exactly once', async () => {
  bad = await startBadNode(program, folder);
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 40, maxLength: 80 }), async (steps) => {
      const path = fs.mkdtempSync(join(bad.home, 'work/'));
      for (let i = 0; i < 40; i += 1) fs.writeFileSync(join(path, `${i}`), '');
      const directory = await bad.find(path);
      const readers = new Map<number, Reader>();
      for (const each of steps) {
        if ('toggle' in each) {
          for (const name of each.toggle) toggle(path, `${name}`, readers.values());
          continue;
        }
        const reader = readers.get(each.read) ?? startReader(path);
        readers.set(each.read, reader);
        if (await readMore(directory, reader)) continue;
        const seen = reader.seen.filter((name) => reader.expected.has(name));
        expect(seen.toSorted()).toEqual([...reader.expected].toSorted());
        readers.delete(each.read);
      }
    }),
    { numRuns: 30 },
  );
});

interface Reader {
  offset: bigint;
  readonly seen: string[];
  /** The names that have existed ever since it started. */
  readonly expected: Set<string>;
}

function startReader(path: string): Reader {
  return { offset: 0n, seen: [], expected: new Set(fs.readdirSync(path)) };
}

/** Removes the file if it exists, and creates it otherwise. */
function toggle(directory: string, name: string, readers: Iterable<Reader>): void {
  const path = join(directory, name);
  if (fs.existsSync(path)) fs.rmSync(path);
  else fs.writeFileSync(path, '');
  for (const { expected } of readers) expected.delete(name);
}

/** Reads up to twelve entries. Resolves to false at the end of the directory. */
async function readMore(directory: bigint, reader: Reader): Promise<boolean> {
  const direntBytes = 32;
  const request = listRequest(reader.offset, 12 * direntBytes);
  const { body } = await bad.node.ask(opcodes.list, directory, request);
  for (let at = 0; at < body.length; at += direntBytes) {
    reader.offset = body.readBigUInt64LE(at + 8);
    reader.seen.push(body.toString('utf8', at + 24, at + 24 + body.readUInt32LE(at + 16)));
  }
  return body.length > 0;
}

function listRequest(offset: bigint, sizeBytes: number): Buffer {
  return fields(0n, offset, sizeBytes, 0, 0n, 0n);
}
