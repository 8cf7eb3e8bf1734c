/** Tests the heartbeat monitor with fake timers. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import {
  createHeartbeatMonitor,
  HEARTBEAT_MS,
  HEARTBEATS_MISSED_MAX,
  type HeartbeatMonitor,
} from '../../../../src/agent/transport/heartbeat.ts';

let events: string[];
let isBusy: boolean;
let heartbeat: HeartbeatMonitor;

beforeEach(() => {
  vi.useFakeTimers();
  events = [];
  isBusy = true;
  heartbeat = createHeartbeatMonitor({
    isBusy: () => isBusy,
    sendPing: () => events.push('ping'),
    onTimeout: () => events.push('timeout'),
  });
});
afterEach(() => {
  heartbeat.stop();
  vi.useRealTimers();
});

function advance(intervals: number): void {
  vi.advanceTimersByTime(intervals * HEARTBEAT_MS);
}

test('times out once, after the allowed number of missed heartbeats', () => {
  advance(HEARTBEATS_MISSED_MAX);
  expect(events).toEqual(['ping', 'ping']);
  advance(5);
  expect(events).toEqual(['ping', 'ping', 'timeout']);
});

test('a peer that sends a frame occasionally counts as alive', () => {
  for (let round = 0; round < 10; round += 1) {
    advance(HEARTBEATS_MISSED_MAX);
    heartbeat.recordActivity();
  }
  expect(events).not.toContain('timeout');
});

test('no heartbeat is sent or expected while no command runs', () => {
  isBusy = false;
  advance(10);
  expect(events).toEqual([]);
  isBusy = true;
  advance(1);
  expect(events).toEqual(['ping']);
});

test('a stopped monitor neither pings nor times out', () => {
  heartbeat.stop();
  advance(10);
  expect(events).toEqual([]);
});
