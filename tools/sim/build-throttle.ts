/**
 * The simulator's `build` suite. It simulates make(1) running on the first of several nodes. That
 * node also spends CPU time on each compile: for `make` itself, for short recipe commands, and for
 * the dsh client and agent. The goal is that `dsh-make -j500` with the build throttle is as fast as
 * an unthrottled build with the best fixed `-j`.
 */
import { defaultConstraints } from '../../src/core/wire/constraints.ts';
import { AGENT_CLIENT_ID } from './daemon.ts';
import { listSeeds, type SimOptions } from './options.ts';
import { createRandom, exponential } from './random.ts';
import { meanOf, pairedRatios, type Row, createRow } from './report.ts';
import { createWorld, type World } from './world.ts';

/** The parameters of a simulated build. */
export interface Build {
  readonly title: string;
  /** CPUs per node. */
  readonly cpus: number;
  readonly compiles: number;
  /**
   * The CPU time per compile that the first node spends on `make` itself and on short recipe
   * commands.
   */
  readonly overheadMs: number;
}

const NODES = 5;
const COMPILE_MS = 420;

/** The builds that the suite simulates. */
export const builds: readonly Build[] = [
  { title: '5 nodes of 0.4 CPUs', cpus: 0.4, compiles: 400, overheadMs: 10 },
  { title: '5 nodes of 0.4 CPUs, high local overhead', cpus: 0.4, compiles: 400, overheadMs: 80 },
  { title: '5 nodes of 4 CPUs', cpus: 4, compiles: 1200, overheadMs: 10 },
  { title: '5 nodes of 4 CPUs, high local overhead', cpus: 4, compiles: 1200, overheadMs: 80 },
];

/** The fixed `-j` values to compare against, as jobs per CPU. */
const JOBS_PER_CPU = [1, 1.5, 2, 3];
const HIGH_JOB_COUNT = 500;

/** Runs the suite and returns its result rows. */
export function runBuildSuite(options: SimOptions, log: (line: string) => void): Row[] {
  const seeds = listSeeds(options);
  return builds.flatMap((build) => {
    log(build.title);
    const measureBuildSeconds = (jobs: number, slots: number): readonly number[] =>
      seeds.map((seed) => runBuild(build, jobs, slots, seed));
    const jobCounts = JOBS_PER_CPU.map((jobs) => NODES * jobs * Math.max(1, build.cpus));
    const unthrottledResults = jobCounts.map((jobs) => ({
      jobs,
      seconds: measureBuildSeconds(Math.round(jobs), Infinity),
    }));
    const best = unthrottledResults.reduce((a, b) =>
      meanOf(b.seconds) < meanOf(a.seconds) ? b : a,
    );
    const throttledSeconds = measureBuildSeconds(HIGH_JOB_COUNT, countSlots(build));
    const rowTitle = (description: string): string => `${build.title}: ${description}`;
    return [
      createRow('build', rowTitle(`best -j, ${best.jobs}`), 's', best.seconds),
      createRow('build', rowTitle(`-j${HIGH_JOB_COUNT} with the throttle`), 's', throttledSeconds),
      createRow(
        'build',
        rowTitle('throttled relative to best -j'),
        'x',
        pairedRatios(throttledSeconds, best.seconds),
        ['<=', 1.02],
      ),
    ];
  });
}

const WARM_UP_MS = 10_000;
/**
 * The fraction of `overheadMs` that the single `make` process spends before each compile. Other
 * processes spend the rest after the compile.
 */
const MAKE_SHARE = 0.25;
/**
 * The CPU time that the client and agent use before each compile. They use as much again
 * afterwards.
 */
const CLIENT_MS = 2;

/**
 * Returns how many compiles the build throttle lets run at once, by the same formula as in the
 * agent.
 */
export function countSlots({ cpus }: Build): number {
  return NODES * (Math.ceil(cpus) + 2);
}

/**
 * Simulates one build and returns its duration in seconds.
 *
 * @param jobs The value of `-j`.
 * @param slots The maximum number of concurrent compiles.
 */
export function runBuild(build: Build, jobs: number, slots: number, seed: number): number {
  const { cpus, compiles, overheadMs } = build;
  const nodes = Array.from({ length: NODES }, () => ({ cpus, speed: 1, totalBytes: 2 ** 34 }));
  const world = createWorld({ seed, nodes });
  const { clock } = world;
  const random = createRandom(seed, 'compiles');
  const compileCounts = { begun: 0, done: 0 };
  const pendingCompiles: (() => void)[] = [];
  let runningCompiles = 0;
  let isMakeBusy = false;

  function startNextRecipe(): void {
    isMakeBusy = compileCounts.begun - compileCounts.done < jobs && compileCounts.begun < compiles;
    if (!isMakeBusy) return;
    compileCounts.begun += 1;
    useCpu(world, 0, MAKE_SHARE * overheadMs, () => {
      startNextRecipe();
      useCpu(world, 0, CLIENT_MS, () => {
        pendingCompiles.push(compile);
        startNextCompile();
      });
    });
  }

  function startNextCompile(): void {
    if (runningCompiles < slots) pendingCompiles.shift()?.();
  }

  function compile(): void {
    runningCompiles += 1;
    placeAndRunCompile(world, exponential(random, COMPILE_MS), () => {
      runningCompiles -= 1;
      startNextCompile();
      useCpu(world, 0, CLIENT_MS + (1 - MAKE_SHARE) * overheadMs, () => {
        compileCounts.done += 1;
        if (!isMakeBusy) startNextRecipe();
      });
    });
  }

  clock.at(WARM_UP_MS, startNextRecipe);
  clock.run(Infinity, () => compileCounts.done === compiles);
  return (clock.nowMs() - WARM_UP_MS) / 1000;
}

/** Runs a single-threaded job that needs `workMs` of CPU time on the node with the given index. */
function useCpu({ nodes }: World, node: number, workMs: number, onExit: () => void): void {
  nodes[node]!.host.start({ workMs, threads: 1, memoryBytes: 0 }, onExit);
}

/** One-way latency between the agent and a node. */
const LATENCY_MS = 1;

/** Places a compile through the first node's daemon, and runs the compile on the chosen node. */
function placeAndRunCompile(world: World, workMs: number, onExit: () => void): void {
  const { clock, nodes } = world;
  const { daemon } = nodes[0]!;
  daemon.requestNode(AGENT_CLIENT_ID, { op: 'place', constraints: defaultConstraints }, (reply) => {
    if (reply?.op !== 'placed') throw new Error(`not placed: ${JSON.stringify(reply)}`);
    const report = daemon.createJobReporter(AGENT_CLIENT_ID, reply.job);
    const index = nodes.findIndex(({ node }) => node.name === reply.node);
    clock.after(LATENCY_MS, () => {
      report('started');
      useCpu(world, index, workMs, () =>
        clock.after(LATENCY_MS, () => {
          report('finished');
          onExit();
        }),
      );
    });
  });
}
