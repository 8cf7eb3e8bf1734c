/**
 * How a node is chosen for a job:
 *
 *  1. The daemon knows the load of the others from their last records, and the jobs that it has sent there since.
 *  2. Each node has a cost (`cost.ts`). The lowest wins.
 *  3. Old records mislead, so the daemon asks. It compares itself with up to six nodes (`candidates.ts`).
 *  4. It reserves a place on the cheapest one. That node's answer contains its load now. If it has a free CPU, the
 *     choice is made.
 *  5. If not, or after 4 ms, the daemon asks the others as well. It waits for 20 ms in all. If nobody who has answered
 *     has a free CPU, it waits for up to 100 ms.
 *  6. The lowest cost among the answers wins. If that is another node, the reservation moves there.
 *  7. The answer of that node shows whether other daemons were faster. If so, step 6 is repeated once.
 *
 * A node to which there is no alternative is not asked first. With `--wait`, the choice ends after step 4, and the
 * command waits if there is no free CPU. Then the nodes choose, as for `--gpus`: see `waiting/`.
 */
import type { Context } from '../daemon-state.ts';
import { sendPacket } from '../gossip/send.ts';
import { TICK_MS } from '../gossip/table.ts';
import { cancelReservation, reserve, shareOf } from '../load/reservation-table.ts';
import { explainRefusal, placeJob, refuse } from './responses.ts';
import { drawShortlist, findCheapest, judgeNodes, usableOf } from './candidates.ts';
import { keepReport } from './explain.ts';
import { createJudge, hasRoom, type Judge, judgeNode } from './evaluate.ts';
import type { Choice, Question } from './placement-state.ts';

/** The first node is asked alone for this long; on a LAN an answer takes less than 1 ms. */
const ALONE_MS = 4;
/** How long nodes may take to answer: ample on any LAN, and too short for users to notice. */
const ANSWER_MS = 20;
/** The period of the kernel's CPU quota. If a container has used up its quota, its dshd stops for so long, too. */
const PATIENCE_MS = 100;

export function beginChoice(context: Context, question: Question): void {
  const { state, nowMs, random } = context;
  const judged = judgeNodes(createJudge(state, question, nowMs), random);
  const usable = usableOf(judged);
  // This node's own metrics are always fresh, so it always takes part.
  const self = usable.find(({ node }) => node.self);
  const compared = new Set([...drawShortlist(usable, random), ...(self ? [self] : [])]);
  const first = findCheapest([...compared], random);
  const isFree = first !== undefined && hasRoom(first, question.wishes);
  if (question.wishes.wait && !isFree) {
    state.full.push(question);
    return;
  }
  if (!first) {
    refuse(context, question, explainRefusal(context, question));
    return;
  }
  const others = [...compared].filter((node) => node !== first && node !== self);
  const choice: Choice = {
    question,
    nonce: Math.floor(random() * 2 ** 32),
    judged,
    compared: [...compared].map(({ slot }) => slot),
    later: others.map(({ slot }) => slot),
    waiting: new Set(),
    answered: new Map(self && [[self.slot, 0]]),
    askedMs: nowMs,
    deadlineMs: nowMs + ALONE_MS,
    place: undefined,
    hasMoved: false,
  };
  if (usable.length === 1 || (first === self && isFree)) {
    reservePlace(context, choice, first.slot);
    answer(context, choice);
    return;
  }
  state.choices.set(choice.nonce, choice);
  if (first !== self) reservePlace(context, choice, first.slot);
  if (!isFree || others.length === 0) askOthers(context, choice);
}

/** Takes a REPLY to a probe or a reservation. Its record is in the table already. */
export function receiveAnswer(context: Context, slot: number, nonce: number): void {
  const { state, nowMs } = context;
  // The record shows the job.
  if (state.promises.get(nonce)?.node === state.roster.nodes[slot]!.id)
    state.promises.delete(nonce);
  const choice = state.choices.get(nonce);
  if (!choice?.waiting.delete(slot)) return;
  choice.answered.set(slot, nowMs - choice.askedMs);
  const isFree = hasRoom(judgeNode(judgeFor(context, choice), slot), choice.question.wishes);
  if (isFree && choice.place?.slot === slot) answer(context, choice);
  else if (choice.question.wishes.wait) leaveToQueue(context, choice);
  else if (choice.later.length > 0) askOthers(context, choice);
  else if (isFree || choice.waiting.size === 0) decide(context, choice);
}

/** Continues the choices whose deadline has passed. */
export function expireChoices(context: Context): void {
  const { state, nowMs } = context;
  for (const choice of state.choices.values()) {
    if (choice.deadlineMs > nowMs) continue;
    if (choice.question.wishes.wait) leaveToQueue(context, choice);
    else if (choice.later.length > 0) askOthers(context, choice);
    else if (isWorthWaiting(context, choice)) choice.deadlineMs = choice.askedMs + PATIENCE_MS;
    else {
      for (const slot of choice.waiting) {
        state.counters.probesMissed += 1;
        state.unanswered.add(slot);
        choice.answered.delete(slot);
      }
      decide(context, choice);
    }
  }
}

