/** Tests how the lab finds the longest chain in a log of file requests. */
import { expect, test } from 'vitest';
import {
  countRoundTrips,
  parseRequestLog,
  summarizeRequests,
} from '../../../../tools/lab/round-trips.ts';

const [LOOKUP, READ, RELEASE] = [1, 15, 18];
const mount = Buffer.alloc(256);

function request(id: number, opcode = READ, nodeid = 2, name = ''): Buffer {
  const entry = Buffer.alloc(256);
  entry.writeUInt32LE(1);
  entry.writeUInt32LE(opcode, 8);
  entry.writeUInt32LE(id, 12);
  entry.writeUInt32LE(nodeid, 20);
  entry.write(name, 44);
  return entry;
}

function response(id: number, nodeid = 0): Buffer {
  const entry = request(id, 0, nodeid);
  entry.writeUInt32LE(2);
  return entry;
}

test.for<[string, Buffer[], number]>([
  ['a series', [request(1), response(1), request(2), response(2)], 2],
  ['a burst', [request(1), request(2), response(2), response(1)], 1],
  [
    'a window',
    [
      request(1),
      request(2),
      response(1),
      request(3),
      response(2),
      request(4),
      response(3),
      response(4),
    ],
    2,
  ],
  ['a request without a response', [request(1), response(1), request(2, RELEASE)], 1],
  ['an ID that a later mount reuses', [request(1), mount, response(1)], 0],
])('counts %s', ([, entries, count]) => {
  expect(countRoundTrips(parseRequestLog(Buffer.concat([mount, ...entries])))).toBe(count);
});

test('takes only paths from the entries before the start', () => {
  const earlier = Buffer.concat([mount, request(1, LOOKUP, 2, 'usr'), response(1, 7), request(2)]);
  const later = [
    response(2),
    request(3, LOOKUP, 7, 'bin'),
    response(3),
    request(4, 99, 8),
    response(4),
  ];
  const requests = parseRequestLog(Buffer.concat([earlier, ...later]), earlier.length);
  expect(requests.map(({ path }) => path)).toEqual(['/usr/bin', '#8']);
  expect(summarizeRequests(requests)).toBe('2 round trips (LOOKUP 1, opcode-99 1)');
});
