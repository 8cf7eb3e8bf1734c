/**
 * What clients of this daemon wait for. It names their requests to the nodes that have what they need
 * (WANT), at once and then each tick. One offer is accepted, and the others are declined.
 */
import { formatDuration } from '../text/quantity.ts';
import { sendPacket } from '../gossip/send.ts';
import type { Context, DaemonState } from '../daemon-state.ts';
import type { GrantedGpu } from '../gpus.ts';
import { registerEnd, registerJob } from '../jobs/job-registry.ts';
import { placeJob, refuse } from '../placement/responses.ts';
import { keepOfferReport } from '../placement/explain.ts';
import type { Question } from '../placement/placement-state.ts';
import { encodeTickets, TICKETS_MAX } from '../wire/queue-packets.ts';
import type { Wishes } from '../wire/constraints.ts';
import { canServe, describeKind, findLack, judgeForWait, kindOf, type Kinds } from './capacity.ts';
import { acceptOffer, addOffer, declineOffer, findBestOffer } from './offers.ts';
import { receiveTickets } from './node-queue.ts';
import { describeNeed, describeWait } from './pending-reasons.ts';
import { isLarge, needOf, type Ticket } from './resource-request.ts';
import type { WaitingRequest } from './queue-state.ts';

/** In a large cluster, each tick goes to so many of the nodes that could serve a request. */
const NODES_MAX = 32;
/** The other tickets are for further kinds of requests, which may fit where the oldest do not. */
const OLDEST_MAX = TICKETS_MAX - 24;
/** Agents notice within a second that their daemon has restarted. */
const LEARN_MS = 10_000;

/**
 * Whether the nodes decide who is next. If nobody waits, a command that holds nothing is placed as if it did not wait,
 * which takes a fraction of the packets. It waits only if that finds no free CPU.
 */
export function mustQueue({ requests }: DaemonState, { wait, isHeld }: Wishes): boolean {
  return wait !== undefined && (wait.gpus > 0 || isHeld || requests.size > 0);
}

export function beginRequest(context: Context, question: Question): void {
  const { state, nowMs, effects } = context;
  const { client, id, wishes, label } = question;
  const lack = findLack(context, question);
  if (lack !== undefined) {
    refuse(context, question, lack);
    return;
  }
  const { waitedMs = 0, limitMs = Infinity } = wishes.wait ?? {};
  state.lastJob += 1;
  const job = state.lastJob;
  const sinceMs = findTurn(context, client, waitedMs);
  const { places } = describeKind(context, question);
  const reason = describeWait(needOf(wishes), state.requests.size, places);
  // Also the client: its remote shell may not reach all nodes.
  const key = JSON.stringify([client, { ...wishes, wait: needOf(wishes) }]);
  // Nodes that have served a request hear of the next ones, so they need to know only one of each kind.
  const isKnown =
    state.requests.size > TICKETS_MAX ||
    [...state.requests.values()].some((request) => request.key === key);
  state.requests.set(job, {
    question,
    key,
    job,
    sinceMs,
    untilMs: nowMs - waitedMs + limitMs,
    claimed: undefined,
    reason,
    offers: new Map(),
    chooseMs: Infinity,
  });
  state.clients.get(client)?.jobs.add(job);
  registerJob(state.register, { job, node: '', cpus: wishes.cpus, placedMs: sinceMs }, label);
  effects.push({ type: 'reply', client, reply: { op: 'waiting', id, job, reason } });
  if (!isKnown) tellNodes(context, new Map());
}

/**
 * Since when the request counts as waiting. Clients could say anything, so they are believed only while a
 * new daemon learns who waits. A job that was not started gives its turn to the next request of its client.
 */
function findTurn({ state, nowMs }: Context, client: number, waitedMs: number): number {
  if (nowMs - state.startedMs < LEARN_MS) return nowMs - waitedMs;
  return (waitedMs > 0 && state.clients.get(client)!.turns.shift()) || nowMs;
}

/** The client is gone, or does not wait any longer. False: there is no such request. */
export function withdraw(context: Context, client: number, job: number): boolean {
  const request = context.state.requests.get(job);
  if (request?.question.client !== client) return false;
  end(context, request, 'the request was withdrawn');
  return true;
}

/** A node has reserved something for a request. */
export function receiveOffer(
  context: Context,
  slot: number,
  job: number,
  gpus: readonly GrantedGpu[],
): void {
  const { state, nowMs } = context;
  const { id: node } = state.roster.nodes[slot]!;
  const request = state.requests.get(job);
  if (request) addOffer(request, node, gpus, nowMs);
  else if (state.jobs.get(job)?.node !== node) declineOffer(context, node, job);
  chooseOffers(context);
  // So that the node knows who is next.
  tellNode(context, slot);
}

/** Places the requests whose offers have all come. */
export function chooseOffers(context: Context): void {
  const { state, nowMs } = context;
  for (const request of state.requests.values()) {
    if (request.chooseMs > nowMs) continue;
    const best = findBestOffer(state, request);
    place(context, request, best);
    for (const node of request.offers.keys()) {
      if (node !== best) declineOffer(context, node, request.job);
    }
  }
}

function place(context: Context, request: WaitingRequest, node: number): void {
  const { state, effects } = context;
  const { question, job } = request;
  const { client, id } = question;
  const slot = state.roster.slotOfId.get(node)!;
  state.requests.delete(job);
  acceptOffer(context, node, request);
  state.counters.placements += 1;
  const placement = placeJob(context, question, slot, job, request.sinceMs);
  keepOfferReport(context, question, slot, job);
  const gpus = request.offers.get(node)!;
  const granted = gpus.length > 0 && { gpus };
  const reply = { op: 'placed', id, ...placement, ...granted } as const;
  effects.push({ type: 'reply', client, reply });
}