export function nextChoiceDeadline(choices: ReadonlyMap<number, Choice>): number {
  let deadlineMs = Infinity;
  for (const choice of choices.values()) deadlineMs = Math.min(deadlineMs, choice.deadlineMs);
  return deadlineMs;
}

/**
 * Cancels all choices. Call this before the slots change. Returns their questions, to be asked again with the
 * new slots.
 */
export function cancelChoices(context: Context): Question[] {
  const choices = [...context.state.choices.values()];
  for (const choice of choices) cancelPlace(context, choice);
  context.state.choices.clear();
  return choices.map(({ question }) => question);
}

/** The first node has no free CPU after all. */
function leaveToQueue(context: Context, choice: Choice): void {
  const { state } = context;
  state.choices.delete(choice.nonce);
  cancelPlace(context, choice);
  if (state.clients.has(choice.question.client)) state.full.push(choice.question);
}

function askOthers(context: Context, choice: Choice): void {
  const { nonce, later, waiting } = choice;
  for (const slot of later) {
    waiting.add(slot);
    sendPacket(context, context.state.roster.nodes[slot]!.id, { type: 'probe', nonce });
  }
  choice.later = [];
  choice.deadlineMs = choice.askedMs + ANSWER_MS;
}

/** Whether all who have answered are busy, and one of the others answered before. */
function isWorthWaiting(context: Context, choice: Choice): boolean {
  const { waiting, answered, deadlineMs, askedMs, question } = choice;
  if (deadlineMs >= askedMs + PATIENCE_MS) return false;
  if ([...waiting].every((slot) => context.state.unanswered.has(slot))) return false;
  const judge = judgeFor(context, choice);
  return ![...answered.keys()].some((slot) => hasRoom(judgeNode(judge, slot), question.wishes));
}

/** Takes the best of the nodes that have answered, or of those that were not asked. */
function decide(context: Context, choice: Choice): void {
  const { random, state, nowMs } = context;
  const { answered, judged, waiting, place } = choice;
  const judge = judgeFor(context, choice);
  const fresh = [...answered.keys()].map((slot) => judgeNode(judge, slot));
  const unasked = judged.filter(({ slot }) => !state.unanswered.has(slot));
  const best = findCheapest(fresh, random, place?.slot) ?? findCheapest(unasked, random);
  const slot = best?.slot ?? place!.slot;
  if (slot === place?.slot) {
    answer(context, choice);
    return;
  }
  cancelPlace(context, choice);
  reservePlace(context, choice, slot);
  if (slot === state.selfSlot || choice.hasMoved) {
    answer(context, choice);
    return;
  }
  choice.hasMoved = true;
  choice.askedMs = nowMs;
  choice.deadlineMs = nowMs + ANSWER_MS;
  waiting.clear();
  waiting.add(slot);
}

/** On this node at once, on others by a packet that they answer. */
function reservePlace(context: Context, choice: Choice, slot: number): void {
  const { state, nowMs } = context;
  const { nonce, question, waiting } = choice;
  const { cpus, memoryBytes } = question.wishes;
  const { id: node } = state.roster.nodes[slot]!;
  state.lastJob += 1;
  const job = state.lastJob;
  choice.place = { slot, job };
  if (slot === state.selfSlot) {
    reserve(state.ledger, { origin: node, job, ...shareOf(question.wishes) }, nowMs);
    return;
  }
  waiting.add(slot);
  state.promises.set(nonce, { node, cpus, memoryBytes, untilMs: nowMs + TICK_MS });
  sendPacket(context, node, { type: 'reserve', nonce, job, ...shareOf(question.wishes) });
}

function cancelPlace(context: Context, { place, nonce }: Choice): void {
  const { state, nowMs } = context;
  if (!place) return;
  const node = state.roster.nodes[place.slot]!.id;
  state.promises.delete(nonce);
  if (place.slot === state.selfSlot) cancelReservation(state.ledger, node, place.job, nowMs);
  else sendPacket(context, node, { type: 'ended', job: place.job });
}

function answer(context: Context, choice: Choice): void {
  const { state, effects } = context;
  const { question, nonce, place } = choice;
  const { client, id } = question;
  state.choices.delete(nonce);
  if (!state.clients.has(client)) {
    // The client disconnected before the answer.
    cancelPlace(context, choice);
    return;
  }
  state.counters.placements += 1;
  keepReport(context, choice);
  const placement = placeJob(context, question, place!.slot, place!.job);
  effects.push({ type: 'reply', client, reply: { op: 'placed', id, ...placement } });
}

function judgeFor({ state, nowMs }: Context, { question, place }: Choice): Judge {
  return createJudge(state, question, nowMs, place?.slot);
}
