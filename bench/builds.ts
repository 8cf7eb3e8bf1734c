/** Builds of one program by several contenders, each at its best. */
import type { Lab } from '../lab/cluster.ts';
import { type Figure, median, scale } from './figure.ts';
import { observe, type Observed } from './observe.ts';
import { type Goal, makeRow, type Row } from './row.ts';
import type { Setting } from './setting.ts';
import type { MakeCall, SourceTree } from './source-tree.ts';
import { timeInTurn } from './timing.ts';

export interface Contender {
  readonly name: string;
  readonly ways: readonly Way[];
  /** Prepares each of its builds, and cleans up. */
  around?<T>(build: () => Promise<T>): Promise<T>;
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
}

/** The contender without other hosts. */
export const ALONE = 'one host alone';
/** The contender that all others are compared with. */
export const DSH_MAKE = 'dsh-make';

/** Builds `trial` once in each way of each contender, and keeps the fastest one. */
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
    const way = await findBestWay(setting, lab, trial, { ...each, ways });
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
    for (const { name, ways, around } of contenders) {
      const way = ways[0]!;
      const build = (): Promise<Observed<number>> => timeBuild(setting, lab, tree, way);
      const seen = await (around ? around(build) : build());
      const took = `${seen.result.toFixed(1)} s`;
      setting.say(`${name} ${describeWay(way)}: ${took}, CPU time ${describeCpu(seen.cpuMs)}`);
      seconds.get(name)!.push(seen.result);
      load.get(name)!.push(Math.max(...seen.load));
    }
  }
  return { seconds: takeMedians(seconds), load: takeMedians(load) };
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
  lab: Lab,
  trial: SourceTree,
  { name, ways }: Contender,
): Promise<Way> {
  let best = ways[0]!;
  if (setting.isQuick || ways.length === 1) return best;
  let bestSeconds = Infinity;
  for (const way of ways) {
    const { result: seconds } = await timeBuild(setting, lab, trial, way);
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

/** Two rows: the seconds of dsh-make beside those of the others, and how many times one host that is. */
export function compareBuilds(
  [bench, what]: readonly [bench: string, what: string],
  times: BuildFigures,
  { overOneHost, overCompilers }: BuildGoals,
): readonly Row[] {
  const { [DSH_MAKE]: ours, ...others } = times;
  const { [ALONE]: alone, ...peers } = others;
  // With --only, there is nothing to compare.
  if (!ours || !alone) return [];
  const speedUp = (of: Figure): Figure => scale(of, (seconds) => alone.value / seconds);
  const speedUps = Object.entries(peers).map(([name, figure]) => [name, speedUp(figure)]);
  return [
    makeRow([bench, what], ours, 's', {
      goal: fasterThanCompilers(peers, overCompilers),
      peers: others,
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
async function timeBuild(
  setting: Setting,
  lab: Lab,
  tree: SourceTree,
  way: Way,
): Promise<Observed<number>> {
  await tree.clean();
  const assignments = Object.entries(way.environment ?? {}).map(
    ([name, value]) => `${name}=${value}`,
  );
  const words = ['env', ...assignments, ...tree.make(way)];
  const plan = { commands: { build: { words } }, rounds: 1, directory: tree.directory };
  const seen = await observe(lab, async () => {
    const { build } = await timeInTurn(setting, lab, 'h1', plan);
    return build[0]! / 1000;
  });
  if (!tree.isBuilt()) throw new Error(`${words.join(' ')} succeeded and built nothing`);
  return seen;
}
