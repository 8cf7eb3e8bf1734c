/** Builds of one program by several contenders, each at its best. */
import type { Lab } from '../lab/cluster.ts';
import { runOn } from './bench-lab.ts';
import { type Figure, median, scale } from './statistics.ts';
import { observe, type Observed } from './host-usage.ts';
import { type Goal, makeRow, type Row } from './result-row.ts';
import type { Setting } from './context.ts';
import { DEADLINE_MS, type MakeCall, type SourceTree } from './source-tree.ts';

export interface Contender {
  readonly name: string;
  readonly ways: readonly Way[];
  /** Where it builds, if not in the benchmark's own lab and tree. */
  readonly site?: BuildSite;
  /** Builds only in the first round, because it takes as long as all others together. */
  readonly isTimedOnce?: boolean;
  /** Prepares each of its builds, and cleans up. */
  around?<T>(build: () => Promise<T>): Promise<T>;
}

/** make runs in `tree` on the lab's host h1. */
export interface BuildSite {
  readonly lab: Lab;
  readonly tree: SourceTree;
}

/** The hosts that compile for h1, and the values of `-j` that every tool is tried with. */
export interface CompileFarm {
  readonly lab: Lab;
  readonly nodes: readonly string[];
  readonly jobCounts: readonly number[];
}

export interface Way extends MakeCall {
  readonly environment?: Readonly<Record<string, string>>;
  /** Distinguishes this way from another one with as many jobs. */
  readonly note?: string;
}

/** The same call with several numbers of jobs. */
export function waysOf(counts: readonly number[], way: Omit<Way, 'jobs'> = {}): readonly Way[] {
  return counts.map((jobs) => ({ ...way, jobs }));
}

function describeWay({ jobs, note }: Way): string {
  return note === undefined ? `-j${jobs}` : `-j${jobs} ${note}`;
}

/** A figure of the builds by each contender, by its name. */
export type BuildFigures = Readonly<Record<string, Figure>>;

export interface BuildResults {
  readonly seconds: BuildFigures;
  /** How many processes ran or waited for a CPU on the busiest host, on average. */
  readonly load: BuildFigures;
  /** How each contender called make, such as `-j12`. */
  readonly ways: Readonly<Record<string, string>>;
}

/** The contender without other hosts. */
export const ALONE = 'one host alone';
/** The contender that all others are compared with. */
export const DSH_MAKE = 'dsh-make';

/** After a warm-up build, builds `trial` once in each way of each contender, and keeps the fastest way. */
export async function chooseWays(
  setting: Setting,
  lab: Lab,
  contenders: readonly Contender[],
  trial: SourceTree,
): Promise<readonly Contender[]> {
  const { only, jobs } = setting;
  const best: Contender[] = [];
  for (const each of contenders) {
    if (only !== undefined && only !== each.name) continue;
    const ways = jobs === undefined ? each.ways : [{ ...each.ways[0]!, jobs }];
    const way = await findBestWay(setting, each.site ?? { lab, tree: trial }, { ...each, ways });
    best.push({ ...each, ways: [way] });
  }
  return best;
}

/** All build in turn, so that other work on the machine slows down each of them alike. */
export async function timeBuilds(
  setting: Setting,
  lab: Lab,
  contenders: readonly Contender[],
  { tree, rounds }: { readonly tree: SourceTree; readonly rounds: number },
): Promise<BuildResults> {
  const seconds = new Map<string, number[]>(contenders.map(({ name }) => [name, []]));
  const load = new Map<string, number[]>(contenders.map(({ name }) => [name, []]));
  for (let round = 1; round <= setting.count(rounds, 1); round += 1) {
    const due = contenders.filter(({ isTimedOnce }) => round === 1 || !isTimedOnce);
    for (const { name, ways, site = { lab, tree }, around } of due) {
      const way = ways[0]!;
      const build = (): Promise<Observed<number>> => timeBuild(site, way);
      const seen = await (around ? around(build) : build());
      const took = `${seen.result.toFixed(1)} s`;
      setting.say(`${name} ${describeWay(way)}: ${took}, CPU time ${describeCpu(seen.cpuMs)}`);
      seconds.get(name)!.push(seen.result);
      load.get(name)!.push(Math.max(...seen.load));
    }
  }
  const ways = Object.fromEntries(
    contenders.map((each) => [each.name, describeWay(each.ways[0]!)]),
  );
  return { seconds: takeMedians(seconds), load: takeMedians(load), ways };
}

