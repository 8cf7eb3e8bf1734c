/** Describes what the build benchmarks compare, and times one build. */
import type { LinkName } from '../../lab/link.ts';
import { measureHostUsage } from '../host-usage.ts';
import type { BuildLab } from './build-lab.ts';

/** A tool that takes part in the comparison. */
export interface Contender {
  readonly name: string;
  /** The ways to invoke the tool, starting with the usual one. */
  readonly modes: readonly [Mode, ...Mode[]];
  /** Removes all that the tool has cached on any host. */
  clearCaches?(): Promise<void>;
}

/** One way to invoke a tool, such as distcc's pump mode. */
export interface Mode {
  readonly note?: string;
  /** Returns the shell words that replace `make`. `compiler` is the project's default CC. */
  make(compiler: string, jobs: number): string;
}

/** A contender with all its settings chosen. */
export interface Variant extends Contender {
  readonly mode: Mode;
  readonly jobs: number;
  /** The link of h1. Default: `lan`. */
  readonly link?: LinkName;
  /** The build keeps the caches of the previous one. */
  readonly isWarm?: true;
}

/** Something that make can build in the lab's source tree. */
export interface BuildTarget {
  /** make's arguments, as shell words. */
  readonly arguments: string;
  /** The project's default CC. */
  readonly compiler: string;
  /** Returns a script that removes the outputs. `make` is the command that will build them next. */
  clean(make: string): string;
  /** A script that fails unless the build is complete. */
  readonly check: string;
}

/** The measurements of one build. */
export interface BuildSample {
  readonly seconds: number;
  /** The CPU time of all hosts that took part. */
  readonly cpuSeconds: number;
  /** The share of that time on hosts other than the caller. */
  readonly remotePercent: number;
}

/** Times one clean build that starts on h1. With `isCold`, the tool's caches are cleared first. */
export async function timeBuild(
  lab: BuildLab,
  target: BuildTarget,
  { mode, jobs, clearCaches }: Variant,
  { isCold = false } = {},
): Promise<BuildSample> {
  const make = mode.make(target.compiler, jobs);
  await lab.runWithoutQuota(target.clean(make));
  if (isCold) await clearCaches?.();
  const { result: seconds, cpuMs } = await measureHostUsage(lab.lab, () =>
    timeScript(lab.run, `${make} -s -j${jobs} ${target.arguments}`),
  );
  await lab.runWithoutQuota(target.check);
  const totalMs = cpuMs.reduce((sum, each) => sum + each);
  return { seconds, cpuSeconds: totalMs / 1_000, remotePercent: 100 * (1 - cpuMs[0]! / totalMs) };
}

/** Returns the seconds that a command takes, excluding the time that `run` needs to enter a host. */
export async function timeScript(run: BuildLab['run'], command: string): Promise<number> {
  const output = await run(`start=$EPOCHREALTIME; ${command} >&2; echo $start $EPOCHREALTIME`);
  const [start, end] = output.split(' ').map(Number);
  return end! - start!;
}

/** Returns a label such as `distcc, -j12, pump mode`. */
export function describeVariant({ name, jobs, mode, link, isWarm }: Variant): string {
  return [name, `-j${jobs}`, mode.note, link, isWarm && 'warm'].filter(Boolean).join(', ');
}
