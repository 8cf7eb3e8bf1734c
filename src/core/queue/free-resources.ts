/** What is free on a node, and what a request takes of it. */
import type { DaemonState } from '../daemon-state.ts';
import {
  type Gpu,
  type GrantedGpu,
  hasOnlyJobs,
  MEBIBYTE,
  type OwnGpu,
  spareBytes,
} from '../gpus.ts';
import { ownRecord } from '../load/local-load.ts';
import { RECORD_BYTES, recordTotalBytes } from '../wire/load-report.ts';
import type { Need } from './resource-request.ts';

/**
 * So many processes more than CPUs keep the CPUs busy while others wait for files or start, as with
 * `make -j$(($(nproc) + 1))`.
 */
const SPARE_CPUS = 1;

interface Room {
  cpus: number;
  /** Of these there is none to spare. */
  unheldCpus: number;
  memoryBytes: number;
  /** The smallest first, so that the large ones stay for those who need them. */
  gpus: readonly OwnGpu[];
  /** The ids of those that give no new parts. */
  readonly closed: Set<string>;
}

export function roomOf(state: DaemonState, nowMs: number): Room {
  const { cpus, load, freeBytes, totalBytes } = ownRecord(state, nowMs);
  return {
    cpus: Math.ceil(cpus) + SPARE_CPUS - load,
    unheldCpus: Math.ceil(cpus) - state.ledger.heldCpus,
    memoryBytes: freeBytes,
    gpus: ownGpus(state)
      .map((gpu) => withSize(gpu, totalBytes))
      .toSorted((a, b) => a.totalBytes - b.totalBytes || a.index - b.index),
    closed: new Set(),
  };
}

/** The GPUs of a node, as this daemon knows them. */
export function gpusOf(state: DaemonState, slot: number): readonly Gpu[] {
  if (slot === state.selfSlot) return ownGpus(state);
  return state.gpus.get(state.roster.nodes[slot]!.id) ?? [];
}

/** The same, but a GPU that uses the memory of its host has the size of that. */
export function sizedGpusOf(state: DaemonState, slot: number): readonly Gpu[] {
  const hostBytes =
    slot === state.selfSlot
      ? state.measurement.totalBytes
      : recordTotalBytes(state.table.records, slot * RECORD_BYTES);
  return gpusOf(state, slot).map((gpu) => withSize(gpu, hostBytes));
}

function withSize<Kind extends Gpu>(gpu: Kind, hostBytes: number): Kind {
  return gpu.totalBytes > 0 ? gpu : { ...gpu, totalBytes: hostBytes };
}

/**
 * The GPUs of this node. Those of a job that is about to start are taken. Later its lock shows that,
 * which ends with the job whatever this daemon knows. A job may have ended because another cluster has the
 * GPU, so the next sample decides whether it is free.
 */
export function ownGpus({ measurement, ledger, estimate }: DaemonState): readonly OwnGpu[] {
  const { gpus = [] } = measurement;
  if (ledger.withGpus.size === 0) return gpus;
  const unsampled = [...ledger.withGpus].filter(
    ({ startedMs = Infinity, hasEnded }) => hasEnded || startedMs >= estimate.sampledMs,
  );
  return unsampled.flatMap((entry) => entry.gpus ?? []).reduce(book, gpus);
}

function book(gpus: readonly OwnGpu[], { id, part }: GrantedGpu): readonly OwnGpu[] {
  return gpus.map((gpu) => {
    if (gpu.id !== id || !['free', 'shared', 'used'].includes(gpu.state)) return gpu;
    if (!part) return { ...gpu, state: 'taken' };
    return { ...gpu, state: 'shared', partBytes: gpu.partBytes + part.bytes };
  });
}

/**
 * The GPUs that the request would get; undefined: it does not fit. A program on a GPU often keeps
 * several CPUs busy, so busy CPUs keep no GPU idle.
 */
export function fit(room: Room, need: Need): readonly GrantedGpu[] | undefined {
  // Rounded, or one process that never rests would keep out a job that holds all CPUs.
  const cpus = need.isHeld ? Math.min(Math.round(room.cpus), room.unheldCpus) : room.cpus;
  if (need.gpus === 0 && need.cpus > cpus) return undefined;
  if (need.memoryBytes > room.memoryBytes) return undefined;
  const gpus = chooseGpus(room, need);
  return gpus.length === need.gpus ? gpus : undefined;
}

/** Subtracts what a request gets, or what is kept for it although it does not fit yet. */
export function subtract(room: Room, need: Need, gpus: readonly GrantedGpu[] | undefined): void {
  const taken = gpus ?? chooseGpus(room, need);
  if (need.gpus === 0) room.cpus -= need.cpus;
  if (need.isHeld) room.unheldCpus -= need.cpus;
  room.memoryBytes -= need.memoryBytes;
  room.gpus = taken.reduce(book, room.gpus);
  closeShared(room, need, need.gpus - taken.length);
}

/** So many shared GPUs give no new parts, so that their jobs make room for the request. */
export function closeShared(room: Room, need: Need, count: number): void {
  for (const { id } of listEmptiest(room.gpus, need).slice(0, count)) room.closed.add(id);
}

/**
 * The shared GPUs that will have room for the request when their jobs end, the emptiest first. A closed GPU only gets
 * emptier, so all requests agree on the same one, and the others stay open.
 */
export function listEmptiest<Kind extends Gpu>(gpus: readonly Kind[], need: Need): Kind[] {
  const isEnough = (gpu: Gpu): boolean =>
    need.isPart
      ? gpu.totalBytes - gpu.outsideBytes >= need.gpuMemoryBytes
      : gpu.totalBytes >= need.gpuMemoryBytes && hasOnlyJobs(gpu);
  return gpus
    .filter((gpu) => gpu.state === 'shared' && isEnough(gpu))
    .toSorted((a, b) => a.partBytes - b.partBytes);
}

/** As many as there are, if they are too few. */
function chooseGpus({ gpus, closed }: Room, need: Need): readonly GrantedGpu[] {
  if (!need.isPart) {
    return gpus
      .filter(({ state, totalBytes }) => state === 'free' && totalBytes >= need.gpuMemoryBytes)
      .slice(0, need.gpus);
  }
  const bytes = Math.max(1, Math.ceil(need.gpuMemoryBytes / MEBIBYTE)) * MEBIBYTE;
  return gpus
    .filter((gpu) => !closed.has(gpu.id) && spareBytes(gpu) >= bytes)
    .toSorted((a, b) => costOfPart(a) - costOfPart(b))
    .slice(0, 1)
    .map(({ index, kind, id, totalBytes }) => {
      return { index, kind, id, part: { bytes, ofBytes: totalBytes - (totalBytes % MEBIBYTE) } };
    });
}

/**
 * A part goes to the fullest GPU, so that others stay whole. One that somebody uses without dsh comes last, since
 * nobody knows how much that program will need.
 */
export function costOfPart(gpu: Gpu): number {
  return spareBytes(gpu) + (hasOnlyJobs(gpu) ? 0 : 2 ** 50);
}
