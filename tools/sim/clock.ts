/** Implements the discrete-event scheduler that drives the simulation in virtual time. */

/**
 * A virtual clock with a queue of scheduled events. Simultaneous events run in the order in which
 * they were scheduled.
 */
export interface VirtualClock {
  nowMs(): number;
  /** Schedules `action` at an absolute time. A time in the past means now. */
  at(atMs: number, action: () => void): void;
  /** Schedules `action` after a delay. */
  after(waitMs: number, action: () => void): void;
  /**
   * Advances the clock to `endMs`, running each event that is due. Returns early if `shouldStop`
   * returns true after an event.
   */
  run(endMs: number, shouldStop?: () => boolean): void;
}

interface ScheduledEvent {
  readonly atMs: number;
  /** The sequence number that breaks ties between simultaneous events. */
  readonly order: number;
  readonly action: () => void;
}

/** Creates a virtual clock that starts at 0 ms. */
export function createVirtualClock(): VirtualClock {
  const heap: ScheduledEvent[] = [];
  let nowMs = 0;
  let nextOrder = 0;
  function at(atMs: number, action: () => void): void {
    push(heap, { atMs: Math.max(atMs, nowMs), order: nextOrder, action });
    nextOrder += 1;
  }
  return {
    nowMs: () => nowMs,
    at,
    after: (waitMs, action) => at(nowMs + waitMs, action),
    run(endMs, shouldStop) {
      while (heap.length > 0 && heap[0]!.atMs <= endMs) {
        const { atMs, action } = pop(heap);
        nowMs = atMs;
        action();
        if (shouldStop?.()) return;
      }
      nowMs = Math.max(nowMs, endMs);
    },
  };
}

function isBefore(a: ScheduledEvent, b: ScheduledEvent): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}

function push(heap: ScheduledEvent[], entry: ScheduledEvent): void {
  let index = heap.length;
  while (index > 0) {
    const parent = (index - 1) >> 1;
    if (!isBefore(entry, heap[parent]!)) break;
    heap[index] = heap[parent]!;
    index = parent;
  }
  heap[index] = entry;
}

/** Removes and returns the earliest entry. The heap must not be empty. */
function pop(heap: ScheduledEvent[]): ScheduledEvent {
  const first = heap[0]!;
  const entry = heap.pop()!;
  const { length } = heap;
  if (length === 0) return first;
  let index = 0;
  for (;;) {
    let child = 2 * index + 1;
    if (child >= length) break;
    if (child + 1 < length && isBefore(heap[child + 1]!, heap[child]!)) child += 1;
    if (!isBefore(heap[child]!, entry)) break;
    heap[index] = heap[child]!;
    index = child;
  }
  heap[index] = entry;
  return first;
}
