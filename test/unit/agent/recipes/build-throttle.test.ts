import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import {
  createLines,
  type Line,
  type NodeLoad,
} from '../../../../src/agent/recipes/build-throttle.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Asks for twenty places. The result grows as lines get their turn. */
function startLines(nodes: readonly NodeLoad[]): readonly Line[] {
  const lines = createLines();
  const started: Line[] = [];
  for (let count = 0; count < 20; count += 1) {
    const line = lines.take(async () => nodes);
    void line.turn.then(() => started.push(line));
  }
  return started;
}

test('busy nodes get a line for each CPU and two more, then one for each that ends', async () => {
  const started = startLines([
    { cpus: 4, load: 6 },
    { cpus: 0.4, load: 3 },
  ]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(started).toHaveLength(9);
  started[0]!.leave();
  await vi.advanceTimersByTimeAsync(0);
  expect(started).toHaveLength(10);
});

test('lines that use no CPU do not keep the others waiting', async () => {
  const started = startLines([{ cpus: 2, load: 0.1 }]);
  await vi.advanceTimersByTimeAsync(0);
  expect(started).toHaveLength(4);
  await vi.advanceTimersByTimeAsync(1000);
  expect(started).toHaveLength(6);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(started).toHaveLength(20);
  expect(vi.getTimerCount()).toBe(0);
});
