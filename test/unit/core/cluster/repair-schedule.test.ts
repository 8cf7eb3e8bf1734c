/** Tests the backoff between attempts to repair a node. */
import { expect, test } from 'vitest';
import { isRepairDue, type RepairAttempt } from '../../../../src/core/cluster/repair-schedule.ts';

/** Returns the times of the attempts within half an hour, in seconds. */
function listAttempts(
  outcome: { problem?: string },
  getCommandMs: (nowMs: number) => number,
): number[] {
  const attempts: RepairAttempt[] = [];
  for (let nowMs = 0; nowMs < 1_800_000; nowMs += 1000) {
    if (isRepairDue(attempts.at(-1), { startedMs: getCommandMs(nowMs), credentials: '' }, nowMs))
      attempts.push({ ...outcome, startedMs: nowMs, count: attempts.length + 1, credentials: '' });
  }
  return attempts.map(({ startedMs }) => startedMs / 1000);
}

test('a host that rejects logins is tried ever more rarely, however many commands run', () => {
  expect(listAttempts({ problem: 'denied' }, (nowMs) => nowMs)).toEqual([
    0, 10, 50, 210, 810, 1410,
  ]);
});

test('an offline host is tried again as soon as there is a new command', () => {
  const getCommandMs = (nowMs: number): number => (nowMs < 300_000 ? 0 : 300_000);
  expect(listAttempts({}, getCommandMs)).toEqual([0, 10, 50, 210, 300, 900, 1500]);
});

test('new credentials, or a clock that was set back, end the backoff', () => {
  const last = { startedMs: 5000, count: 9, credentials: 'old', problem: 'denied' };
  expect(isRepairDue(last, { startedMs: 20_000, credentials: 'new' }, 20_000)).toBe(true);
  expect(isRepairDue(last, { startedMs: 0, credentials: 'old' }, 0)).toBe(true);
});
