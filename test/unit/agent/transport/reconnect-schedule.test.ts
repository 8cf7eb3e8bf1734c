/** Tests when the agent logs in again, in virtual time. */
import { expect, test } from 'vitest';
import { ReconnectSchedule } from '../../../../src/agent/transport/reconnect-schedule.ts';

type Result = 'responded' | 'rejected' | 'failed';

/** Returns the seconds at which logins start, if each ends with `result` after `loginSeconds`. */
function listLogins(result: Result, loginSeconds: number, outageSeconds: number): number[] {
  const schedule = new ReconnectSchedule();
  const starts: number[] = [];
  for (let second = 0; second < outageSeconds; second += 1) {
    if (starts.slice(-2).includes(second - loginSeconds)) {
      schedule.recordResult(result, second * 1000);
    }
    if (schedule.isLoginDue(second * 1000)) {
      schedule.recordStart(second * 1000);
      starts.push(second);
    }
  }
  return starts;
}

function findLongestGap(starts: readonly number[]): number {
  return Math.max(...starts.slice(1).map((start, index) => start - starts[index]!));
}

test('a login that gets no reply is overlapped, but by only one other', () => {
  expect(listLogins('failed', 1000, 120)).toEqual([0, 5]);
});

test('network errors are retried promptly at first, and less often after hours', () => {
  expect(findLongestGap(listLogins('failed', 1, 120))).toBe(2);
  expect(findLongestGap(listLogins('failed', 10, 120))).toBeLessThanOrEqual(6);
  expect(findLongestGap(listLogins('failed', 1, 86_400))).toBe(31);
});

test('rejected logins stay below the limit of fail2ban', () => {
  const starts = listLogins('rejected', 1, 7200);
  expect(starts.filter((start) => start <= 600)).toHaveLength(4);
  expect(findLongestGap(starts)).toBe(601);
});

test('logins that succeed without ending the outage do not back off', () => {
  expect(findLongestGap(listLogins('responded', 1, 600))).toBe(11);
});

test('a new outage starts without the backoff of the previous one', () => {
  const schedule = new ReconnectSchedule();
  expect(schedule.isLoginDue(0)).toBe(true);
  schedule.recordStart(0);
  schedule.reset();
  schedule.recordResult('rejected', 1);
  expect(schedule.isLoginDue(2)).toBe(true);
});

test.each([
  ['responded', true],
  ['rejected', false],
] as const)('after a login is %s, the exit of ssh lifts the backoff: %s', (result, isLifted) => {
  const schedule = new ReconnectSchedule();
  schedule.recordStart(0);
  schedule.recordResult(result, 100);
  schedule.recordDisconnect(200);
  expect(schedule.isLoginDue(1200)).toBe(isLifted);
});
