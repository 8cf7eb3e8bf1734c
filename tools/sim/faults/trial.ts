/**
 * One trial: a cluster at work, with a mix of faults for a while. Then all faults are repaired,
 * the jobs end, and the cluster must look as if nothing had happened. The invariants are checked
 * all the time.
 */
import { createHash, type Hash } from 'node:crypto';
import type { Core, StepObserver } from '../daemon.ts';
import { createWorld, type World } from '../world.ts';
import {
  checkAnswers,
  checkBounds,
  checkDeadNodes,
  checkFairness,
  checkForgeries,
  checkWaiting,
} from './behavior-checks.ts';
import { checkBirths, checkEqualViews, checkLoads, checkReservations } from './state-checks.ts';
import { createCrowd } from './cpu-users.ts';
import { faultClasses, faultClassNames } from './fault-classes.ts';
import { createGpuUsers } from './gpu-users.ts';
import { type Check, drawScenario, type Scenario, type Trial, type Violation } from './scenario.ts';

interface TrialResult {
  readonly scenario: Scenario;
  readonly violations: readonly Violation[];
  /** Covers all events and effects of every daemon. */
  readonly hash: string;
}

interface TrialOptions {
  readonly seed: number;
  readonly nodes?: number | undefined;
  /** Kinds of faults to leave out. */
  readonly without?: readonly string[];
  readonly core?: Core | undefined;
}

const checks: readonly Check[] = [
  checkEqualViews,
  checkBirths,
  checkReservations,
  checkLoads,
  checkForgeries,
  checkDeadNodes,
  checkBounds,
  checkAnswers,
  checkFairness,
  checkWaiting,
];

/** Enough to see what is wrong; a broken core would report thousands. */
const VIOLATIONS_MAX = 5;

export function runTrial({ seed, nodes, without = [], core }: TrialOptions): TrialResult {
  const scenario = drawScenario(seed, nodes, faultClassNames, without);
  const world = createWorld({ seed, nodes: scenario.nodes, isSealed: true, ...(core && { core }) });
  const { agenda } = world;
  const violations: Violation[] = [];
  const trial: Trial = {
    world,
    scenario,
    crowd: createCrowd(world, scenario),
    gpuUsers: createGpuUsers(world, scenario),
    observers: [],
    violate(invariant, what) {
      if (violations.length < VIOLATIONS_MAX)
        violations.push({ invariant, what, atMs: agenda.nowMs() });
    },
  };
  const hash = createHash('sha1');
  const watchers = checks.map((check) => check(trial));
  trial.observers.push(traceInto(hash), ...watchers.flatMap(({ onStep }) => onStep ?? []));
  world.observe((daemon, event, effects, localMs) => {
    for (const observer of trial.observers) observer(daemon, event, effects, localMs);
  });
  for (const { name, begin } of faultClasses) {
    if (scenario.classes.includes(name)) begin(trial, world.random(`fault ${name}`));
  }
  everySecond(world, () => {
    for (const watcher of watchers) watcher.onSecond?.();
  });

  agenda.run(scenario.healMs);
  heal(world);
  agenda.run(scenario.settledMs);
  for (const watcher of watchers) watcher.onSettled?.();
  agenda.run(scenario.idleMs);
  for (const watcher of watchers) watcher.onIdle?.();
  agenda.run(scenario.endMs);
  for (const watcher of watchers) watcher.onEnd?.();
  return { scenario, violations, hash: hash.digest('hex') };
}

function heal({ network, nodes, ...world }: World): void {
  network.mendAll();
  network.onSend = undefined;
  Object.assign(network.rules, { loss: 0, duplication: 0, reordering: 0 });
  for (const { index, daemon, downSinceMs } of nodes) {
    if (downSinceMs !== undefined) world.boot(index);
    else if (!daemon.state()) daemon.start();
  }
}

function everySecond(world: World, act: () => void): void {
  world.agenda.after(1000, () => {
    act();
    everySecond(world, act);
  });
}

/** Makes a fingerprint of the trial: the same seed must give the same one. */
function traceInto(hash: Hash): StepObserver {
  return ({ node }, event, effects, localMs) => {
    hash.update(`${node.id} ${event.type} ${localMs}\n`);
    for (const effect of effects) {
      if (effect.type === 'send') hash.update(`to ${effect.to}\n`).update(effect.bytes);
      else hash.update(JSON.stringify(effect.reply));
    }
  };
}
