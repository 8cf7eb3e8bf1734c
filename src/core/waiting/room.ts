/** What is free on a node, and what a request takes of it. */
import type { DaemonState } from '../daemon-state.ts';
import type { Gpu, OwnGpu } from '../gpus.ts';
import { ownRecord } from '../load/own-load.ts';
import type { Need } from './ticket.ts';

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
  readonly totalBytes: number;
}

export function roomOf(state: DaemonState, nowMs: number): Room {
  const { cpus, load, freeBytes, totalBytes } = ownRecord(state, nowMs);
  return {
    cpus: Math.ceil(cpus) + SPARE_CPUS - load,
    unheldCpus: Math.ceil(cpus) - state.ledger.heldCpus,
    memoryBytes: freeBytes,
    gpus: ownGpus(state)
      .filter((gpu) => gpu.state === 'free')
      .toSorted((a, b) => a.totalBytes - b.totalBytes || a.index - b.index),
    totalBytes,
  };
}

/** The GPUs of a node, as this daemon knows them. */
export function gpusOf(state: DaemonState, slot: number): readonly Gpu[] {
  if (slot === state.selfSlot) return ownGpus(state);
  return state.gpus.get(state.roster.nodes[slot]!.id) ?? [];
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
  const reserved = new Set(unsampled.flatMap((entry) => entry.gpus ?? []));
  return gpus.map((gpu) =>
    gpu.state === 'free' && reserved.has(gpu.id) ? { ...gpu, state: 'taken' } : gpu,
  );
}

/**
 * The GPUs that the request would get; undefined: it does not fit. A program on a GPU often keeps
 * several CPUs busy, so busy CPUs keep no GPU idle.
 */
export function fit(room: Room, need: Need): readonly OwnGpu[] | undefined {
  // Rounded, or one process that never rests would keep out a job that holds all CPUs.
  const cpus = need.isHeld ? Math.min(Math.round(room.cpus), room.unheldCpus) : room.cpus;
  if (need.gpus === 0 && need.cpus > cpus) return undefined;
  if (need.memoryBytes > room.memoryBytes) return undefined;
  const gpus = chooseGpus(room, need);
  return gpus.length === need.gpus ? gpus : undefined;
}

/** Subtracts what a request gets, or what is kept for it although it does not fit yet. */
export function subtract(room: Room, need: Need, gpus: readonly OwnGpu[] | undefined): void {
  const taken = gpus ?? chooseGpus(room, need);
  if (need.gpus === 0) room.cpus -= need.cpus;
  if (need.isHeld) room.unheldCpus -= need.cpus;
  room.memoryBytes -= need.memoryBytes;
  room.gpus = room.gpus.filter((gpu) => !taken.includes(gpu));
}

/** As many as there are, if they are too few. */
function chooseGpus(room: Room, need: Need): readonly OwnGpu[] {
  return room.gpus
    .filter(({ totalBytes }) => (totalBytes || room.totalBytes) >= need.gpuMemoryBytes)
    .slice(0, need.gpus);
}
