/**
 * Models the hardware and kernel of a node: its CPUs and memory, and the values that /proc would
 * report. All runnable threads share the CPUs equally (processor sharing). While the jobs need more
 * memory than the host has, the host thrashes and runs ten times slower.
 */
import type { Measurement } from '../../src/core/state/daemon-state.ts';
import type { VirtualClock } from './clock.ts';

/** The hardware of a simulated host. */
export interface HostSpec {
  readonly cpus: number;
  /**
   * The speed of each CPU. A CPU of speed 2 does a job's work in half the time of a CPU of speed 1.
   */
  readonly speed: number;
  readonly totalBytes: number;
}

/** The resource usage of a simulated job. */
export interface JobSpec {
  /**
   * Total CPU time of all threads, on a CPU of speed 1. Infinity means that the job runs until it
   * is killed.
   */
  readonly workMs: number;
  readonly threads: number;
  readonly memoryBytes: number;
  /** Whether the job is submitted without `--mem`. */
  readonly isMemoryUndeclared?: boolean;
  /** How long the job sleeps before it computes, as when it waits for its input. */
  readonly idleMs?: number;
  /**
   * The pattern of a job that alternates between computing for `burstMs` and sleeping for
   * `sleepMs`.
   */
  readonly dutyCycle?: { readonly burstMs: number; readonly sleepMs: number };
}

/** A simulated host that runs jobs. */
export interface Host {
  readonly spec: HostSpec;
  /** Starts a job. `onExit` is called when its work is done or the host crashes. */
  start(job: JobSpec, onExit: (outcome: 'done' | 'killed') => void): RunningJob;
  kill(runningJob: RunningJob): void;
  /** Kills all jobs, as a crash would. */
  killAll(): void;
  /** Returns the number of threads that are running or waiting for a CPU. */
  runnable(): number;
  /** Returns the jobs, each with the `workMs` that it has left. No daemon can know this. */
  listRemainingWork(): JobSpec[];
  freeBytes(): number;
  isThrashing(): boolean;
  /** Returns how many times the host has started thrashing. */
  thrashingCount(): number;
  /**
   * Re-evaluates memory pressure. Must be called regularly, because a job's memory use grows over
   * time.
   */
  updateThrashing(): void;
}

/** A job that has been started on a host. */
export interface RunningJob {
  readonly job: JobSpec;
  readonly startedMs: number;
  readonly onExit: (outcome: 'done' | 'killed') => void;
  /** The work that will remain after the current _burst_, a period of computing without sleep. */
  remainingWorkMs: number;
  /**
   * The value of `HostState.attainedServiceMs` at which the current burst of computation finishes,
   * or undefined while the job sleeps.
   */
  burstEnd: number | undefined;
}

const THRASHING_SPEED = 0.1;
/** The time that a job takes to allocate all of its memory. */
const MEMORY_RAMP_MS = 3000;
/** The fraction of memory that the operating system uses. */
export const SYSTEM_MEMORY_FRACTION = 0.1;

/** Creates an idle host. */
export function createHost(clock: VirtualClock, spec: HostSpec): Host {
  const state: HostState = {
    clock,
    spec,
    runningJobs: new Set(),
    thrashingCount: 0,
    runnableThreads: 0,
    isThrashing: false,
    attainedServiceMs: 0,
    attainedAtMs: clock.nowMs(),
    rate: 0,
    version: 0,
  };
  return {
    spec,
    thrashingCount: () => state.thrashingCount,
    start(job, onExit) {
      updateAttainedService(state);
      const startedMs = clock.nowMs();
      const runningJob: RunningJob = {
        job,
        startedMs,
        onExit,
        remainingWorkMs: job.workMs,
        burstEnd: undefined,
      };
      state.runningJobs.add(runningJob);
      if (job.idleMs) clock.after(job.idleMs, () => wake(state, runningJob));
      else beginBurst(state, runningJob);
      reschedule(state);
      return runningJob;
    },
    kill(runningJob) {
      updateAttainedService(state);
      removeJob(state, runningJob);
      reschedule(state);
    },
    killAll() {
      updateAttainedService(state);
      const killed = [...state.runningJobs];
      for (const runningJob of killed) removeJob(state, runningJob);
      reschedule(state);
      for (const { onExit } of killed) onExit('killed');
    },
    runnable: () => state.runnableThreads,
    listRemainingWork() {
      updateAttainedService(state);
      return [...state.runningJobs].map(
        ({ job, remainingWorkMs, burstEnd = state.attainedServiceMs }) =>
          job.workMs === Infinity
            ? job
            : {
                ...job,
                workMs: remainingWorkMs + (burstEnd - state.attainedServiceMs) * job.threads,
              },
      );
    },
    freeBytes: () => Math.max(0, spec.totalBytes * (1 - SYSTEM_MEMORY_FRACTION) - usedBytes(state)),
    isThrashing: () => state.isThrashing,
    updateThrashing() {
      if (exceedsMemory(state) === state.isThrashing) return;
      updateAttainedService(state);
      reschedule(state);
    },
  };
}

interface HostState {
  readonly clock: VirtualClock;
  readonly spec: HostSpec;
  readonly runningJobs: Set<RunningJob>;
  thrashingCount: number;
  runnableThreads: number;
  isThrashing: boolean;
  /**
   * A running total of work per thread: the work that one thread would have done by now if it had
   * always been runnable, in milliseconds on a CPU of speed 1. All runnable threads progress
   * equally fast, so this one counter tracks the progress of every job. Queueing theory calls it
   * attained service.
   */
  attainedServiceMs: number;
  /** The time at which `attainedServiceMs` was last updated. */
  attainedAtMs: number;
  /** The growth of `attainedServiceMs` per millisecond. */
  rate: number;
  /**
   * A counter that each call of `reschedule` increments. A timer does nothing if the version has
   * changed since the timer was set.
   */
  version: number;
}

