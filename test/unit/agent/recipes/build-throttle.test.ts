/** Tests the build throttle for recipe commands with fake timers. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import {
  createBuildThrottle,
  type RecipeSlot,
} from '../../../../src/agent/recipes/build-throttle.ts';
import type { NodeLoad } from '../../../../src/core/placement/build-load.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Requests twenty slots. The returned array grows as they are granted. */
function acquireSlots(nodes: readonly NodeLoad[]): readonly RecipeSlot[] {
  const throttle = createBuildThrottle();
  const granted: RecipeSlot[] = [];
  for (let count = 0; count < 20; count += 1) {
    const slot = throttle.acquire(async () => nodes);
    void slot.granted.then(() => granted.push(slot));
  }
  return granted;
}

test('busy nodes get one slot per CPU plus two, and a released slot is granted again', async () => {
  const granted = acquireSlots([
    { cpus: 4, load: 6 },
    { cpus: 1, load: 3 },
  ]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(granted).toHaveLength(9);
  granted[0]!.release();
  await vi.advanceTimersByTimeAsync(0);
  expect(granted).toHaveLength(10);
});

test('nodes with a fraction of a CPU get that fraction of the extra slots', async () => {
  const granted = acquireSlots(Array.from({ length: 4 }, () => ({ cpus: 0.25, load: 2 })));
  await vi.advanceTimersByTimeAsync(60_000);
  expect(granted).toHaveLength(6);
});

test('the longest stragglers leave the queue first, and other commands keep their order', async () => {
  const throttle = createBuildThrottle();
  const order: number[] = [];
  const slots = [0, 0, 500, 0, 900, 700, 0].map((stragglerMs, index) => {
    const slot = throttle.acquire(async () => [{ cpus: 1, load: 9 }], stragglerMs);
    void slot.granted.then(() => order.push(index)).then(slot.release);
    return slot;
  });
  slots[5]!.release();
  await vi.advanceTimersByTimeAsync(0);
  expect(order).toEqual([4, 2, 0, 1, 3, 6]);
});

test('a cold node leaves the local one a slot per CPU, and counts as soon as it is warm', async () => {
  const throttle = createBuildThrottle();
  const remote = { cpus: 4, load: 0, isCold: true };
  let grantedCount = 0;
  for (let count = 0; count < 20; count += 1) {
    void throttle
      .acquire(async () => [{ cpus: 2, load: 2 }, remote])
      .granted.then(() => {
        grantedCount += 1;
      });
  }
  await vi.advanceTimersByTimeAsync(5500);
  expect(grantedCount).toBe(2);
  remote.isCold = false;
  throttle.recount();
  await vi.advanceTimersByTimeAsync(0);
  expect(grantedCount).toBe(10);
});

test('the commands of a lost node wait for the slots of the remaining ones', async () => {
  const nodes = [
    { cpus: 2, load: 9 },
    { cpus: 18, load: 99 },
  ];
  const granted = acquireSlots(nodes);
  await vi.advanceTimersByTimeAsync(2000);
  expect(granted).toHaveLength(20);
  const rerun: RecipeSlot[] = [];
  for (const slot of granted.slice(2)) {
    void slot.requeue(async () => nodes.slice(0, 1)).then(() => rerun.push(slot));
  }
  await vi.advanceTimersByTimeAsync(5000);
  expect(rerun).toHaveLength(2);
  granted[0]!.release();
  await vi.advanceTimersByTimeAsync(0);
  expect(rerun).toHaveLength(3);
});

test('commands that use no CPU do not block the queue', async () => {
  const granted = acquireSlots([{ cpus: 2, load: 0.1 }]);
  await vi.advanceTimersByTimeAsync(0);
  expect(granted).toHaveLength(4);
  await vi.advanceTimersByTimeAsync(1000);
  expect(granted).toHaveLength(6);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(granted).toHaveLength(20);
  expect(vi.getTimerCount()).toBe(0);
});

test("the longest straggler's node is known until it finishes or is requeued", async () => {
  const throttle = createBuildThrottle();
  const listNodes = async () => [{ cpus: 4, load: 0 }];
  const slots = [0, 500, 900].map((stragglerMs) => throttle.acquire(listNodes, stragglerMs));
  await vi.advanceTimersByTimeAsync(0);
  for (const [index, slot] of slots.entries()) slot.recordNode(`h${index}`);
  expect(throttle.getActivity().stragglerNode).toBe('h2');
  await slots[2]!.requeue(listNodes);
  expect(throttle.getActivity().stragglerNode).toBe('h1');
  slots[1]!.release();
  expect(throttle.getActivity().stragglerNode).toBeUndefined();
});

test('while the local node is overloaded, idle CPUs admit commands only rarely', async () => {
  const granted = acquireSlots([
    { cpus: 1, load: 5, self: true },
    { cpus: 1, load: 0 },
  ]);
  await vi.advanceTimersByTimeAsync(14_500);
  expect(granted).toHaveLength(6);
  await vi.advanceTimersByTimeAsync(1000);
  expect(granted).toHaveLength(7);
});

test('counts the other commands, and those on each node', async () => {
  const throttle = createBuildThrottle();
  const slots = Array.from({ length: 5 }, () =>
    throttle.acquire(async () => [{ cpus: 1, load: 9 }]),
  );
  await vi.advanceTimersByTimeAsync(0);
  for (const slot of slots.slice(0, 2)) slot.recordNode('h2');
  expect(throttle.getActivity()).toEqual({ otherRecipeCount: 4, recipesByNode: [['h2', 2]] });
  for (const slot of slots.slice(0, 4)) slot.release();
  expect(throttle.getActivity()).toEqual({ otherRecipeCount: 0, recipesByNode: [] });
});
