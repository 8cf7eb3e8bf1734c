/** Tests when a wait for the link is explained, and in which words. */
import { expect, test } from 'vitest';
import {
  addTraffic,
  describeBlockedOutput,
  describeDelay,
  describeTraffic,
  isDelayed,
  NO_TRAFFIC,
  parseTraffic,
} from '../../../../src/core/command/traffic.ts';

test.for([
  ['too little reading', { readMs: 4999 }, 30, false],
  ['too few changes', { changeMs: 4999 }, 30, false],
  ['reading', { readMs: 5000 }, 30, true],
  ['both together', { readMs: 2500, changeMs: 2500 }, 5, true],
  ['a LAN', { changeMs: 60_000 }, 0.3, false],
  ['saturated Wi-Fi', { readMs: 5000, sentBytes: 60e6 }, 20, true],
  ['a saturated LAN', { readMs: 5000, sentBytes: 550e6 }, 20, false],
  ['a LAN that is saturated by writes', { changeMs: 5000, receivedBytes: 550e6 }, 20, false],
] as const)('a delay is explained only on a slow link: %s', ([, traffic, rttMs, expected]) => {
  expect(isDelayed({ ...NO_TRAFFIC, ...traffic }, rttMs)).toBe(expected);
});

test.for([
  [4000, 1000, /^h2 \(30ms away\) is filling its cache .* please wait/],
  [1000, 4000, /^h2 \(30ms away\) waits .* use --node-dir DIR or --sync$/],
] as const)(
  '%i ms of reading and %i ms of changes get their remedy',
  ([readMs, changeMs, notice]) => {
    expect(describeDelay('h2', 30.2, { ...NO_TRAFFIC, readMs, changeMs })).toMatch(notice);
  },
);

test("the file server's events and the streams add up", () => {
  const events = [parseTraffic('1 20 300 1024 0'), parseTraffic('2 1 1 1024 512')];
  const total = [...events, { receivedBytes: 512 }].reduce(addTraffic, NO_TRAFFIC);
  expect(total).toMatchObject({ readMs: 21, changeMs: 301 });
  expect(describeTraffic('h2', total)).toBe(
    'h2: waited for 3 round trips; sent 2KiB, received 1KiB',
  );
});

test('a full spool is reported with the wait and the limit', () => {
  expect(describeBlockedOutput('pod', 7_500_000)).toMatch(
    /^pod: the command had to wait 2h5m .*256MiB/,
  );
});
