/**
 * `sim faults`: a thousand trials by default, each run twice, divided among one process per
 * core.
 */
import { availableParallelism } from 'node:os';
import { execaNode, getOneMessage, sendMessage } from 'execa';
import type { Core } from '../daemon.ts';
import type { SimOptions } from '../options.ts';
import { type Goal, type Row, rowOf } from '../report.ts';
import type { Violation } from './scenario.ts';
import { runTrial } from './trial.ts';

const SHRUNK_MAX = 5;
const PROCESSES_MAX = 8;

export const invariants: readonly (readonly [string, string])[] = [
  ['I1', 'equal views three ticks after healing'],
  ['I2', 'no record younger than it is'],
  ['I3', 'reservations are the live jobs'],
  ['I4', 'loads not below zero, and zero when idle'],
  ['I5', 'replayed and forged packets change nothing'],
  ['I6', 'no job to a node dead for three ticks'],
  ['I7', 'packets and tables bounded'],
  ['I8', 'each question answered in time'],
  ['I9', 'no idle node starved'],
  ['I10', 'no request forgotten'],
];

/** The trials of one process. */
interface Part {
  readonly firstSeed: number;
  readonly count: number;
  readonly nodes: number | undefined;
  readonly without: readonly string[];
}

interface Failure {
  readonly seed: number;
  readonly classes: readonly string[];
  readonly violations: readonly Violation[];
}

interface PartResult {
  readonly cpuMs: number;
  readonly failures: readonly Failure[];
  /** Seeds whose second run had a different trace. */
  readonly unsteady: readonly number[];
}

export async function runFaults(options: SimOptions, say: (line: string) => void): Promise<Row[]> {
  const { seed: firstSeed, seeds: count, nodes, without = [] } = options;
  const all = { firstSeed, count, nodes, without };
  const results = await Promise.all(shareOut(all).map(startPart));
  const failures = results.flatMap((result) => result.failures);
  for (const failure of failures.slice(0, SHRUNK_MAX)) explain(failure, all, say);
  const row = (name: string, value: number, unit: string, limit: number): Row =>
    rowOf('faults', name, unit, [value], ['<=', limit] satisfies Goal);
  const cpuMs = results.reduce((sum, result) => sum + result.cpuMs, 0);
  return [
    ...invariants.map(([invariant, what]) => {
      const broken = failures.filter((failure) => breaks(failure, invariant));
      return row(`${invariant} ${what}`, broken.length, 'trials', 0);
    }),
    row('second run leaves another trace', results.flatMap((r) => r.unsteady).length, 'trials', 0),
    // The goal is for CPU time, because wall time depends on other work on the machine.
    row('CPU time, shared by two cores', cpuMs / 2000, 's', (300 * Math.max(1000, count)) / 1000),
  ];
}

function breaks({ violations }: Pick<Failure, 'violations'>, invariant: string): boolean {
  return violations.some((violation) => violation.invariant === invariant);
}

function shareOut(all: Part): Part[] {
  const processes = Math.min(availableParallelism(), PROCESSES_MAX, all.count);
  return Array.from({ length: processes }, (_, index) => {
    const from = Math.floor((index * all.count) / processes);
    const to = Math.floor(((index + 1) * all.count) / processes);
    return { ...all, firstSeed: all.firstSeed + from, count: to - from };
  });
}

/** The hidden subcommand that runs one part in a child process. */
export const WORKER_COMMAND = 'faults-worker';

async function startPart(part: Part): Promise<PartResult> {
  const { ipcOutput } = await execaNode(process.argv[1]!, [WORKER_COMMAND], { ipcInput: part });
  return ipcOutput[0] as PartResult;
}

export async function runAsWorker(): Promise<void> {
  await sendMessage(runPart((await getOneMessage()) as Part));
}

function runPart({ firstSeed, count, nodes, without }: Part): PartResult {
  const failures: Failure[] = [];
  const unsteady: number[] = [];
  for (let seed = firstSeed; seed < firstSeed + count; seed += 1) {
    const { hash, violations, scenario } = runTrial({ seed, nodes, without });
    if (runTrial({ seed, nodes, without }).hash !== hash) unsteady.push(seed);
    if (violations.length > 0) failures.push({ seed, classes: scenario.classes, violations });
  }
  const { user, system } = process.cpuUsage();
  return { cpuMs: (user + system) / 1000, failures, unsteady };
}

function explain(failure: Failure, { nodes, without }: Part, say: (line: string) => void): void {
  const { seed, classes, violations } = failure;
  for (const { invariant, what, atMs } of violations) {
    say(`seed ${seed}: ${invariant} at ${(atMs / 1000).toFixed(1)} s: ${what}`);
  }
  const { invariant } = violations[0]!;
  const left = [...without, ...shrinkFailure(seed, invariant, classes, { nodes })];
  const size = nodes === undefined ? '' : ` --nodes ${nodes}`;
  const rest = left.length > 0 ? ` --without ${left.join(',')}` : '';
  say(`again: npm run sim -- faults --seed ${seed} --seeds 1${size}${rest}`);
}

/** Drops kinds of faults one by one, as long as the trial still breaks the same invariant. */
export function shrinkFailure(
  seed: number,
  invariant: string,
  classes: readonly string[],
  options: { readonly nodes?: number | undefined; readonly core?: Core },
): string[] {
  const dropped: string[] = [];
  for (const name of classes) {
    if (breaks(runTrial({ seed, ...options, without: [...dropped, name] }), invariant))
      dropped.push(name);
  }
  return dropped;
}
