/** Tests which modification times copied files get. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseBase } from '../../../src/project/files/base.ts';
import { parseEntry, parseFileVersion } from '../../../src/project/files/entry.ts';
import {
  type Anchor,
  listAnchors,
  type NewTime,
  planTimes,
} from '../../../src/sync/compare/timestamps.ts';

const NOW_MS = 9000;
/** The receiver's clock is 1000 ms ahead. */
const anchors: Anchor[] = [
  { name: 'old', senderMs: 100, receiverMs: 1100 },
  { name: 'new', senderMs: 200, receiverMs: 1200 },
];

function resolve(time: NewTime, among: readonly Anchor[]): number {
  if (time.type === 'anchor') return among.find(({ name }) => name === time.name)!.receiverMs;
  return time.type === 'current' ? NOW_MS - time.ageUs / 1000 : time.timeUs / 1000;
}

test.each([
  ['the newest file', 300, false, 8999],
  ['a renamed file', 100, false, 1100],
  ['a file between two others', 150, false, 1150],
  ['the oldest file', 50, false, 50],
  ['new contents with an old time', 50, true, 8999],
  ["new contents with an anchor's time", 100, true, 8999],
])('%s', (_, senderMs, hasNewContents, expectedMs) => {
  const { times } = planTimes([{ name: 'a', senderMs, hasNewContents }], anchors);
  expect(resolve(times.get('a')!, anchors)).toBe(expectedMs);
});

test('a file that only has a new mode keeps its own time, although another had the same', () => {
  const tied = [...anchors, { name: 'tie', senderMs: 100, receiverMs: 1150 }];
  const { times } = planTimes([{ name: 'old', senderMs: 100, hasNewContents: false }], tied);
  expect(times.get('old')).toEqual({ type: 'anchor', name: 'old' });
});

test('a file that is newer than new contents stays newer', () => {
  const copies = [
    { name: 'source', senderMs: 50, hasNewContents: true },
    { name: 'output', senderMs: 60, hasNewContents: false },
  ];
  const { times } = planTimes(copies, anchors);
  const [source, output] = copies.map(({ name }) => resolve(times.get(name)!, anchors));
  expect(source).toBeGreaterThan(1200);
  expect(output).toBeGreaterThan(source!);
});

test.each([
  [1100.002, []],
  [1100.001, ['a']],
  [1100, []],
])('a file between anchors at 1100 and %d ms is unordered: %j', (receiverMs, expected) => {
  const close = [anchors[0]!, { name: 'new', senderMs: 200, receiverMs }];
  const plan = planTimes([{ name: 'a', senderMs: 150, hasNewContents: false }], close);
  expect(plan.unorderedNames).toEqual(expected);
});

test('any files keep their order among any anchors, whatever the clocks', async () => {
  const times = fc.array(fc.integer({ min: 0, max: 30 }), { maxLength: 8 });
  const offsets = fc.integer({ min: 1, max: 3000 });
  const property = fc.property(times, times, offsets, (anchorTimes, copyTimes, offsetMs) => {
    const fixed = anchorTimes.map((ms, at) => ({
      name: `anchor${at}`,
      senderMs: 1000 + ms,
      receiverMs: offsetMs + 2 * ms,
    }));
    const copies = copyTimes.map((ms, at) => ({
      name: `copy${at}`,
      senderMs: 1000 + ms,
      hasNewContents: false,
    }));
    const plan = planTimes(copies, fixed);
    const placed = copies.map((each) => ({
      ...each,
      receiverMs: resolve(plan.times.get(each.name)!, fixed),
    }));
    for (const one of placed) {
      for (const other of [...fixed, ...placed]) {
        const order = Math.sign(one.senderMs - other.senderMs);
        expect(Math.sign(one.receiverMs - other.receiverMs)).toBe(order);
      }
    }
  });
  await fc.assert(property);
});

test.each([
  ['is intact', '1 0.2 0.9 644', 500, [{ name: 'a', senderMs: 100, receiverMs: 200 }]],
  ['has been touched on the receiver', '1 0.3 0.3 644', 500, []],
  ["is in the sender's future", '1 0.2 0.2 644', 99, []],
])('the anchors if a file %s', (_, version, nowMs, expected) => {
  const state = { digest: 'x', localVersion: '1 100 100', remoteVersion: '1 0.2 0.2 644' };
  const base = parseBase({ common: [['a', state]], rejected: [], pending: [] });
  const entry = parseEntry('find', { name: 'a', kind: 'file', size: 1, version });
  expect(listAnchors(base, 'local', nowMs, () => entry)).toEqual(expected);
});

test.each(['', '1 soon', '1 1e300', '1 Infinity'])(
  'the forged version %j has the time 0',
  (text) => {
    expect(parseFileVersion('find', text).mtimeMs).toBe(0);
  },
);
