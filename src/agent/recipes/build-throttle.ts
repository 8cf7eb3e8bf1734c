/**
 * Holds back lines of Makefiles, so that any `make -j` is right: as many run at a time as the cluster has CPUs,
 * and two more on each node, so that none is idle while the next lines travel there. The others wait here.
 *
 * No line waits for long beside an idle CPU. Those that run may be stopped by ^Z, or wait for one that is held back.
 */

export interface Lines {
  /** @param listNodes says which nodes can take lines; it may be called again later, and never rejects. */
  take(listNodes: ListNodes): Line;
}

export interface Line {
  /** Resolves when the line may start. */
  readonly turn: Promise<void>;
  /** The line is over, or was given up. Call it once. */
  leave(): void;
}

export interface NodeLoad {
  readonly cpus: number;
  readonly load: number;
}

type ListNodes = () => Promise<readonly NodeLoad[]>;

const SPARE_LINES = 2;
/** The load of a node is an average of so long. */
const LOOK_MS = 1000;
/** Nodes come and go, also while no line waits. */
const COUNT_MS = 30_000;

export function createLines(): Lines {
  const waiting = new Set<() => void>();
  let running = 0;
  let places = 1;
  let countedMs = -Infinity;
  let isWatching = false;

  function start(limit: number): void {
    for (const begin of waiting) {
      if (running >= limit) return;
      waiting.delete(begin);
      running += 1;
      begin();
    }
  }

  async function watch(listNodes: ListNodes): Promise<void> {
    isWatching = true;
    // At first, the loads do not show the lines that have just started.
    for (let isFirst = true; isFirst || waiting.size > 0; isFirst = false) {
      const nodes = await listNodes();
      countedMs = performance.now();
      places = Math.max(1, countPlaces(nodes));
      start(isFirst ? places : Math.max(places, running + countIdleCpus(nodes)));
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS).unref());
    }
    isWatching = false;
  }

  return {
    take(listNodes) {
      let begin!: () => void;
      const turn = new Promise<void>((resolve) => {
        begin = resolve;
      });
      waiting.add(begin);
      start(places);
      const isDue = waiting.size > 0 || performance.now() - countedMs > COUNT_MS;
      if (isDue && !isWatching) void watch(listNodes);
      return {
        turn,
        leave() {
          if (!waiting.delete(begin)) running -= 1;
          start(places);
        },
      };
    },
  };
}

function countPlaces(nodes: readonly NodeLoad[]): number {
  return nodes.reduce((sum, { cpus }) => sum + Math.ceil(cpus) + SPARE_LINES, 0);
}

function countIdleCpus(nodes: readonly NodeLoad[]): number {
  return nodes.reduce(
    (sum, { cpus, load }) => sum + Math.max(0, Math.round(Math.ceil(cpus) - load)),
    0,
  );
}
