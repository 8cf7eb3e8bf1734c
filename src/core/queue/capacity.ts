/** Which nodes have what a request needs, whether it is free or not. */
import type { Context, DaemonState } from '../daemon-state.ts';
import { TICK_MS } from '../gossip/table.ts';
import type { Gpu } from '../gpus.ts';
import { explainRefusal } from '../placement/responses.ts';
import type { Question } from '../placement/placement-state.ts';
import { createJudge, findUserExclusion, type Judge, judgeNode } from '../placement/evaluate.ts';
import {
  HAS_GPUS,
  RECORD_BYTES,
  recordCpus,
  recordFlags,
  recordId,
  recordTotalBytes,
} from '../wire/load-report.ts';
import { describeNeed, describePlaces } from './pending-reasons.ts';
import { listEmptiest, sizedGpusOf } from './free-resources.ts';
import { type Need, needOf } from './resource-request.ts';
import type { WaitingRequest } from './queue-state.ts';

/** After so many ticks, daemons that have started know their GPUs. */
const ACQUAINTED_TICKS = 3;
/** Machines that are switched on together start within this time of each other. */
const BOOT_MS = 300_000;

/** The node can be reached, takes jobs, and has what is needed. */
export function canServe(judge: Judge, slot: number, need: Need): boolean {
  const { exclusion, lastResort } = judgeNode(judge, slot);
  // Users drain their machine to have it for themselves.
  const isDraining =
    slot === judge.state.selfSlot ? judge.state.draining : lastResort === 'draining';
  const isOpen = exclusion === undefined && !isDraining;
  return isOpen && hasCapacity(judge.state, slot, need);
}

/** Why no node could ever serve the request; undefined: one can, or may. */
export function findLack(context: Context, question: Question): string | undefined {
  const { state, nowMs } = context;
  const { wishes } = question;
  const ageMs = nowMs - state.startedMs;
  const need = needOf(wishes);
  if (need.gpus > 0 && ageMs < ACQUAINTED_TICKS * TICK_MS) return undefined;
  const { nodes } = state.roster;
  const allowed = nodes
    .map((_, slot) => slot)
    .filter((slot) => findUserExclusion(wishes, nodes[slot]!.name) === undefined);
  const heard = allowed.filter((slot) => wasHeard(state, slot));
  if (heard.some((slot) => hasCapacity(state, slot, need))) return undefined;
  // The others may still start.
  if (heard.length < allowed.length && ageMs < BOOT_MS) return undefined;
  if (heard.length === 0) return explainRefusal(context, question);
  const place = wishes.only.length > 0 ? wishes.only.join(' or ') : 'any node';
  return `${describeNeed(need)}: more than ${place} has`;
}

/** Free memory does not count here: the node waits until it has enough. */
export function judgeForWait({ state, nowMs }: Context, { client, wishes }: Question): Judge {
  return createJudge(state, { client, wishes: { ...wishes, memoryBytes: 0 } }, nowMs);
}

/** Since this daemon has started. */
function wasHeard({ selfSlot, table }: DaemonState, slot: number): boolean {
  return slot === selfSlot || recordId(table.records, slot * RECORD_BYTES) !== 0;
}

/** What a node has does not change while it is silent, so its last record counts, however old it is. */
function hasCapacity(state: DaemonState, slot: number, need: Need): boolean {
  const { measurement, roster, selfSlot } = state;
  const { records } = state.table;
  const at = slot * RECORD_BYTES;
  const isSelf = slot === selfSlot;
  const cpus = roster.nodes[slot]!.cpus ?? (isSelf ? measurement.cpus : recordCpus(records, at));
  const totalBytes = isSelf ? measurement.totalBytes : recordTotalBytes(records, at);
  if (need.cpus > Math.ceil(cpus) || need.memoryBytes > totalBytes) return false;
  const gpus = sizedGpusOf(state, slot);
  // In a large cluster, a node may send its list only when it is asked.
  if (!isSelf && gpus.length === 0 && (recordFlags(records, at) & HAS_GPUS) !== 0) return true;
  const isEnough = (gpu: Gpu): boolean =>
    gpu.state !== 'unusable' && gpu.totalBytes >= need.gpuMemoryBytes;
  return gpus.filter(isEnough).length >= need.gpus;
}

/** What is the same for all requests with one key. Thousands may wait, but they are of few kinds. */
export interface Kind {
  /** The nodes that could serve them. */
  readonly slots: readonly number[];
  /** Where GPUs are free, as text. */
  readonly places: string;
  /** If they need one GPU: the node whose shared GPU is nearest to having room. */
  readonly emptiest?: number | undefined;
}

/** By key, for one moment. */
export type Kinds = Map<string, Kind>;

export function kindOf(context: Context, kinds: Kinds, { key, question }: WaitingRequest): Kind {
  const kind = kinds.get(key) ?? describeKind(context, question);
  kinds.set(key, kind);
  return kind;
}

export function describeKind(context: Context, question: Question): Kind {
  const { state } = context;
  const judge = judgeForWait(context, question);
  const need = needOf(question.wishes);
  const slots = state.roster.nodes
    .map((_, slot) => slot)
    .filter((slot) => canServe(judge, slot, need));
  if (need.gpus === 0) return { slots, places: '' };
  const gpus = slots.flatMap((slot) => sizedGpusOf(state, slot).map((gpu) => ({ ...gpu, slot })));
  const emptiest = need.gpus === 1 ? listEmptiest(gpus, need)[0]?.slot : undefined;
  return { slots, places: describePlaces(context, slots, need), emptiest };
}
