/**
 * Compares dsh-make with distcc, icecream and a single host on one source tree.
 * docs/benchmarks.md describes the method.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { LinkName } from '../../lab/link.ts';
import { startDistccContender } from '../baselines/distcc.ts';
import { createIcecreamContender } from '../baselines/icecc.ts';
import type { BenchContext } from '../context.ts';
import { measureHostUsage } from '../host-usage.ts';
import type { ResultRow } from '../result-row.ts';
import { LINK_SETTLING_MS } from '../workload-lab.ts';
import type { BuildLab } from './build-lab.ts';
import type { BuildTarget, Contender, Variant } from './contender.ts';
import { describeVariant, timeBuild, timeScript } from './contender.ts';
import { type BuildOutputs, compareBuildOutputs, readBuildOutputs } from './outputs.ts';
import {
  type BuildResults,
  createResults,
  DSH_MAKE,
  ESTIMATED_SINGLE_HOST,
  SINGLE_HOST,
} from './results.ts';

/** What a benchmark builds. */
export interface BuildPlan {
  /** The benchmark's name on the command line. */
  readonly bench: string;
  readonly title: string;
  readonly target: BuildTarget;
  /** The target on which each tool's fastest variant is found. */
  readonly sweepTarget: BuildTarget;
  /** The links on which dsh-make builds in addition to `lan`. */
  readonly slowLinks: readonly LinkName[];
  /** The CPU quota of each host, where 100 is one CPU. */
  readonly quotaPercent: number;
  /**
   * Whether each round also has builds with warm caches, after `dshctl up`, and with a submit-only
   * caller. The user must own the cluster.
   */
  readonly hasWarmBuilds: boolean;
  /** How often to time a build with nothing to do. */
  readonly noOpRounds: number;
}

interface Comparison extends BuildPlan {
  readonly context: BenchContext;
  readonly lab: BuildLab;
  readonly results: BuildResults;
}

/** The values of `-j` with which every tool is tried. */
const JOB_COUNTS = [10, 20, 40];
/**
 * The default number of rounds. With three samples, the quartiles in a row are the minimum and the
 * maximum.
 */
const ROUNDS = 3;
/** The ratio to the other baseline's time in round one from which a baseline is not repeated. */
const CLEARLY_SLOWER = 1.15;
/** The duration below which a build is repeated in any case. */
const SHORT_BUILD_SECONDS = 120;

/** Runs the comparison on h1's source tree. Every sample is logged and saved as it is taken. */
export async function compareBuilds(
  context: BenchContext,
  lab: BuildLab,
  plan: BuildPlan,
): Promise<readonly ResultRow[]> {
  const comparison = { ...plan, context, lab, results: createResults(context, plan) };
  const contenders = await startContenders(comparison);
  await lab.lab.host('h1').setLink('lan');
  const variants: Variant[] = [];
  for (const contender of contenders) {
    variants.push(...listVariants(comparison, await findFastestVariant(comparison, contender)));
  }
  await timeRounds(comparison, variants);
  return comparison.results.toRows();
}

async function startContenders({ lab, context }: Comparison): Promise<Contender[]> {
  const all: Contender[] = [
    { name: DSH_MAKE, modes: [{ make: () => DSH_MAKE }], clearCaches: lab.clearCaches },
    await startDistccContender(lab.lab),
    createIcecreamContender(lab.lab),
  ];
  const names = ['make', ...all.map(({ name }) => name)];
  if (context.only?.split(',').some((name) => !names.includes(name))) {
    throw new Error(`--only must be a subset of ${names.join(',')}`);
  }
  return all.filter(({ name }) => isSelected(context, name));
}

function isSelected({ only }: BenchContext, name: string): boolean {
  return only?.split(',').includes(name) ?? true;
}

/** Sweeps `-j` in the tool's usual mode, and then tries its other modes with the best value. */
async function findFastestVariant(comparison: Comparison, contender: Contender): Promise<Variant> {
  const { context, lab, sweepTarget, results } = comparison;
  const fixedJobs = context.jobs ?? (context.isQuick ? JOB_COUNTS[0] : undefined);
  const jobCounts = fixedJobs === undefined ? JOB_COUNTS : [fixedJobs];
  const [usualMode, ...otherModes] = contender.modes;
  let best: Variant = { ...contender, mode: usualMode, jobs: jobCounts[0]! };
  if (jobCounts.length === 1 && otherModes.length === 0) return best;
  await lab.stopAgent();
  // On a small target, the time to fill the caches would hide the effect of -j.
  if (contender.clearCaches) await timeBuild(lab, sweepTarget, best, { isCold: true });
  let bestSeconds = Infinity;
  const tryVariant = async (variant: Variant): Promise<void> => {
    const sample = await timeBuild(lab, sweepTarget, variant);
    results.addTrial(describeVariant(variant), sample);
    if (sample.seconds < bestSeconds) [best, bestSeconds] = [variant, sample.seconds];
  };
  for (const jobs of jobCounts) await tryVariant({ ...best, jobs });
  for (const mode of otherModes) {
    const variant = { ...best, mode };
    await tryVariant(variant).catch((error: Error) => logFailure(context, variant, error));
  }
  return best;
}

