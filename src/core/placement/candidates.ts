/**
 * Samples the nodes to evaluate for a job, and draws the shortlist of nodes to probe (ask for their
 * current load).
 *
 * A node is _eligible_ if its cost is finite. It is _preferred_ if it is also not a _last resort_,
 * such as a node that is draining or low on memory. The _candidates_ for a job are the preferred
 * nodes or, if there are none, the eligible nodes. Messages and JSON output call the candidates
 * "usable".
 */
import { type EvaluationContext, evaluateNode } from './evaluate.ts';
import type { Evaluation } from '../state/placement-state.ts';

/**
 * The minimum size of the new sample of nodes that each placement evaluates in a large cluster. The
 * best of a few hundred random nodes is nearly as good as the best of all, and the work does not
 * grow with the cluster.
 */
const SAMPLE_MIN = 256;
/** How many preferred nodes sampling must find before it stops. */
const PREFERRED_MIN = 64;
/**
 * The step between sampled node indexes. Neighbors in the cluster file are often alike, so the
 * sample skips ahead. The step is a prime number, so that repeated steps eventually reach every
 * node.
 */
const STRIDE = 7919;
/**
 * How many nodes are drawn for the shortlist. Half are the cheapest, and half are drawn at random,
 * in proportion to `weightedCpusOf`.
 */
const SHORTLIST_SIZE = 6;

/**
 * Evaluates nodes by their last load reports. If the job is restricted to certain nodes
 * (`constraints.only`), evaluates those. Otherwise, evaluates a sample of the cluster, and the warm
 * nodes.
 */
export function evaluateNodes(
  evaluationContext: EvaluationContext,
  random: () => number,
): Evaluation[] {
  const evaluations: Evaluation[] = [];
  let preferredCount = 0;
  for (const nodeIndex of sampleNodes(evaluationContext, random)) {
    if (evaluations.length >= SAMPLE_MIN && preferredCount >= PREFERRED_MIN) {
      return [...evaluations, ...evaluateMissedWarmNodes(evaluationContext, evaluations)];
    }
    const evaluation = evaluateNode(evaluationContext, nodeIndex);
    evaluations.push(evaluation);
    if (evaluation.cost < Infinity && evaluation.lastResort === undefined) preferredCount += 1;
  }
  return evaluations;
}

function evaluateMissedWarmNodes(
  evaluationContext: EvaluationContext,
  sample: readonly Evaluation[],
): Evaluation[] {
  const missed = new Set(evaluationContext.warmNodes);
  for (const { node } of sample) missed.delete(node.name);
  return [...missed].flatMap((name) => {
    const nodeIndex = evaluationContext.state.roster.indexByName.get(name);
    return nodeIndex === undefined ? [] : evaluateNode(evaluationContext, nodeIndex);
  });
}

/**
 * Returns the candidates: the preferred nodes, or all eligible nodes if none is preferred. A last
 * resort, such as a draining node, is therefore a candidate only if no other kind of node is
 * eligible.
 */
export function selectCandidates(evaluations: readonly Evaluation[]): readonly Evaluation[] {
  const eligible = evaluations.filter(({ cost }) => cost < Infinity);
  const preferred = eligible.filter(({ lastResort }) => lastResort === undefined);
  return preferred.length > 0 ? preferred : eligible;
}

/**
 * Draws the shortlist of nodes to probe. If every daemon probed only the cheapest nodes, all
 * daemons would converge on the same few nodes, while a purely random draw would miss large idle
 * nodes.
 *
 * @see "How a node is chosen" in docs/internals/placement.md.
 */
export function drawShortlist(
  candidates: readonly Evaluation[],
  random: () => number,
): Evaluation[] {
  const remaining = [...candidates];
  const drawn: Evaluation[] = [];
  while (remaining.length > 0 && drawn.length < SHORTLIST_SIZE) {
    const next =
      drawn.length < SHORTLIST_SIZE / 2
        ? findCheapest(remaining, random)!
        : remaining[drawWeighted(remaining.map(weightedCpusOf), random)]!;
    remaining.splice(remaining.indexOf(next), 1);
    drawn.push(next);
  }
  return drawn;
}

/**
 * Returns the candidate with the lowest cost, or undefined if no node is eligible. The node at
 * `tieWinnerIndex` wins a tie. Other ties are broken at random, so that equal nodes share the work.
 */
export function findCheapest(
  evaluations: readonly Evaluation[],
  random: () => number,
  tieWinnerIndex?: number,
): Evaluation | undefined {
  const candidates = selectCandidates(evaluations);
  const minCost = candidates.reduce((cost, node) => Math.min(cost, node.cost), Infinity);
  const best = candidates.filter(({ cost }) => cost === minCost);
  return (
    best.find(({ nodeIndex }) => nodeIndex === tieWinnerIndex) ??
    best[Math.floor(random() * best.length)]
  );
}

/** Orders evaluations, cheapest first. */
export function byCost(a: Evaluation, b: Evaluation): number {
  return a.cost - b.cost;
}

/** Returns whether `node` is a preferred node that `findCheapest` would choose over `other`. */
export function ranksBefore(node: Evaluation, other: Evaluation): boolean {
  return (
    node.lastResort === undefined &&
    node.cost < (other.lastResort === undefined ? other.cost : Infinity)
  );
}

/**
 * Draws an index with probability proportional to its weight. Returns -1 if no weight is positive.
 */
export function drawWeighted(weights: readonly number[], random: () => number): number {
  let remaining = random() * weights.reduce((sum, weight) => sum + weight, 0);
  let last = -1;
  for (const [index, weight] of weights.entries()) {
    if (weight <= 0) continue;
    last = index;
    remaining -= weight;
    if (remaining < 0) break;
  }
  return last;
}

/**
 * Returns the node's CPU count, multiplied by its speed and divided by its load weight. The higher
 * the result, the less one more job raises the node's cost.
 */
function weightedCpusOf({ node: { cpus, speed, loadWeight } }: Evaluation): number {
  return (cpus * speed) / loadWeight;
}

function* sampleNodes(
  { state, constraints }: EvaluationContext,
  random: () => number,
): Generator<number> {
  const { nodes, indexByName } = state.roster;
  if (constraints.only.length > 0) {
    for (const name of new Set(constraints.only)) {
      const nodeIndex = indexByName.get(name);
      if (nodeIndex !== undefined) yield nodeIndex;
    }
    return;
  }
  const stride = nodes.length % STRIDE === 0 ? 1 : STRIDE;
  let nodeIndex = Math.floor(random() * nodes.length);
  for (let count = 0; count < nodes.length; count += 1) {
    yield nodeIndex;
    nodeIndex = (nodeIndex + stride) % nodes.length;
  }
}
