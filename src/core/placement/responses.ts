/** What clients are told: the node of a job, the best node, all nodes, or why there is none. */
import type { Context, DaemonState } from '../daemon-state.ts';
import { registerJob } from '../jobs/job-registry.ts';
import { shareOf } from '../load/reservation-table.ts';
import { gpusOf } from '../queue/free-resources.ts';
import type { NodeView, NodeViewState, Placement } from '../wire/control.ts';
import { decodeVersion } from '../wire/packet.ts';
import type { Wishes } from '../wire/constraints.ts';
import { findCheapest, judgeNodes } from './candidates.ts';
import { createJudge, describeObstacle, type Judge, judgeNode } from './evaluate.ts';
import type { Judgement, Question } from './placement-state.ts';

/** The job belongs to the client from now on. */
export function placeJob(
  { state, nowMs: placedMs }: Context,
  { client, wishes, label }: Omit<Question, 'id'>,
  slot: number,
  job: number,
  waitingSinceMs?: number,
): Placement {
  const { id: node, name, destination, nice } = state.roster.nodes[slot]!;
  state.clients.get(client)?.jobs.add(job);
  state.jobs.set(job, { client, node, ...shareOf(wishes), waitingSinceMs });
  registerJob(state.register, { job, node: name, cpus: wishes.cpus, placedMs }, label);
  return {
    job,
    node: name,
    destination,
    here: slot === state.selfSlot,
    ...(nice !== undefined && { nice }),
  };
}

export function refuse(
  { state, effects }: Context,
  { client, id }: Pick<Question, 'client' | 'id'>,
  reason: string,
): void {
  state.counters.refusals += 1;
  effects.push({ type: 'reply', client, reply: { op: 'refused', id, reason } });
}

/** How many nodes a refusal names. */
const REASONS_MAX = 8;

export function explainRefusal({ state, nowMs }: Context, question: Question): string {
  const nodes = listNodes(state, question, nowMs);
  const reasons = nodes.slice(0, REASONS_MAX).map(({ name, note }) => `${name} ${note}`);
  const more = nodes.length > REASONS_MAX ? ', ...' : '';
  return `no node can take the command: ${reasons.join(', ')}${more}`;
}

/** The "small time" of the original, whose length is not known. */
const VIRTUAL_LOAD_MS = 5000;
/** With so many, all nodes look full anyway. */
const PROMISES_MAX = 4096;

/**
 * Names the best node for a client that does not say what it does there. As in the original, the node then
 * seems busier for a while, to this daemon alone. So whoever can reach the port misleads no other daemon.
 */
export function nameBest(context: Context, question: Question): void {
  const { state, nowMs, random, effects } = context;
  const { client, id, wishes } = question;
  const judge = createJudge(state, question, nowMs);
  const best = findCheapest(judgeNodes(judge, random), random);
  if (!best) {
    refuse(context, question, explainRefusal(context, question));
    return;
  }
  state.counters.placements += 1;
  effects.push({ type: 'reply', client, reply: { op: 'best', id, node: viewNode(judge, best) } });
  if (state.promises.size >= PROMISES_MAX) return;
  const { cpus, memoryBytes } = wishes;
  const node = state.roster.nodes[best.slot]!.id;
  const nonce = Math.floor(random() * 2 ** 32);
  state.promises.set(nonce, { node, cpus, memoryBytes, untilMs: nowMs + VIRTUAL_LOAD_MS });
}

/** Every node, best first: first the normal ones, then last resorts, then those that cannot be chosen. */
export function listNodes(
  state: DaemonState,
  question: { readonly client: number; readonly wishes: Wishes },
  nowMs: number,
): NodeView[] {
  const judge = createJudge(state, question, nowMs);
  const rank = ({ exclusion, lastResort }: Judgement): number =>
    exclusion !== undefined ? 2 : lastResort !== undefined ? 1 : 0;
  return state.roster.nodes
    .map((_, slot) => judgeNode(judge, slot))
    .sort((a, b) => rank(a) - rank(b) || compareCosts(a, b))
    .map((judgement) => viewNode(judge, judgement));
}

function compareCosts(a: Judgement, b: Judgement): number {
  if (a.cost !== b.cost) return a.cost - b.cost;
  return a.node.name < b.node.name ? -1 : 1;
}

function viewNode(judge: Judge, judgement: Judgement): NodeView {
  const { state, wishes } = judge;
  const { slot, node, cost, exclusion } = judgement;
  const { name, load, loadavg, cpus, freeBytes, totalBytes, jobs, self } = node;
  const isUsable = exclusion === undefined;
  const version = decodeVersion(self ? state.version : state.table.versions[slot]!);
  const gpus = gpusOf(state, slot);
  const route = state.routeOf?.(state.roster.nodes[slot]!.id);
  return {
    name,
    state: stateOf(judgement),
    destination: state.roster.nodes[slot]!.destination,
    load,
    loadavg,
    cpus,
    freeBytes,
    totalBytes,
    jobs,
    loadWeight: node.loadWeight,
    memoryWeight: node.memoryWeight,
    ageSeconds: node.ageMs / 1000,
    cost: isUsable ? cost : null,
    ...(isUsable && state.policy.terms && { terms: state.policy.terms(node, wishes) }),
    self,
    ...(route && { route }),
    ...(version !== undefined && { version }),
    ...(gpus.length > 0 && { gpus }),
    note: describeObstacle(judge, judgement),
  };
}

function stateOf({ exclusion, lastResort }: Judgement): NodeViewState {
  if (exclusion === 'never-heard') return 'unknown';
  if (exclusion === 'stale') return 'silent';
  if (exclusion === 'unreachable') return 'unreachable';
  if (lastResort === 'draining') return 'draining';
  return lastResort === undefined || lastResort === 'unanswered' ? 'ok' : 'low-memory';
}