/** Names the requests again, and tells clients how their wait goes on. Call this in each tick. */
export function restateRequests(context: Context): void {
  const kinds: Kinds = new Map();
  tellNodes(context, kinds);
  reportWaits(context, kinds);
}

/** Names the requests to the nodes that could serve them. */
function tellNodes(context: Context, kinds: Kinds): void {
  const { state, random } = context;
  if (state.requests.size === 0 && state.toldOfRequests.size === 0) return;
  const wanted = new Set<number>();
  for (const request of state.requests.values()) kindOf(context, kinds, request);
  for (const { slots } of kinds.values()) {
    for (const slot of draw(slots, NODES_MAX, random)) wanted.add(slot);
  }
  for (const id of claimNodes(context, kinds)) wanted.add(state.roster.slotOfId.get(id)!);
  for (const id of state.toldOfRequests) {
    const slot = state.roster.slotOfId.get(id);
    if (slot === undefined) state.toldOfRequests.delete(id);
    else wanted.add(slot);
  }
  for (const slot of wanted) tellNode(context, slot);
}

/** Refuses requests whose time is over, and says what has changed for the others. */
export function expireRequests(context: Context): void {
  const { state, nowMs } = context;
  for (const request of state.requests.values()) {
    if (request.untilMs > nowMs) continue;
    const { wishes } = request.question;
    const limit = formatDuration(wishes.wait!.limitMs!);
    const need = describeNeed(needOf(wishes));
    end(context, request, `gave up after ${limit}: no node had ${need} free`);
  }
}

/**
 * Tells clients how their wait goes on, if that has changed. Whoever was accepted once goes on waiting, though
 * no node has the GPUs for a while: a driver may be updated, or a machine may start again.
 */
function reportWaits(context: Context, kinds: Kinds): void {
  const { state, effects } = context;
  let ahead = 0;
  for (const request of state.requests.values()) {
    const { question, job } = request;
    const { client, id, wishes } = question;
    // Whoever waits for a CPU waits for a short time, and there may be hundreds.
    if (wishes.wait?.gpus === 0) continue;
    const reason = describeWait(needOf(wishes), ahead, kindOf(context, kinds, request).places);
    ahead += 1;
    if (reason === request.reason) continue;
    request.reason = reason;
    effects.push({ type: 'reply', client, reply: { op: 'waiting', id, job, reason } });
  }
}

export function nextRequestDeadline(requests: ReadonlyMap<number, WaitingRequest>): number {
  let deadlineMs = Infinity;
  for (const { untilMs, chooseMs } of requests.values()) {
    deadlineMs = Math.min(deadlineMs, untilMs, chooseMs);
  }
  return deadlineMs;
}

function end(context: Context, { job, question, offers }: WaitingRequest, reason: string): void {
  const { state, nowMs } = context;
  state.requests.delete(job);
  state.clients.get(question.client)?.jobs.delete(job);
  for (const node of offers.keys()) declineOffer(context, node, job);
  registerEnd(state.register, job, 'not started', nowMs);
  refuse(context, question, reason);
}

/** Names the oldest requests that this node could serve, or says that there is none. */
function tellNode(context: Context, slot: number): void {
  const { state, nowMs } = context;
  const { id } = state.roster.nodes[slot]!;
  const answers = new Map<string, boolean>();
  const tickets: Ticket[] = [];
  for (const { question, key, job, sinceMs, claimed } of state.requests.values()) {
    if (tickets.length === TICKETS_MAX) break;
    if (tickets.length >= OLDEST_MAX && answers.has(key)) continue;
    const need = needOf(question.wishes);
    const isServed = answers.get(key) ?? canServe(judgeForWait(context, question), slot, need);
    answers.set(key, isServed);
    if (!isServed) continue;
    tickets.push({ job, need, waitedMs: nowMs - sinceMs, isClaim: claimed === id });
  }
  if (tickets.length === 0) state.toldOfRequests.delete(id);
  else state.toldOfRequests.add(id);
  if (slot === state.selfSlot) receiveTickets(context, id, tickets);
  else sendPacket(context, id, { type: 'want', list: encodeTickets(tickets) });
}

/**
 * Several releases may have to be collected for a large request, so one node does that. Returns the ids of
 * these nodes.
 */
function claimNodes(context: Context, kinds: Kinds): Iterable<number> {
  const { roster, requests } = context.state;
  const claims = new Map<number, number>();
  const add = (id: number): unknown => claims.set(id, (claims.get(id) ?? 0) + 1);
  const open: WaitingRequest[] = [];
  for (const request of requests.values()) {
    const { slots, emptiest } = kindOf(context, kinds, request);
    if (emptiest !== undefined) request.claimed = roster.nodes[emptiest]!.id;
    else if (!isLarge(needOf(request.question.wishes))) continue;
    const slot = request.claimed === undefined ? undefined : roster.slotOfId.get(request.claimed);
    if (slot !== undefined && slots.includes(slot)) add(request.claimed!);
    else open.push(request);
  }
  for (const request of open) {
    const ids = kindOf(context, kinds, request).slots.map((slot) => roster.nodes[slot]!.id);
    const [first] = ids.toSorted((a, b) => (claims.get(a) ?? 0) - (claims.get(b) ?? 0));
    request.claimed = first;
    if (first !== undefined) add(first);
  }
  return claims.keys();
}

function draw(slots: readonly number[], count: number, random: () => number): readonly number[] {
  const left = [...slots];
  while (left.length > count) left.splice(Math.floor(random() * left.length), 1);
  return left;
}
