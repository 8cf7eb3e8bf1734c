/** Judges a node as the place for one more job: what that costs, or why the node cannot be used. */
import type { DaemonState } from '../daemon-state.ts';
import { ageOf, lastAgeOf, type Table } from '../gossip/table.ts';
import { usableMs } from '../gossip/peers.ts';
import { ownRecord } from '../load/local-load.ts';
import { formatDuration } from '../text/quantity.ts';
import { decodeRecord, encodeRecord, type NodeRecord, RECORD_BYTES } from '../wire/load-report.ts';
import type { Wishes } from '../wire/constraints.ts';
import type { Candidate, Needs } from './cost.ts';
import {
  type Exclusion,
  exclusionNotes,
  type Judgement,
  type LastResort,
  lastResortNotes,
} from './placement-state.ts';

/** A node with a smaller share of free memory is used only if there is no other. */
const FREE_MEMORY_SHARE_MIN = 0.05;

/** What all judgements of one moment have in common. */
export interface Judge {
  readonly state: DaemonState;
  readonly wishes: Wishes;
  readonly nowMs: number;
  readonly own: NodeRecord;
  /** By node id: jobs that were sent there and that no record shows yet. */
  readonly promised: ReadonlyMap<number, Needs>;
  /** By node id: nodes that the client's remote shell could not reach, and until when they are avoided. */
  readonly unreachable: ReadonlyMap<number, { readonly untilMs: number }>;
  /** The slot where the job already has a place. It must not count against itself. */
  readonly placeSlot: number | undefined;
}

export function createJudge(
  state: DaemonState,
  { client, wishes }: { readonly client: number; readonly wishes: Wishes },
  nowMs: number,
  placeSlot?: number,
): Judge {
  return {
    state,
    wishes,
    nowMs,
    // Round this node's metrics as in a record; with more exact ones it would win or lose every tie.
    own: decodeRecord(encodeRecord(ownRecord(state, nowMs)), 0),
    promised: sumPromises(state, nowMs),
    unreachable: state.clients.get(client)?.unreachable ?? new Map(),
    placeSlot,
  };
}

export function judgeNode(judge: Judge, slot: number): Judgement {
  const { state, nowMs, wishes, own } = judge;
  const isSelf = slot === state.selfSlot;
  const record = isSelf ? own : readRecord(state.table, slot);
  const ageMs = isSelf ? nowMs - state.estimate.sampledMs : ageOf(state.table, slot, nowMs);
  const node = describeCandidate(judge, slot, record, ageMs);
  const exclusion = findExclusion(judge, slot, node);
  const lastResort = findLastResort(judge, slot, node, record);
  if (exclusion !== undefined) return { slot, node, cost: Infinity, exclusion, lastResort };
  const cost = state.policy.cost(node, wishes);
  if (Number.isFinite(cost)) return { slot, node, cost, exclusion, lastResort };
  return { slot, node, cost: Infinity, exclusion: 'policy', lastResort };
}

function readRecord({ records, known }: Table, slot: number): NodeRecord {
  return known[slot] === 1 ? decodeRecord(records, slot * RECORD_BYTES) : nothing;
}

const nothing: NodeRecord = { ...decodeRecord(new Uint8Array(RECORD_BYTES), 0), cpus: 0 };

/** Whether the node has a free CPU for the job, so that it could not run faster elsewhere. */
export function hasRoom({ node, cost, lastResort }: Judgement, { cpus }: Needs): boolean {
  return (
    cost < Infinity && lastResort === undefined && node.load + cpus <= Math.max(node.cpus, cpus)
  );
}

/** Why the node cannot be chosen, or only as a last resort; otherwise empty. */
export function describeObstacle(
  { state, nowMs, unreachable }: Judge,
  { slot, exclusion, lastResort }: Judgement,
): string {
  if (exclusion === 'never-heard' || exclusion === 'stale') {
    const ageMs = lastAgeOf(state.table, slot, nowMs);
    return ageMs === Infinity ? 'not heard from yet' : `silent for ${formatDuration(ageMs)}`;
  }
  if (exclusion !== 'unreachable') return summarizeObstacle(exclusion, lastResort);
  const { untilMs } = unreachable.get(state.roster.nodes[slot]!.id)!;
  return `${exclusionNotes.unreachable}; tried again in ${formatDuration(untilMs - nowMs)}`;
}

/** The same for several nodes, so without times. */
export function summarizeObstacle(
  exclusion: Exclusion | undefined,
  lastResort: LastResort | undefined,
): string {
  if (exclusion !== undefined) return exclusionNotes[exclusion];
  return lastResort === undefined ? '' : lastResortNotes[lastResort];
}

/** What the user said against the node. */
export function findUserExclusion({ exclude, only }: Wishes, name: string): Exclusion | undefined {
  if (exclude.length > 0 && exclude.includes(name)) return 'excluded';
  return only.length > 0 && !only.includes(name) ? 'not-named' : undefined;
}

function sumPromises({ promises }: DaemonState, nowMs: number): Map<number, Needs> {
  const sums = new Map<number, Needs>();
  for (const { node, cpus, memoryBytes, untilMs } of promises.values()) {
    if (untilMs <= nowMs) continue;
    const sum = sums.get(node) ?? { cpus: 0, memoryBytes: 0 };
    sums.set(node, { cpus: sum.cpus + cpus, memoryBytes: sum.memoryBytes + memoryBytes });
  }
  return sums;
}

function describeCandidate(
  { state, promised, placeSlot, wishes }: Judge,
  slot: number,
  record: NodeRecord,
  ageMs: number,
): Candidate {
  const { id, name, tags, speed, loadWeight, memoryWeight, cpus } = state.roster.nodes[slot]!;
  const sent = promised.get(id);
  const extraCpus = (sent?.cpus ?? 0) - (slot === placeSlot ? wishes.cpus : 0);
  const extraBytes = (sent?.memoryBytes ?? 0) - (slot === placeSlot ? wishes.memoryBytes : 0);
  return {
    name,
    tags,
    load: record.load + extraCpus,
    loadavg: record.loadavg + extraCpus,
    cpus: cpus ?? record.cpus,
    speed,
    freeBytes: record.freeBytes - extraBytes,
    totalBytes: record.totalBytes,
    jobs: record.jobs,
    loadWeight,
    memoryWeight,
    ageMs,
    self: slot === state.selfSlot,
  };
}

function findExclusion(judge: Judge, slot: number, node: Candidate): Exclusion | undefined {
  const { wishes, unreachable, nowMs, state } = judge;
  if (!node.self && state.table.known[slot] === 0) return 'never-heard';
  if (!node.self && node.ageMs > usableMs(state)) return 'stale';
  const avoided = unreachable.get(state.roster.nodes[slot]!.id);
  if (avoided && avoided.untilMs > nowMs) return 'unreachable';
  const userExclusion = findUserExclusion(wishes, node.name);
  if (userExclusion !== undefined) return userExclusion;
  return wishes.memoryBytes > node.freeBytes ? 'too-little-memory' : undefined;
}

function findLastResort(
  { state, wishes }: Judge,
  slot: number,
  { freeBytes, totalBytes }: Candidate,
  { draining, pressed }: NodeRecord,
): LastResort | undefined {
  if (state.unanswered.has(slot)) return 'unanswered';
  if (draining) return 'draining';
  if (pressed) return 'memory-pressure';
  const isLow = freeBytes - wishes.memoryBytes < FREE_MEMORY_SHARE_MIN * totalBytes;
  return isLow ? 'low-memory' : undefined;
}
