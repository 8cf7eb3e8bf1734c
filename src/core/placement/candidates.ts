/** Which nodes a choice looks at, and which of them it asks. */
import { type Judge, judgeNode } from './evaluate.ts';
import type { Judgement } from './placement-state.ts';

/**
 * In a large cluster, a choice looks at this many nodes, different ones each time, ... The best of some hundred
 * random nodes is nearly as good as the best of all, and the cost of a choice does not grow with the cluster.
 */
const LOOK_MIN = 256;
/** ... and continues until it has found this many usable ones. */
const USABLE_MIN = 64;
/**
 * Step from node to node. Neighbours in the cluster file are often alike, so the search jumps. It is a prime,
 * so that every node is reached.
 */
const LEAP = 7919;
/** How many nodes are asked: half of them the cheapest ones, half drawn by their size. */
const SHORTLIST = 6;

export function judgeNodes(judge: Judge, random: () => number): Judgement[] {
  const judged: Judgement[] = [];
  let usable = 0;
  for (const slot of slotsToLookAt(judge, random)) {
    if (judged.length >= LOOK_MIN && usable >= USABLE_MIN) break;
    const judgement = judgeNode(judge, slot);
    judged.push(judgement);
    if (judgement.cost < Infinity && judgement.lastResort === undefined) usable += 1;
  }
  return judged;
}

/** The nodes that can be chosen. Last resorts are among them only if there are no others. */
export function usableOf(judged: readonly Judgement[]): readonly Judgement[] {
  const usable = judged.filter(({ cost }) => cost < Infinity);
  const normal = usable.filter(({ lastResort }) => lastResort === undefined);
  return normal.length > 0 ? normal : usable;
}

/**
 * The nodes to ask. If all daemons asked the few cheapest nodes, they would all ask the same ones. Random nodes alone
 * would miss the large idle ones (docs/internals/decisions/0002-probe-and-reserve.md).
 */
export function drawShortlist(usable: readonly Judgement[], random: () => number): Judgement[] {
  const left = [...usable];
  const drawn: Judgement[] = [];
  while (left.length > 0 && drawn.length < SHORTLIST) {
    const next =
      drawn.length < SHORTLIST / 2
        ? findCheapest(left, random)!
        : left[drawWeighted(left.map(capacityOf), random)]!;
    left.splice(left.indexOf(next), 1);
    drawn.push(next);
  }
  return drawn;
}

/**
 * Ties are broken at random, so that equal nodes share the work, unless one of them is in slot `preferred`.
 * Undefined: none can be chosen.
 */
export function findCheapest(
  judged: readonly Judgement[],
  random: () => number,
  preferred?: number,
): Judgement | undefined {
  const usable = usableOf(judged);
  const least = usable.reduce((cost, node) => Math.min(cost, node.cost), Infinity);
  const best = usable.filter(({ cost }) => cost === least);
  return best.find(({ slot }) => slot === preferred) ?? best[Math.floor(random() * best.length)];
}

/** Position of a random draw by weight; -1 if no weight is above zero. */
export function drawWeighted(weights: readonly number[], random: () => number): number {
  let left = random() * weights.reduce((sum, weight) => sum + weight, 0);
  let last = -1;
  for (const [index, weight] of weights.entries()) {
    if (weight <= 0) continue;
    last = index;
    left -= weight;
    if (left < 0) break;
  }
  return last;
}

/** How slowly jobs raise the cost of the node. */
function capacityOf({ node: { cpus, speed, loadWeight } }: Judgement): number {
  return (cpus * speed) / loadWeight;
}

function* slotsToLookAt({ state, wishes }: Judge, random: () => number): Generator<number> {
  const { nodes, slotOfName } = state.roster;
  if (wishes.only.length > 0) {
    for (const name of new Set(wishes.only)) {
      const slot = slotOfName.get(name);
      if (slot !== undefined) yield slot;
    }
    return;
  }
  const leap = nodes.length % LEAP === 0 ? 1 : LEAP;
  let slot = Math.floor(random() * nodes.length);
  for (let count = 0; count < nodes.length; count += 1) {
    yield slot;
    slot = (slot + leap) % nodes.length;
  }
}
