/**
 * Compares distributed build tools, called _contenders_, on one source tree. It finds each
 * contender's fastest _variant_ (a way to invoke make, such as a value of `-j`), times interleaved
 * builds, and summarizes the results.
 */
import type { Lab } from '../lab/cluster.ts';
import { runOn } from './bench-lab.ts';
import { type Statistic, median, convertStatistic } from './statistics.ts';
import { measureHostUsage, type ResultWithUsage } from './host-usage.ts';
import { makeRow, type ResultRow } from './result-row.ts';
import type { BenchContext } from './context.ts';
import { BUILD_TIMEOUT_MS, type MakeOptions, type SourceTree } from './source-tree.ts';

/** A tool or configuration that takes part in the comparison. */
export interface Contender {
  readonly name: string;
  /** The variants to try. After `chooseFastestVariants`, only the fastest remains. */
  readonly variants: readonly BuildVariant[];
  /** Where this contender builds, if not in the benchmark's main lab and source tree. */
  readonly site?: BuildSite;
  /**
   * Whether this contender builds only in the first round. Set it for a contender whose build takes
   * as long as all the other builds together.
   */
  readonly isTimedOnce?: boolean;
  /** Wraps each timed build, for setup and cleanup. */
  wrapBuild?<T>(build: () => Promise<T>): Promise<T>;
}

/**
 * Where a build runs: `make` starts in `tree` on h1, the first host of the lab (the simulated
 * cluster).
 */
export interface BuildSite {
  readonly lab: Lab;
  readonly tree: SourceTree;
}

/**
 * The hosts to which h1 distributes its compile jobs, and the values of `-j` to try with every
 * tool.
 */
export interface CompileFarm {
  readonly lab: Lab;
  readonly nodes: readonly string[];
  readonly jobCounts: readonly number[];
}

/** One way to invoke make. */
export interface BuildVariant extends MakeOptions {
  readonly environment?: Readonly<Record<string, string>>;
  /** A label that distinguishes this variant from others with the same value of `-j`. */
  readonly note?: string;
}

/** Returns a copy of `variant` for each value of `-j`. */
export function variantsOf(
  jobCounts: readonly number[],
  variant: Omit<BuildVariant, 'jobs'> = {},
): readonly BuildVariant[] {
  return jobCounts.map((jobs) => ({ ...variant, jobs }));
}

function describeVariant({ jobs, note }: BuildVariant): string {
  return note === undefined ? `-j${jobs}` : `-j${jobs} ${note}`;
}

/** One statistic per contender, by name. */
export type BuildStatistics = Readonly<Record<string, Statistic>>;

/** The medians of all timed builds. */
export interface BuildResults {
  readonly seconds: BuildStatistics;
  /** The mean number of runnable processes on the busiest host. */
  readonly load: BuildStatistics;
  /** The variant that each contender used, such as `-j12`. */
  readonly variants: Readonly<Record<string, string>>;
}

/** The name of the contender that builds on a single host. */
export const SINGLE_HOST = 'one node alone';
/** The name of the contender that all others are compared with. */
export const DSH_MAKE = 'dsh-make';

/**
 * Returns the contenders, each with only its fastest variant. To find that variant, this function
 * builds `tuningTree` once to warm up, and then times one build per variant. Honors `--only` and
 * `--jobs`.
 */
export async function chooseFastestVariants(
  context: BenchContext,
  lab: Lab,
  contenders: readonly Contender[],
  tuningTree: SourceTree,
): Promise<readonly Contender[]> {
  const { only, jobs } = context;
  const tuned: Contender[] = [];
  for (const each of contenders) {
    if (only !== undefined && only !== each.name) continue;
    const variants = jobs === undefined ? each.variants : [{ ...each.variants[0]!, jobs }];
    const variant = await findFastestVariant(context, each.site ?? { lab, tree: tuningTree }, {
      ...each,
      variants,
    });
    tuned.push({ ...each, variants: [variant] });
  }
  return tuned;
}

/**
 * Times `rounds` builds per contender. The builds are interleaved, so that unrelated load slows all
 * contenders equally.
 */