function beginBurst(state: HostState, runningJob: RunningJob): void {
  const { workMs, dutyCycle, threads } = runningJob.job;
  const burstWorkMs = Math.min(runningJob.remainingWorkMs, dutyCycle?.burstMs ?? workMs);
  runningJob.remainingWorkMs -= burstWorkMs;
  runningJob.burstEnd = state.attainedServiceMs + burstWorkMs / threads;
  state.runnableThreads += threads;
}

function endBurst(state: HostState, runningJob: RunningJob): void {
  const { clock, runningJobs } = state;
  runningJob.burstEnd = undefined;
  state.runnableThreads -= runningJob.job.threads;
  const { dutyCycle } = runningJob.job;
  if (dutyCycle && runningJob.remainingWorkMs > 0) {
    clock.after(dutyCycle.sleepMs, () => wake(state, runningJob));
    return;
  }
  runningJobs.delete(runningJob);
  runningJob.onExit('done');
}

function wake(state: HostState, runningJob: RunningJob): void {
  if (!state.runningJobs.has(runningJob)) return;
  updateAttainedService(state);
  beginBurst(state, runningJob);
  reschedule(state);
}

function removeJob(state: HostState, runningJob: RunningJob): void {
  if (!state.runningJobs.has(runningJob)) return;
  state.runningJobs.delete(runningJob);
  if (runningJob.burstEnd !== undefined) state.runnableThreads -= runningJob.job.threads;
}

/** Advances `attainedServiceMs` to the current time. */
function updateAttainedService(state: HostState): void {
  const elapsedMs = state.clock.nowMs() - state.attainedAtMs;
  state.attainedServiceMs += state.rate * elapsedMs;
  state.attainedAtMs += elapsedMs;
}

/** Recomputes the service rate, and schedules the end of the next burst. */
function reschedule(state: HostState): void {
  const { clock } = state;
  updateRate(state);
  state.version += 1;
  const next = findJobWithEarliestBurstEnd(state.runningJobs);
  if (!next) return;
  const version = state.version;
  const burstEnd = next.burstEnd!;
  const waitMs = Math.max(0, burstEnd - state.attainedServiceMs) / state.rate;
  clock.after(waitMs, () => {
    if (version !== state.version) return;
    updateAttainedService(state);
    state.attainedServiceMs = burstEnd;
    endBurst(state, next);
    reschedule(state);
  });
}

function updateRate(state: HostState): void {
  const { spec, runnableThreads } = state;
  const isThrashing = exceedsMemory(state);
  if (isThrashing && !state.isThrashing) state.thrashingCount += 1;
  state.isThrashing = isThrashing;
  const share = runnableThreads > spec.cpus ? spec.cpus / runnableThreads : 1;
  state.rate = spec.speed * share * (isThrashing ? THRASHING_SPEED : 1);
}

function findJobWithEarliestBurstEnd(runningJobs: ReadonlySet<RunningJob>): RunningJob | undefined {
  let first: RunningJob | undefined;
  for (const runningJob of runningJobs) {
    if (runningJob.burstEnd === undefined || runningJob.burstEnd === Infinity) continue;
    if (!first || runningJob.burstEnd < first.burstEnd!) first = runningJob;
  }
  return first;
}

function usedBytes({ clock, runningJobs }: HostState): number {
  let bytes = 0;
  const nowMs = clock.nowMs();
  for (const { job, startedMs } of runningJobs) {
    if (job.memoryBytes === 0) continue;
    bytes += job.memoryBytes * Math.min(1, (nowMs - startedMs) / MEMORY_RAMP_MS);
  }
  return bytes;
}

function exceedsMemory(state: HostState): boolean {
  return usedBytes(state) > state.spec.totalBytes * (1 - SYSTEM_MEMORY_FRACTION);
}

/** The interval at which dshd samples the run queue. */
export const SAMPLE_MS = 200;
/**
 * The number of samples between updates of the load average. The kernel updates it every 5 s
 * (kernel/sched/loadavg.c).
 */
const LOADAVG_SAMPLES = 25;
const LOADAVG_DECAY = Math.exp(-5 / 60);
/** The decay per sample of `full avg10` in /proc/pressure/memory. */
const PRESSURE_DECAY = Math.exp(-SAMPLE_MS / 10_000);

interface Kernel {
  /** Returns the current measurement. It must be called every `SAMPLE_MS`. */
  sample(): Measurement;
}

/**
 * Creates a model of the kernel's load accounting. `phase`, from 0 to 1, staggers the updates of
 * the load average: it is the fraction of the first 5 s interval that has already elapsed.
 */
export function createKernel(host: Host, phase: number): Kernel {
  let samples = Math.floor(phase * LOADAVG_SAMPLES);
  let loadavg = 0;
  let memoryPressure = 0;
  return {
    sample() {
      host.updateThrashing();
      const runnable = host.runnable();
      const stalledFraction = host.isThrashing() ? 1 : 0;
      memoryPressure = memoryPressure * PRESSURE_DECAY + stalledFraction * (1 - PRESSURE_DECAY);
      samples += 1;
      if (samples % LOADAVG_SAMPLES === 0) {
        loadavg = loadavg * LOADAVG_DECAY + runnable * (1 - LOADAVG_DECAY);
      }
      const { cpus, totalBytes } = host.spec;
      return {
        runnable,
        // /proc/loadavg has two decimals.
        loadavg: Math.round(loadavg * 100) / 100,
        cpus,
        freeBytes: host.freeBytes(),
        totalBytes,
        memoryPressure,
      };
    },
  };
}