/** Returns a tool's builds of one round, in order. Each warm build follows its cold one. */
function listVariants({ context, hasWarmBuilds, slowLinks }: Comparison, cold: Variant): Variant[] {
  const variants = [cold];
  if (hasWarmBuilds && cold.clearCaches) variants.push({ ...cold, isWarm: true });
  // In its usual mode, distcc compiles nothing on the caller, like a submit-only dsh.
  if (hasWarmBuilds && cold.mode !== cold.modes[0]) variants.push({ ...cold, mode: cold.modes[0] });
  if (cold.name !== DSH_MAKE) return variants;
  if (hasWarmBuilds) {
    variants.push(
      { ...cold, isSubmitOnly: true, isAfterUp: true },
      { ...cold, isSubmitOnly: true, isWarm: true },
      // This one comes last, because it makes the caller take jobs again.
      { ...cold, isAfterUp: true },
    );
  }
  const links = slowLinks.filter((link) => context.links?.includes(link) ?? true);
  return [...variants, ...links.map((link) => ({ ...cold, link }))];
}

/** Interleaves the variants, so that a drift in the speed of this system affects them equally. */
async function timeRounds(comparison: Comparison, variants: readonly Variant[]): Promise<void> {
  const { context, results } = comparison;
  const localOutputs = await recordSingleHost(comparison);
  const firstRound = new Map<Variant, number>();
  for (const variant of variants) {
    const seconds = await recordBuild(comparison, variant);
    if (seconds === undefined) continue;
    firstRound.set(variant, seconds);
    if (variant.name === DSH_MAKE && variant === variants[0]) {
      await examineFinishedBuild(comparison, variant, localOutputs);
    }
  }
  const baselines = [...firstRound].filter(([{ name }]) => name !== DSH_MAKE);
  const limit = CLEARLY_SLOWER * Math.min(...baselines.map(([, seconds]) => seconds));
  const repeated = [...firstRound].filter(
    ([{ name }, time]) => name === DSH_MAKE || time < Math.max(limit, SHORT_BUILD_SECONDS),
  );
  for (let round = 2; round <= (context.rounds ?? context.fullOrQuick(ROUNDS, 1)); round += 1) {
    results.startNextRound();
    await recordSingleHost(comparison);
    for (const [variant] of repeated) await recordBuild(comparison, variant);
  }
}

/** Records a build by make on h1, and returns its outputs, unless `--only` excludes make. */
async function recordSingleHost(comparison: Comparison): Promise<BuildOutputs | undefined> {
  const { context, lab, target, results, quotaPercent } = comparison;
  if (!isSelected(context, 'make')) return undefined;
  await lab.stopAgent();
  await lab.runWithoutQuota(target.clean('make'));
  const command = `make -s -j2 ${target.arguments}`;
  const record = (label: string, seconds: number, cpuSeconds: number): void =>
    results.addBuild(label, { seconds, cpuSeconds, callerCpuSeconds: cpuSeconds });
  if (context.isBaselineEstimated) {
    const script = `TIMEFORMAT='%U %S'; { time ${command} >&3 2>&3; } 3>&2 2>&1`;
    const [userSeconds, systemSeconds] = (await lab.runWithoutQuota(script)).split(' ').map(Number);
    const cpuSeconds = userSeconds! + systemSeconds!;
    record(ESTIMATED_SINGLE_HOST, (100 * cpuSeconds) / quotaPercent, cpuSeconds);
  } else {
    const { result, cpuMs } = await measureHostUsage(lab.lab, () => timeScript(lab.run, command));
    record(SINGLE_HOST, result, cpuMs[0]! / 1_000);
  }
  await lab.runWithoutQuota(target.check);
  return readBuildOutputs(lab.locateTree());
}

/** Records one build, and returns its seconds. After a failure, the other tools can continue. */
async function recordBuild(
  { context, lab, target, results }: Comparison,
  variant: Variant,
): Promise<number | undefined> {
  await lab.lab.host('h1').setLink(variant.link ?? 'lan');
  if (variant.link) await sleep(LINK_SETTLING_MS);
  // dsh's file servers watch the source tree, which must not count against another tool.
  if (variant.name !== DSH_MAKE) await lab.stopAgent();
  try {
    const sample = await timeBuild(lab, target, variant, { isCold: !variant.isWarm });
    results.addBuild(describeVariant(variant), sample);
    return sample.seconds;
  } catch (error) {
    logFailure(context, variant, error as Error);
    process.exitCode = 1;
    return undefined;
  }
}

/** Times builds with nothing to do, and compares the object files, after a build by dsh-make. */
async function examineFinishedBuild(
  { context, lab, target, results, bench, noOpRounds }: Comparison,
  { jobs }: Variant,
  local: BuildOutputs | undefined,
): Promise<void> {
  const distributed = readBuildOutputs(lab.locateTree());
  for (let round = context.fullOrQuick(noOpRounds, 1); round > 0; round -= 1) {
    for (const make of ['make', DSH_MAKE]) {
      // A quota pauses a host for most of every 100 ms, which would hide a difference of 20 ms.
      const command = `${make} -s -j${jobs} ${target.arguments}`;
      results.addNoOp(make, await timeScript(lab.runWithoutQuota, command));
    }
  }
  const rebuilt = readBuildOutputs(lab.locateTree());
  if (local) {
    results.addRow(compareBuildOutputs([bench, DSH_MAKE], { local, distributed, rebuilt }));
  }
}

function logFailure(context: BenchContext, variant: Variant, { message }: Error): void {
  context.log(`${describeVariant(variant)} failed: ${message.slice(-2_000)}`);
}
