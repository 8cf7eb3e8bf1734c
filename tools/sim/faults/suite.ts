/**
 * The `faults` suite. By default, it runs 1,000 _trials_, which are simulations with randomly
 * injected faults. The suite uses one worker process per CPU. Every tenth trial runs twice, to
 * verify that the simulation is deterministic.
 */
import { availableParallelism } from 'node:os';
import { execaNode, getOneMessage, sendMessage } from 'execa';
import type { Core } from '../daemon.ts';
import type { SimOptions } from '../options.ts';
import { type Goal, type Row, createRow } from '../report.ts';
import type { Violation } from './scenario.ts';
import { runTrial } from './trial.ts';

/** The maximum number of failed trials that are shrunk (see `shrinkFailure`) and printed. */
const PRINTED_FAILURES_MAX = 5;
const PROCESSES_MAX = 8;
const REPLAY_INTERVAL = 10;

/** The ID and summary of each invariant. */
export const invariants: readonly (readonly [string, string])[] = [
  ['I1', 'tables converge within three ticks after the faults are repaired'],
  ['I2', 'report ages are never underestimated'],
  ['I3', 'reservations match the live jobs'],
  ['I4', 'load is non-negative, and zero when idle'],
  ['I5', 'replayed and forged packets change nothing'],
  ['I6', 'no job is placed on a node that has been down for three ticks'],
  ['I7', 'traffic and tables are bounded'],
  ['I8', 'every request gets a response in time'],
  ['I9', 'no idle node is starved'],
  ['I10', 'no pending request is lost'],
  ['I11', 'dedicated CPUs and memory are never overcommitted'],
];

/** The trials that one worker process runs. */
interface Shard {
  readonly firstSeed: number;
  readonly count: number;
  /** The size of each cluster, or undefined for a random size. */
  readonly nodes: number | undefined;
  /** The fault classes to omit. */
  readonly without: readonly string[];
}

interface Failure {
  readonly seed: number;
  readonly classes: readonly string[];
  readonly violations: readonly Violation[];
}

interface ShardResult {
  readonly cpuMs: number;
  readonly failures: readonly Failure[];
  /** Seeds whose second run did not produce the same events as the first. */
  readonly nondeterministic: readonly number[];
}

/** Runs the suite and returns its result rows. */
export async function runFaultSuite(
  options: SimOptions,
  log: (line: string) => void,
): Promise<Row[]> {
  const { seed: firstSeed, seeds: count, nodes, without = [] } = options;
  const allTrials = { firstSeed, count, nodes, without };
  const results = await Promise.all(splitIntoShards(allTrials).map(runShardInWorker));
  const failures = results.flatMap((result) => result.failures);
  for (const failure of failures.slice(0, PRINTED_FAILURES_MAX)) {
    printFailure(failure, allTrials, log);
  }
  const row = (name: string, value: number, unit: string, limit: number): Row =>
    createRow('faults', name, unit, [value], ['<=', limit] satisfies Goal);
  const cpuMs = results.reduce((sum, result) => sum + result.cpuMs, 0);
  return [
    ...invariants.map(([invariant, description]) => {
      const violatingTrials = failures.filter((failure) => violates(failure, invariant));
      return row(`${invariant} ${description}`, violatingTrials.length, 'trials', 0);
    }),
    row('nondeterministic traces', results.flatMap((r) => r.nondeterministic).length, 'trials', 0),
    createRow('faults', 'CPU time divided by two cores', 's', [cpuMs / 2000]),
  ];
}

function violates({ violations }: Pick<Failure, 'violations'>, invariant: string): boolean {
  return violations.some((violation) => violation.invariant === invariant);
}

function splitIntoShards(allTrials: Shard): Shard[] {
  const processes = Math.min(availableParallelism(), PROCESSES_MAX, allTrials.count);
  return Array.from({ length: processes }, (_, index) => {
    const from = Math.floor((index * allTrials.count) / processes);
    const to = Math.floor(((index + 1) * allTrials.count) / processes);
    return { ...allTrials, firstSeed: allTrials.firstSeed + from, count: to - from };
  });
}

/** The hidden subcommand that runs one shard in a child process. */
export const WORKER_COMMAND = 'faults-worker';

async function runShardInWorker(shard: Shard): Promise<ShardResult> {
  const { ipcOutput } = await execaNode(process.argv[1]!, [WORKER_COMMAND], { ipcInput: shard });
  return ipcOutput[0] as ShardResult;
}

/** Receives a shard from the parent process over IPC, runs it, and sends back the result. */
export async function runAsWorker(): Promise<void> {
  await sendMessage(runShard((await getOneMessage()) as Shard));
}

function runShard({ firstSeed, count, nodes, without }: Shard): ShardResult {
  const failures: Failure[] = [];
  const nondeterministic: number[] = [];
  for (let seed = firstSeed; seed < firstSeed + count; seed += 1) {
    const { hash, violations, scenario } = runTrial({ seed, nodes, without });
    const isReplayed = (seed - firstSeed) % REPLAY_INTERVAL === 0;
    if (isReplayed && runTrial({ seed, nodes, without }).hash !== hash) nondeterministic.push(seed);
    if (violations.length > 0) failures.push({ seed, classes: scenario.faultClasses, violations });
  }
  const { user, system } = process.cpuUsage();
  return { cpuMs: (user + system) / 1000, failures, nondeterministic };
}

function printFailure(
  failure: Failure,
  { nodes, without }: Shard,
  log: (line: string) => void,
): void {
  const { seed, classes, violations } = failure;
  for (const { invariant, description, atMs } of violations) {
    log(`seed ${seed}: ${invariant} at ${(atMs / 1000).toFixed(1)} s: ${description}`);
  }
  const { invariant } = violations[0]!;
  const omitted = [...without, ...shrinkFailure(seed, invariant, classes, { nodes })];
  const nodesOption = nodes === undefined ? '' : ` --nodes ${nodes}`;
  const withoutOption = omitted.length > 0 ? ` --without ${omitted.join(',')}` : '';
  log(`to replay: npm run sim -- faults --seed ${seed} --seeds 1${nodesOption}${withoutOption}`);
}

/**
 * Reduces a failing trial to fewer fault classes. Reruns the trial without each class in turn, and
 * drops that class for good if the same invariant is still violated. Returns the dropped classes.
 */
export function shrinkFailure(
  seed: number,
  invariant: string,
  classes: readonly string[],
  options: { readonly nodes?: number | undefined; readonly core?: Core },
): string[] {
  const dropped: string[] = [];
  for (const name of classes) {
    if (violates(runTrial({ seed, ...options, without: [...dropped, name] }), invariant)) {
      dropped.push(name);
    }
  }
  return dropped;
}
