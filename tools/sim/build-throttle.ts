/**
 * `sim build`: make(1) on the first of several hosts, which alone can do what comes with each compile. If the agent
 * holds compiles back, as it does for `dsh-make`, `-j500` must be as fast as the best `-jN`.
 */
import { noWishes } from '../../src/core/wire/constraints.ts';
import { AGENT } from './daemon.ts';
import { listSeeds, type SimOptions } from './options.ts';
import { createRandom, exponential } from './random.ts';
import { meanOf, ratiosOf, type Row, rowOf } from './report.ts';
import { createWorld, type World } from './world.ts';

export interface Build {
  readonly title: string;
  /** Of each host. */
  readonly cpus: number;
  readonly compiles: number;
  /** CPU time of make and of short lines for each compile. */
  readonly choresMs: number;
}

const HOSTS = 5;
const COMPILE_MS = 420;

export const builds: readonly Build[] = [
  { title: '5 hosts of 0.4 CPUs', cpus: 0.4, compiles: 400, choresMs: 10 },
  { title: 'the same, the first one busy besides', cpus: 0.4, compiles: 400, choresMs: 80 },
  { title: '5 hosts of 4 CPUs', cpus: 4, compiles: 1200, choresMs: 10 },
  { title: 'the same, the first one busy besides', cpus: 4, compiles: 1200, choresMs: 80 },
];

/** Fixed numbers of jobs, for each host. */
const JOBS_PER_CPU = [1, 1.5, 2, 3];
const MANY = 500;

export function runBuilds(options: SimOptions, say: (line: string) => void): Row[] {
  const seeds = listSeeds(options);
  return builds.flatMap((build) => {
    say(build.title);
    const time = (jobs: number, places: number): readonly number[] =>
      seeds.map((seed) => runBuild(build, jobs, places, seed));
    const counts = JOBS_PER_CPU.map((jobs) => HOSTS * jobs * Math.max(1, build.cpus));
    const fixed = counts.map((jobs) => ({ jobs, seconds: time(Math.round(jobs), Infinity) }));
    const best = fixed.reduce((a, b) => (meanOf(b.seconds) < meanOf(a.seconds) ? b : a));
    const held = time(MANY, countPlaces(build));
    const row = (what: string): string => `${build.title}: ${what}`;
    return [
      rowOf('build', row(`the best -j, ${best.jobs}`), 's', best.seconds),
      rowOf('build', row(`-j${MANY} that is held back`), 's', held),
      rowOf('build', row('the second over the first'), 'x', ratiosOf(held, best.seconds), [
        '<=',
        1.02,
      ]),
    ];
  });
}

const WARM_UP_MS = 10_000;
/** make starts one line after the other. The rest of the chores follows the compile, in other processes. */
const MAKE_SHARE = 0.25;
/** CPU time of client and agent, before a command and after it. */
const CLIENT_MS = 2;

/** As `src/agent/recipes/build-throttle.ts` does. */
export function countPlaces({ cpus }: Build): number {
  return HOSTS * (Math.ceil(cpus) + 2);
}

/**
 * Returns how many seconds it takes.
 * @param places so many compiles run at a time.
 */
export function runBuild(build: Build, jobs: number, places: number, seed: number): number {
  const { cpus, compiles, choresMs } = build;
  const nodes = Array.from({ length: HOSTS }, () => ({ cpus, speed: 1, totalBytes: 2 ** 34 }));
  const world = createWorld({ seed, nodes });
  const { agenda } = world;
  const random = createRandom(seed, 'compiles');
  const counts = { begun: 0, done: 0 };
  const held: (() => void)[] = [];
  let running = 0;
  let isMaking = false;

  function makeNext(): void {
    isMaking = counts.begun - counts.done < jobs && counts.begun < compiles;
    if (!isMaking) return;
    counts.begun += 1;
    compute(world, 0, MAKE_SHARE * choresMs, () => {
      makeNext();
      compute(world, 0, CLIENT_MS, () => {
        held.push(compile);
        compileNext();
      });
    });
  }

  function compileNext(): void {
    if (running < places) held.shift()?.();
  }

  function compile(): void {
    running += 1;
    dispatch(world, exponential(random, COMPILE_MS), () => {
      running -= 1;
      compileNext();
      compute(world, 0, CLIENT_MS + (1 - MAKE_SHARE) * choresMs, () => {
        counts.done += 1;
        if (!isMaking) makeNext();
      });
    });
  }

  agenda.at(WARM_UP_MS, makeNext);
  agenda.run(Infinity, () => counts.done === compiles);
  return (agenda.nowMs() - WARM_UP_MS) / 1000;
}

function compute({ nodes }: World, node: number, workMs: number, onEnd: () => void): void {
  nodes[node]!.machine.start({ workMs, threads: 1, memoryBytes: 0 }, onEnd);
}

/** From the agent to another node, or back. */
const TRAVEL_MS = 1;

function dispatch(world: World, workMs: number, onEnd: () => void): void {
  const { agenda, nodes } = world;
  const { daemon } = nodes[0]!;
  daemon.ask(AGENT, { op: 'place', wishes: noWishes }, (reply) => {
    if (reply?.op !== 'placed') throw new Error(`not placed: ${JSON.stringify(reply)}`);
    const tell = daemon.reportOn(AGENT, reply.job);
    const index = nodes.findIndex(({ node }) => node.name === reply.node);
    agenda.after(TRAVEL_MS, () => {
      tell('started');
      compute(world, index, workMs, () =>
        agenda.after(TRAVEL_MS, () => {
          tell('ended');
          onEnd();
        }),
      );
    });
  });
}
