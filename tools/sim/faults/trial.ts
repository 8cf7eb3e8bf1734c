/**
 * Runs one fault injection trial. A busy cluster is subjected to a mix of faults. The faults are
 * then repaired and the jobs finish, after which the cluster must have recovered completely.
 * Invariants are checked throughout.
 */
import { createHash, type Hash } from 'node:crypto';
import type { Core, StepObserver } from '../daemon.ts';
import { createWorld, type World } from '../world.ts';
import {
  checkResponses,
  checkResourceBounds,
  checkDeadNodes,
  checkFairness,
  checkForgeries,
  checkGpuQueue,
} from './behavior-checks.ts';
import {
  checkReportAges,
  checkConvergence,
  checkLoads,
  checkReservations,
} from './state-checks.ts';
import { createCpuUsers } from './cpu-users.ts';
import { faultClasses, faultClassNames } from './fault-classes.ts';
import { createGpuUsers } from './gpu-users.ts';
import { checkResourceLocks } from './lock-checks.ts';
import { createResourceUsers } from './resource-users.ts';
import { type Check, drawScenario, type Scenario, type Trial, type Violation } from './scenario.ts';

interface TrialResult {
  readonly scenario: Scenario;
  readonly violations: readonly Violation[];
  /**
   * A hash of the _trace_: every event that a daemon handled, and every packet and reply that it
   * sent.
   */
  readonly hash: string;
}

interface TrialOptions {
  readonly seed: number;
  readonly nodes?: number | undefined;
  /** Fault classes to omit. */
  readonly without?: readonly string[];
  /** The daemon logic to run. The default is the unmodified `src/core`. */
  readonly core?: Core | undefined;
}

const checks: readonly Check[] = [
  checkConvergence,
  checkReportAges,
  checkReservations,
  checkLoads,
  checkForgeries,
  checkDeadNodes,
  checkResourceBounds,
  checkResponses,
  checkFairness,
  checkGpuQueue,
  checkResourceLocks,
];

/** The maximum number of violations to record, because a broken core would report thousands. */
const VIOLATIONS_MAX = 5;

/** Runs the trial for a seed, and returns its scenario, violations and trace hash. */
export function runTrial({ seed, nodes, without = [], core }: TrialOptions): TrialResult {
  const scenario = drawScenario(seed, nodes, faultClassNames, without);
  const world = createWorld({
    seed,
    nodes: scenario.nodes,
    isAuthenticated: true,
    ...(core && { core }),
  });
  const { clock } = world;
  const violations: Violation[] = [];
  const trial: Trial = {
    world,
    scenario,
    cpuWorkload: createCpuUsers(world, scenario),
    gpuUsers: createGpuUsers(world, scenario),
    resourceUsers: createResourceUsers(world, scenario),
    observers: [],
    reportViolation(invariant, description) {
      if (violations.length < VIOLATIONS_MAX) {
        violations.push({ invariant, description, atMs: clock.nowMs() });
      }
    },
  };
  const hash = createHash('sha1');
  const checkHooks = checks.map((check) => check(trial));
  trial.observers.push(
    createTraceHasher(hash),
    ...checkHooks.flatMap(({ onStep }) => onStep ?? []),
  );
  world.setStepObserver((daemon, event, effects, localMs) => {
    for (const observer of trial.observers) observer(daemon, event, effects, localMs);
  });
  for (const { name, schedule } of faultClasses) {
    if (scenario.faultClasses.includes(name)) schedule(trial, world.random(`fault ${name}`));
  }
  everySecond(world, () => {
    for (const hooks of checkHooks) hooks.onSecond?.();
  });

  clock.run(scenario.healMs);
  heal(world);
  clock.run(scenario.settledMs);
  for (const hooks of checkHooks) hooks.onSettled?.();
  clock.run(scenario.idleMs);
  for (const hooks of checkHooks) hooks.onIdle?.();
  clock.run(scenario.endMs);
  for (const hooks of checkHooks) hooks.onEnd?.();
  return { scenario, violations, hash: hash.digest('hex') };
}

/** Repairs all faults: restores the network, boots crashed nodes and restarts killed daemons. */
function heal({ network, nodes, ...world }: World): void {
  network.restoreAll();
  network.onSend = undefined;
  Object.assign(network.conditions, { loss: 0, duplication: 0, reordering: 0, linkRttsMs: [] });
  for (const { index, daemon, downSinceMs } of nodes) {
    if (downSinceMs !== undefined) world.boot(index);
    else if (!daemon.state()) daemon.start();
  }
}

function everySecond(world: World, action: () => void): void {
  world.clock.after(1000, () => {
    action();
    everySecond(world, action);
  });
}

/**
 * Returns an observer that hashes each event that a daemon handles, with the daemon's output. The
 * same seed must always produce the same hash.
 */
function createTraceHasher(hash: Hash): StepObserver {
  return ({ node }, event, effects, localMs) => {
    hash.update(`${node.id} ${event.type} ${localMs}\n`);
    for (const effect of effects) {
      if (effect.type === 'send') hash.update(`to ${effect.to}\n`).update(effect.bytes);
      else hash.update(JSON.stringify(effect.reply));
    }
  };
}
