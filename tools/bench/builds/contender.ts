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
  /** Whether the build keeps the caches of the previous one. */
  readonly isWarm?: true;
  /** Whether an untimed `dshctl up` runs after the caches have been cleared. */
  readonly isAfterUp?: true;
  /** Whether the caller takes no jobs. Only a build with `isAfterUp` changes that setting. */
  readonly isSubmitOnly?: true;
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
  /** The caller's part of that time. */
  readonly callerCpuSeconds: number;
}

/** Marks the label of a build whose caller takes no jobs. */
export const SUBMIT_ONLY = 'submit-only';

/** Times one clean build that starts on h1. With `isCold`, the tool's caches are cleared first. */
export async function timeBuild(
  lab: BuildLab,
  target: BuildTarget,
  variant: Variant,
  { isCold = false } = {},
): Promise<BuildSample> {
  const { mode, jobs, clearCaches, isAfterUp } = variant;
  const make = mode.make(target.compiler, jobs);
  await lab.runWithoutQuota(target.clean(make));
  if (isCold) await clearCaches?.();
  if (isAfterUp) await lab.bringUp(variant);
  const { result: seconds, cpuMs } = await measureHostUsage(lab.lab, () =>
    timeScript(lab.run, `${make} -s -j${jobs} ${target.arguments}`),
  );
  await lab.runWithoutQuota(target.check);
  const totalMs = cpuMs.reduce((sum, each) => sum + each);
  return { seconds, cpuSeconds: totalMs / 1_000, callerCpuSeconds: cpuMs[0]! / 1_000 };
}

/** Returns the seconds that a command takes, excluding the time that `run` needs to enter a host. */
export async function timeScript(run: BuildLab['run'], command: string): Promise<number> {
  const output = await run(`start=$EPOCHREALTIME; ${command} >&2; echo $start $EPOCHREALTIME`);
  const [start, end] = output.split(' ').map(Number);
  return end! - start!;
}

/** Returns a label such as `distcc, -j12, pump mode`. */
export function describeVariant(variant: Variant): string {
  const { name, jobs, mode, link, isSubmitOnly, isAfterUp, isWarm } = variant;
  const state = [isSubmitOnly && SUBMIT_ONLY, isAfterUp && 'after dshctl up', isWarm && 'warm'];
  return [name, `-j${jobs}`, mode.note, link, ...state].filter(Boolean).join(', ');
}