export async function timeBuilds(
  context: BenchContext,
  lab: Lab,
  contenders: readonly Contender[],
  { tree, rounds }: { readonly tree: SourceTree; readonly rounds: number },
): Promise<BuildResults> {
  const seconds = new Map<string, number[]>(contenders.map(({ name }) => [name, []]));
  const load = new Map<string, number[]>(contenders.map(({ name }) => [name, []]));
  for (let round = 1; round <= context.fullOrQuick(rounds, 1); round += 1) {
    const roundContenders = contenders.filter(({ isTimedOnce }) => round === 1 || !isTimedOnce);
    for (const { name, variants, site = { lab, tree }, wrapBuild } of roundContenders) {
      const variant = variants[0]!;
      const build = (): Promise<ResultWithUsage<number>> => timeBuild(site, variant);
      const observed = await (wrapBuild ? wrapBuild(build) : build());
      const duration = `${observed.result.toFixed(1)} s`;
      context.log(
        `${name} ${describeVariant(variant)}: ${duration}, CPU time ${describeCpuTime(observed.cpuMs)}`,
      );
      seconds.get(name)!.push(observed.result);
      load.get(name)!.push(Math.max(...observed.load));
    }
  }
  const variants = Object.fromEntries(
    contenders.map((each) => [each.name, describeVariant(each.variants[0]!)]),
  );
  return { seconds: toMedians(seconds), load: toMedians(load), variants };
}

/** Describes the CPU time of h1 and of all hosts together, given the milliseconds of each host. */
function describeCpuTime([first = 0, ...others]: readonly number[]): string {
  const all = others.reduce((sum, each) => sum + each, first);
  return `${(first / 1_000).toFixed(1)} s on h1, ${(all / 1_000).toFixed(1)} s in total`;
}

function toMedians(samples: ReadonlyMap<string, readonly number[]>): BuildStatistics {
  return Object.fromEntries([...samples].map(([name, each]) => [name, median(each)]));
}

async function findFastestVariant(
  context: BenchContext,
  tuningSite: BuildSite,
  { name, variants }: Contender,
): Promise<BuildVariant> {
  let best = variants[0]!;
  if (context.isQuick) return best;
  // An untimed build opens connections and fills caches, such as icecc's copy of the compiler.
  if (name !== SINGLE_HOST) await timeBuild(tuningSite, best);
  if (variants.length === 1) return best;
  let bestSeconds = Infinity;
  for (const variant of variants) {
    const { result: seconds } = await timeBuild(tuningSite, variant);
    context.log(`trial: ${name} ${describeVariant(variant)}: ${seconds.toFixed(1)} s`);
    if (seconds < bestSeconds) best = variant;
    bestSeconds = Math.min(seconds, bestSeconds);
  }
  return best;
}

/**
 * Returns two rows that compare dsh-make with the other contenders: the build time, and the
 * speed-up over one node.
 */
export function makeComparisonRows(
  [bench, title]: readonly [bench: string, title: string],
  { seconds, variants }: Pick<BuildResults, 'seconds' | 'variants'>,
): readonly ResultRow[] {
  const { [DSH_MAKE]: dshMake, ...others } = seconds;
  const { [SINGLE_HOST]: singleHost, ...distributed } = others;
  // With --only, there is nothing to compare.
  if (!dshMake || !singleHost) return [];
  const speedUp = (buildTime: Statistic): Statistic =>
    convertStatistic(buildTime, (each) => singleHost.value / each);
  const speedUps = Object.entries(distributed).map(([name, statistic]) => [
    name,
    speedUp(statistic),
  ]);
  const times = Object.entries(others).map(([name, statistic]) => [
    `${name}, ${variants[name]}`,
    statistic,
  ]);
  return [
    makeRow(
      [bench, `${title}: ${DSH_MAKE} ${variants[DSH_MAKE]}`],
      dshMake,
      's',
      Object.fromEntries(times),
    ),
    makeRow([bench, 'speed-up over one node'], speedUp(dshMake), 'x', Object.fromEntries(speedUps)),
  ];
}

/** Times one clean build on host h1. The result is in seconds. */
async function timeBuild(
  { lab, tree }: BuildSite,
  variant: BuildVariant,
): Promise<ResultWithUsage<number>> {
  await tree.clean();
  const { directory, finalOutput } = tree;
  const argv = tree.makeCommand(variant);
  const options = { directory, environment: variant.environment, timeoutMs: BUILD_TIMEOUT_MS };
  const observed = await measureHostUsage(lab, () => runOn(lab, 'h1', argv, options));
  const { status } = await lab.runFrom('h1', ['test', '-e', finalOutput], { directory });
  if (status !== 0)
    throw new Error(`${argv.join(' ')} succeeded, but did not build ${finalOutput}`);
  return { ...observed, result: observed.elapsedMs / 1_000 };
}
