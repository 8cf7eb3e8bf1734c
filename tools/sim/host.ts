/**
 * A node's CPUs and memory, and what /proc would show of them. All runnable threads share the
 * CPUs equally (processor sharing). While the jobs need more memory than the machine has, it is
 * ten times slower.
 */
import type { Measurement } from '../../src/core/daemon-state.ts';
import type { Agenda } from './clock.ts';

export interface MachineSpec {
  readonly cpus: number;
  /** Work per CPU and millisecond, relative to other machines. */
  readonly speed: number;
  readonly totalBytes: number;
}

export interface JobSpec {
  /**
   * CPU time of all threads together, on a CPU of speed 1. Infinity: the job runs until it is
   * killed.
   */
  readonly workMs: number;
  readonly threads: number;
  readonly memoryBytes: number;
  /** The job computes for `burstMs`, sleeps for `sleepMs`, and so on. Default: it never sleeps. */
  readonly rest?: { readonly burstMs: number; readonly sleepMs: number };
}

export interface Machine {
  readonly spec: MachineSpec;
  /** Starts a job; `onEnd` is called when its work is done, or when the machine dies. */
  start(job: JobSpec, onEnd: (how: 'done' | 'killed') => void): Run;
  kill(run: Run): void;
  /** The machine dies, and all its jobs with it. */
  killAll(): void;
  /** Threads that run or wait for a CPU. */
  runnable(): number;
  freeBytes(): number;
  isThrashing(): boolean;
  /** How often the machine began to thrash. */
  thrashings(): number;
  /** Call this regularly, because a job's memory grows with time. */
  refresh(): void;
}

export interface Run {
  readonly job: JobSpec;
  readonly startedMs: number;
  readonly onEnd: (how: 'done' | 'killed') => void;
  /** Work left after the present burst. */
  leftMs: number;
  /** The burst ends when `attained` reaches this value; undefined: the job sleeps. */
  burstEnd: number | undefined;
}

const THRASHING_SPEED = 0.1;
/** How long a job takes to reach its full memory. */
const MEMORY_RAMP_MS = 3000;
/** Share of the memory that the system itself uses. */
const BASE_SHARE = 0.1;

export function createMachine(agenda: Agenda, spec: MachineSpec): Machine {
  const state: MachineState = {
    agenda,
    spec,
    runs: new Set(),
    thrashings: 0,
    threads: 0,
    thrashing: false,
    attained: 0,
    attainedAtMs: agenda.nowMs(),
    rate: 0,
    version: 0,
  };
  return {
    spec,
    thrashings: () => state.thrashings,
    start(job, onEnd) {
      settle(state);
      const startedMs = agenda.nowMs();
      const run: Run = { job, startedMs, onEnd, leftMs: job.workMs, burstEnd: undefined };
      state.runs.add(run);
      beginBurst(state, run);
      plan(state);
      return run;
    },
    kill(run) {
      settle(state);
      drop(state, run);
      plan(state);
    },
    killAll() {
      settle(state);
      const killed = [...state.runs];
      for (const run of killed) drop(state, run);
      plan(state);
      for (const { onEnd } of killed) onEnd('killed');
    },
    runnable: () => state.threads,
    freeBytes: () => Math.max(0, spec.totalBytes * (1 - BASE_SHARE) - usedBytes(state)),
    isThrashing: () => state.thrashing,
    refresh() {
      if (isMemoryShort(state) === state.thrashing) return;
      settle(state);
      plan(state);
    },
  };
}

interface MachineState {
  readonly agenda: Agenda;
  readonly spec: MachineSpec;
  readonly runs: Set<Run>;
  thrashings: number;
  threads: number;
  thrashing: boolean;
  /** CPU time that a thread would have received if it had run since the start. */
  attained: number;
  attainedAtMs: number;
  /** By how much `attained` grows in a millisecond. */
  rate: number;
  /** Events that were planned for an older version are void. */
  version: number;
}

function beginBurst(state: MachineState, run: Run): void {
  const { workMs, rest, threads } = run.job;
  const burst = Math.min(run.leftMs, rest?.burstMs ?? workMs);
  run.leftMs -= burst;
  run.burstEnd = state.attained + burst / threads;
  state.threads += threads;
}