function describeCpu([first = 0, ...others]: readonly number[]): string {
  const all = others.reduce((sum, each) => sum + each, first);
  return `${(first / 1_000).toFixed(1)} s on h1, ${(all / 1_000).toFixed(1)} s in all`;
}

function takeMedians(samples: ReadonlyMap<string, readonly number[]>): BuildFigures {
  return Object.fromEntries([...samples].map(([name, each]) => [name, median(each)]));
}

async function findBestWay(
  setting: Setting,
  trial: BuildSite,
  { name, ways }: Contender,
): Promise<Way> {
  let best = ways[0]!;
  if (setting.isQuick) return best;
  // An untimed build opens connections and fills caches, such as icecc's copy of the compiler.
  if (name !== ALONE) await timeBuild(trial, best);
  if (ways.length === 1) return best;
  let bestSeconds = Infinity;
  for (const way of ways) {
    const { result: seconds } = await timeBuild(trial, way);
    setting.say(`trial: ${name} ${describeWay(way)}: ${seconds.toFixed(1)} s`);
    if (seconds < bestSeconds) best = way;
    bestSeconds = Math.min(seconds, bestSeconds);
  }
  return best;
}

export interface BuildGoals {
  /** How many times one host alone. */
  readonly overOneHost: number;
  /** How many times the faster of distcc and icecc. */
  readonly overCompilers: number;
}

/** Two rows: the seconds of dsh-make beside those of the others, and the speed-ups over one host. */
export function compareBuilds(
  [bench, what]: readonly [bench: string, what: string],
  { seconds, ways }: Pick<BuildResults, 'seconds' | 'ways'>,
  { overOneHost, overCompilers }: BuildGoals,
): readonly Row[] {
  const { [DSH_MAKE]: ours, ...others } = seconds;
  const { [ALONE]: alone, ...peers } = others;
  // With --only, there is nothing to compare.
  if (!ours || !alone) return [];
  const speedUp = (of: Figure): Figure => scale(of, (each) => alone.value / each);
  const speedUps = Object.entries(peers).map(([name, figure]) => [name, speedUp(figure)]);
  const times = Object.entries(others).map(([name, figure]) => [`${name}, ${ways[name]}`, figure]);
  return [
    makeRow([bench, `${what}: ${DSH_MAKE} ${ways[DSH_MAKE]}`], ours, 's', {
      goal: fasterThanCompilers(peers, overCompilers),
      peers: Object.fromEntries(times),
    }),
    makeRow([bench, 'the same, over one host alone'], speedUp(ours), 'x', {
      goal: { relation: '>=', limit: overOneHost },
      peers: Object.fromEntries(speedUps),
    }),
  ];
}

function fasterThanCompilers({ distcc, icecc }: BuildFigures, times: number): Goal | undefined {
  const seconds = [distcc, icecc].flatMap((figure) => (figure ? [figure.value] : []));
  if (seconds.length === 0) return undefined;
  const basis = `${times} x as fast as distcc and icecc`;
  return { relation: '<=', limit: Math.min(...seconds) / times, basis };
}

/** One build from clean on host h1, in seconds. */
async function timeBuild({ lab, tree }: BuildSite, way: Way): Promise<Observed<number>> {
  await tree.clean();
  const { directory, product } = tree;
  const words = tree.make(way);
  const options = { directory, environment: way.environment, deadlineMs: DEADLINE_MS };
  const seen = await observe(lab, () => runOn(lab, 'h1', words, options));
  const { status } = await lab.runFrom('h1', ['test', '-e', product], { directory });
  if (status !== 0) throw new Error(`${words.join(' ')} succeeded, but did not build ${product}`);
  return { ...seen, result: seen.ms / 1_000 };
}
