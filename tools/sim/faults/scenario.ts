/**
 * A _trial_ is one simulation run with injected faults. Its _scenario_ is its set of parameters,
 * all derived from the trial's seed. This file derives scenarios, and defines the types that
 * faults, simulated users and invariant checks share.
 */
import type { ControlReply } from '../../../src/core/wire/control.ts';
import type { StepObserver } from '../daemon.ts';
import { createRandom } from '../random.ts';
import type { NodeSpec, World, WorldNode } from '../world.ts';

/** The context that fault classes and invariant checks receive. */
export interface Trial {
  readonly world: World;
  readonly scenario: Scenario;
  readonly cpuWorkload: CpuUsers;
  readonly gpuUsers: GpuUsers;
  readonly resourceUsers: ResourceUsers;
  /** The observers to call each time that a daemon has handled an event. */
  readonly observers: StepObserver[];
  /** Records a violation of an invariant. */
  reportViolation(invariant: string, description: string): void;
}

/** A placement request that a simulated user has sent, and whose response has not arrived yet. */
export interface OutstandingRequest {
  readonly submittingNode: WorldNode;
  /** The ID of the client connection. */
  readonly client: number;
  readonly atMs: number;
  /**
   * The daemon's state object at the time of the request. If the daemon has restarted since, it has
   * a different state object.
   */
  readonly daemonState: unknown;
}

/** The simulated users who submit CPU jobs. */
export interface CpuUsers {
  /**
   * Kills the jobs that were submitted from a node that has crashed. `index` is the node's index.
   */
  killJobsFrom(index: number): void;
  /** The callback for each response. `reply` is undefined if the daemon died. */
  onResponse: ((request: OutstandingRequest, reply: ControlReply | undefined) => void) | undefined;
  /** Requests that have not yet received a response. */
  readonly outstanding: Set<OutstandingRequest>;
  requestNode(
    submittingNode: WorldNode,
    client: number,
    onReply: (reply: ControlReply | undefined) => void,
  ): void;
}

/** A simulated user's request for whole GPUs. */
export interface GpuRequest {
  readonly submittingNode: WorldNode;
  readonly client: number;
  readonly gpus: number;
  readonly submittedMs: number;
}

/** The simulated users who queue for GPUs. */
export interface GpuUsers {
  /** Requests whose commands have not started yet. */
  readonly pending: ReadonlySet<GpuRequest>;
  /** The number of placements that granted more or fewer GPUs than requested. */
  wrongGpuGrants: number;
}

/** A simulated user's job that requests dedicated CPUs or memory. */
export interface ResourceJob {
  /** The job's node and lock, once the command has taken the lock. */
  running?: { readonly target: WorldNode; readonly lockId: number };
}

/** The simulated users who queue for dedicated CPUs and memory. */
export interface ResourceUsers {
  /** The pending and running jobs. */
  readonly jobs: ReadonlySet<ResourceJob>;
}

/** A failed invariant check. */
export interface Violation {
  readonly invariant: string;
  readonly description: string;
  readonly atMs: number;
}

/** The cluster, faults and timeline of one trial. */
export interface Scenario {
  readonly seed: number;
  readonly nodes: readonly NodeSpec[];
  /**
   * The enabled fault classes. Each is enabled with probability 1/2, so that most combinations
   * occur often.
   */
  readonly faultClasses: readonly string[];
  readonly jobsPerSecond: number;
  /** The time at which faults start. */
  readonly faultsStartMs: number;
  /** The time at which the trial heals: all faults are repaired, and jobs stop arriving. */
  readonly healMs: number;
  /**
   * The time three ticks after `healMs`, by which every daemon must have current load reports from
   * its peers.
   */
  readonly settledMs: number;
  /** The time by which all jobs have finished and their load has decayed. */
  readonly idleMs: number;
  /**
   * The time at which the trial finishes. The fairness check runs between `idleMs` and this time.
   */
  readonly endMs: number;
}

/** The longest interval between two ticks, including random jitter. */
const TICK_LONGEST_MS = 1650;
/** The maximum time from a job's placement to its exit. */
export const JOB_LIFETIME_MS_MAX = 6000;
/** The time allowed for the GPU queue to empty and for load to decay. */
const COOL_DOWN_MS = 30_000;

/**
 * Derives a scenario from a seed.
 *
 * @param nodeCount The size of the cluster, or undefined for a random size.
 * @param classNames The names of all fault classes.
 * @param without The fault classes to omit.
 */
export function drawScenario(
  seed: number,
  nodeCount: number | undefined,
  classNames: readonly string[],
  without: readonly string[],
): Scenario {
  const random = createRandom(seed, 'scenario');
  const gpuRandom = createRandom(seed, 'gpus');
  const drawnCount = 3 + Math.floor(random() * 10);
  const count = nodeCount ?? drawnCount;
  const cpus = [1, 2, 4][Math.floor(random() * 3)]!;
  const classes = classNames.filter(() => random() < 0.5);
  const healMs = 30_000 + Math.floor(random() * 30_000);
  const settledMs = healMs + 3 * TICK_LONGEST_MS + 50;
  const idleMs = healMs + JOB_LIFETIME_MS_MAX + COOL_DOWN_MS;
  return {
    seed,
    nodes: Array.from({ length: count }, () => ({
      cpus,
      speed: 1,
      totalBytes: 16 * 2 ** 30,
      gpus: Math.floor(gpuRandom() * 4),
    })),
    faultClasses: classes.filter((name) => !without.includes(name)),
    jobsPerSecond: 0.5 + random() * count,
    faultsStartMs: 4000,
    healMs,
    settledMs,
    idleMs,
    endMs: idleMs + 20 * count * 60 + 1000,
  };
}

interface CheckHooks {
  /** The hook that runs each time that a daemon has handled an event. */
  readonly onStep?: StepObserver;
  /** The hook that runs once per simulated second. */
  readonly onSecond?: () => void;
  /** The hook that runs three ticks after all faults have been repaired. */
  readonly onSettled?: () => void;
  /** The hook that runs when no job has run for a while. */
  readonly onIdle?: () => void;
  readonly onEnd?: () => void;
}

/**
 * An invariant check. It is called once at the start of a trial, and returns the callbacks that the
 * trial invokes at each phase.
 */
export type Check = (trial: Trial) => CheckHooks;