function endBurst(state: MachineState, run: Run): void {
  const { agenda, runs } = state;
  run.burstEnd = undefined;
  state.threads -= run.job.threads;
  const { rest } = run.job;
  if (rest && run.leftMs > 0) {
    agenda.after(rest.sleepMs, () => wake(state, run));
    return;
  }
  runs.delete(run);
  run.onEnd('done');
}

function wake(state: MachineState, run: Run): void {
  if (!state.runs.has(run)) return;
  settle(state);
  beginBurst(state, run);
  plan(state);
}

function drop(state: MachineState, run: Run): void {
  if (!state.runs.delete(run)) return;
  if (run.burstEnd !== undefined) state.threads -= run.job.threads;
}

/** Updates `attained` to the present. */
function settle(state: MachineState): void {
  const passedMs = state.agenda.nowMs() - state.attainedAtMs;
  state.attained += state.rate * passedMs;
  state.attainedAtMs += passedMs;
}

/** Sets the speed, and plans the end of the next burst. */
function plan(state: MachineState): void {
  const { agenda } = state;
  setPace(state);
  state.version += 1;
  const next = firstToEnd(state.runs);
  if (!next) return;
  const planned = state.version;
  const burstEnd = next.burstEnd!;
  const waitMs = Math.max(0, burstEnd - state.attained) / state.rate;
  agenda.after(waitMs, () => {
    if (planned !== state.version) return;
    settle(state);
    state.attained = burstEnd;
    endBurst(state, next);
    plan(state);
  });
}

function setPace(state: MachineState): void {
  const { spec, threads } = state;
  const short = isMemoryShort(state);
  if (short && !state.thrashing) state.thrashings += 1;
  state.thrashing = short;
  const share = threads > spec.cpus ? spec.cpus / threads : 1;
  state.rate = spec.speed * share * (short ? THRASHING_SPEED : 1);
}

function firstToEnd(runs: ReadonlySet<Run>): Run | undefined {
  let first: Run | undefined;
  for (const run of runs) {
    if (run.burstEnd === undefined || run.burstEnd === Infinity) continue;
    if (!first || run.burstEnd < first.burstEnd!) first = run;
  }
  return first;
}

function usedBytes({ agenda, runs }: MachineState): number {
  let bytes = 0;
  const nowMs = agenda.nowMs();
  for (const { job, startedMs } of runs) {
    if (job.memoryBytes === 0) continue;
    bytes += job.memoryBytes * Math.min(1, (nowMs - startedMs) / MEMORY_RAMP_MS);
  }
  return bytes;
}

function isMemoryShort(state: MachineState): boolean {
  return usedBytes(state) > state.spec.totalBytes * (1 - BASE_SHARE);
}

/** How often dshd reads the run queue. */
export const SAMPLE_MS = 200;
/** The kernel updates its load averages every 5 s (kernel/sched/loadavg.c). */
const LOADAVG_SAMPLES = 25;
const LOADAVG_DECAY = Math.exp(-5 / 60);
/** PSI's `full avg10`. */
const PRESSURE_DECAY = Math.exp(-SAMPLE_MS / 10_000);

interface Kernel {
  /** Call this every `SAMPLE_MS`. */
  sample(): Measurement;
}

/** `phase`, 0 to 1, shifts the kernel's 5 s interval. */
export function createKernel(machine: Machine, phase: number): Kernel {
  let samples = Math.floor(phase * LOADAVG_SAMPLES);
  let loadavg = 0;
  let memoryPressure = 0;
  return {
    sample() {
      machine.refresh();
      const runnable = machine.runnable();
      const pressed = machine.isThrashing() ? 1 : 0;
      memoryPressure = memoryPressure * PRESSURE_DECAY + pressed * (1 - PRESSURE_DECAY);
      samples += 1;
      if (samples % LOADAVG_SAMPLES === 0) {
        loadavg = loadavg * LOADAVG_DECAY + runnable * (1 - LOADAVG_DECAY);
      }
      const { cpus, totalBytes } = machine.spec;
      return {
        runnable,
        // /proc/loadavg has two decimals.
        loadavg: Math.round(loadavg * 100) / 100,
        cpus,
        freeBytes: machine.freeBytes(),
        totalBytes,
        memoryPressure,
      };
    },
  };
}
