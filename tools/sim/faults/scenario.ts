/** What faults and checks need to know about a trial, and its settings, drawn from its seed. */
import type { ControlReply } from '../../../src/core/wire/control.ts';
import type { StepObserver } from '../daemon.ts';
import { createRandom } from '../random.ts';
import type { NodeSpec, World, WorldNode } from '../world.ts';

export interface Trial {
  readonly world: World;
  readonly scenario: Scenario;
  readonly crowd: Crowd;
  readonly gpuUsers: GpuUsers;
  /** Called after each step of every daemon. */
  readonly observers: StepObserver[];
  violate(invariant: string, what: string): void;
}

export interface Asked {
  readonly caller: WorldNode;
  readonly client: number;
  readonly atMs: number;
  /** The daemon's state object at the time of the request; a restarted daemon has another one. */
  readonly state: unknown;
}

export interface Crowd {
  /** The callers on that node have died, so their jobs end too. */
  callersDie(index: number): void;
  /** Called with each answer; undefined: the daemon died. */
  onAnswer: ((asked: Asked, reply: ControlReply | undefined) => void) | undefined;
  /** Requests without an answer so far. */
  readonly open: Set<Asked>;
  ask(caller: WorldNode, client: number, answered: (reply: ControlReply | undefined) => void): void;
}

export interface GpuRequest {
  readonly caller: WorldNode;
  readonly client: number;
  readonly gpus: number;
  readonly sinceMs: number;
}

export interface GpuUsers {
  /** Those who still wait. */
  readonly waiting: ReadonlySet<GpuRequest>;
  /** Placements with more or fewer GPUs than the user asked for. */
  misserved: number;
}

export interface Violation {
  readonly invariant: string;
  readonly what: string;
  readonly atMs: number;
}

export interface Scenario {
  readonly seed: number;
  readonly nodes: readonly NodeSpec[];
  /**
   * Which kinds of faults happen. Each has a chance of one half, so that most combinations are
   * common.
   */
  readonly classes: readonly string[];
  readonly jobsPerSecond: number;
  /** When faults begin, and when they are repaired (`healMs`); jobs arrive until then. */
  readonly faultsMs: number;
  readonly healMs: number;
  /** Three ticks after healing, when all daemons must have equal views. */
  readonly settledMs: number;
  /** When all jobs have ended and their load has faded. */
  readonly idleMs: number;
  readonly endMs: number;
}

const TICK_LONGEST_MS = 1650;
/** The longest time from a job's placement to its end. */
export const JOB_MS_MAX = 6000;
/** Users who waited for a GPU are served first. */
const FADING_MS = 30_000;

export function drawScenario(
  seed: number,
  nodes: number | undefined,
  classNames: readonly string[],
  without: readonly string[],
): Scenario {
  const random = createRandom(seed, 'scenario');
  const gpus = createRandom(seed, 'gpus');
  const drawnCount = 3 + Math.floor(random() * 10);
  const count = nodes ?? drawnCount;
  const cpus = [1, 2, 4][Math.floor(random() * 3)]!;
  const classes = classNames.filter(() => random() < 0.5);
  const healMs = 30_000 + Math.floor(random() * 30_000);
  const settledMs = healMs + 3 * TICK_LONGEST_MS + 50;
  const idleMs = healMs + JOB_MS_MAX + FADING_MS;
  return {
    seed,
    nodes: Array.from({ length: count }, () => ({
      cpus,
      speed: 1,
      totalBytes: 16 * 2 ** 30,
      gpus: Math.floor(gpus() * 4),
    })),
    classes: classes.filter((name) => !without.includes(name)),
    jobsPerSecond: 0.5 + random() * count,
    faultsMs: 4000,
    healMs,
    settledMs,
    idleMs,
    endMs: idleMs + 20 * count * 60 + 1000,
  };
}

interface Watcher {
  readonly onStep?: StepObserver;
  readonly onSecond?: () => void;
  /** Called three ticks after all faults were repaired. */
  readonly onSettled?: () => void;
  /** Called when no job has run for a while. */
  readonly onIdle?: () => void;
  readonly onEnd?: () => void;
}

export type Check = (trial: Trial) => Watcher;
