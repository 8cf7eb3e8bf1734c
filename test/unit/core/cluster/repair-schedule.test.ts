/** Tests the backoff between attempts to repair a node. */
import { expect, test } from 'vitest';
import { isRepairDue, type RepairAttempt } from '../../../../src/core/cluster/repair-schedule.ts';

/** Returns the times of the attempts within half an hour, in seconds. */
function listAttempts(failure: RepairAttempt['failure']): number[] {
  const attempts: RepairAttempt[] = [];
  for (let nowMs = 0; nowMs < 1_800_000; nowMs += 5000) {
    const command = { startedMs: nowMs, credentials: '' };
    if (isRepairDue(attempts.at(-1), command, nowMs)) {
      attempts.push({ ...command, failure, rejections: attempts.length + 1 });
    }
  }
  return attempts.map(({ startedMs }) => startedMs / 1000);
}

test('a host that rejects logins is tried ever more rarely, however many commands run', () => {
  expect(listAttempts('rejected')).toEqual([0, 10, 50, 210, 810, 1410]);
});

test('no other failure makes the delay grow', () => {
  expect(listAttempts('unavailable')).toHaveLength(1800 / 5);
  expect(listAttempts('unrepairable')).toHaveLength(1800 / 60);
});

test('new credentials, or a clock that was set back, end the backoff', () => {
  const last = { startedMs: 5000, rejections: 9, credentials: 'old', failure: 'rejected' } as const;
  expect(isRepairDue(last, { startedMs: 20_000, credentials: 'new' }, 20_000)).toBe(true);
  expect(isRepairDue(last, { startedMs: 0, credentials: 'old' }, 0)).toBe(true);
});
