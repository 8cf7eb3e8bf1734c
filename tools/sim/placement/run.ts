/**
 * Simulates one workload with one placement strategy and seed. For a given seed, every strategy
 * receives the same jobs.
 */
import type { JobSpec } from '../host.ts';
import { createRandom } from '../random.ts';
import { meanOf, quantileOf } from '../report.ts';
import { createWorld, type World } from '../world.ts';
import type { ChosenNode, Placer, PlacementStrategy } from './placers.ts';
import type { Workload } from './workloads.ts';

/** The measurements from one run. */
export interface RunResult {
  /**
   * The workload's primary metric: either the mean slowdown, or the makespan (the seconds from the
   * first arrival until the last job finishes).
   */
  readonly metric: number;
  /**
   * The jobs' mean slowdown. A job's slowdown is its run time divided by the time that it would
   * take alone on the fastest node.
   */
  readonly meanSlowdown: number;
  readonly p99Slowdown: number;
  /** The median time from a placement request to its response. */
  readonly latencyP50Ms: number;
  readonly latencyP99Ms: number;
  /** How many times a node ran out of memory. */
  readonly thrashingCount: number;
  /** The number of jobs whose node died. */
  readonly lost: number;
  /**
   * The number of jobs that found no eligible, reachable node, or did not finish within the
   * simulated time.
   */
  readonly refused: number;
  /**
   * The number of connection attempts to nodes that had been dead for longer than
   * `REPORT_USABLE_MS`.
   */
  readonly attemptsOnDeadNodes: number;
}

/** The fraction of jobs that is discarded as warm-up, while the cluster is still filling. */
const WARM_UP_FRACTION = 0.1;
/** How long a load report stays usable for placement: three ticks. */
const REPORT_USABLE_MS = 4500;

/** Runs each variant of a strategy, and returns the best result. */
export function runBestVariant(
  workload: Workload,
  variants: readonly PlacementStrategy[],
  seed: number,
): RunResult {
  return variants
    .map((each) => runWorkload(workload, each, seed))
    .sort((a, b) => a.metric - b.metric)[0]!;
}

/** Runs a workload to completion and returns its measurements. */
export function runWorkload(
  workload: Workload,
  strategy: PlacementStrategy,
  seed: number,
): RunResult {
  const world = createWorld({
    seed,
    nodes: workload.nodes,
    hasDaemons: strategy.usesDaemons,
    ...(workload.network && { network: workload.network }),
  });
  const placer = strategy.create(world);
  const arrivals = workload.arrivals(createRandom(seed, 'arrivals'));
  workload.scheduleDisturbances?.(world, createRandom(seed, 'disturbances'));

  const outcomes: JobOutcome[] = [];
  const scheduleArrival = (index: number): void => {
    const arrival = arrivals[index];
    if (!arrival) return;
    world.clock.at(arrival.atMs, () => {
      scheduleArrival(index + 1);
      // If the submitting node is down, the job is submitted from the next live node.
      const submittingNode = findSubmittingNode(world, arrival.submittingNode);
      simulateJob(world, placer, submittingNode, arrival.job, (outcome) => outcomes.push(outcome));
    });
  };
  scheduleArrival(0);
  const limitMs = 4 * arrivals.at(-1)!.atMs + 600_000;
  world.clock.run(limitMs, () => outcomes.length === arrivals.length);
  return summarize(world, workload, arrivals.length, outcomes);
}

function findSubmittingNode({ nodes }: World, preferred: number): number {
  for (let step = 0; step < nodes.length; step += 1) {
    const index = (preferred + step) % nodes.length;
    if (nodes[index]!.downSinceMs === undefined) return index;
  }
  return preferred;
}

function summarize(
  world: World,
  workload: Workload,
  count: number,
  outcomes: readonly JobOutcome[],
): RunResult {
  const isBurst = workload.metric === 'makespan';
  const warmUpJobCount = isBurst ? 0 : Math.floor(WARM_UP_FRACTION * count);
  const inOrder = outcomes.toSorted((a, b) => a.arrivedMs - b.arrivedMs);
  const done = inOrder.slice(warmUpJobCount).filter(({ status }) => status === 'done');
  const slowdowns = done.map((outcome) => slowdownOf(workload, outcome)).sort((a, b) => a - b);
  const latenciesMs = done.map(({ latencyMs }) => latencyMs).sort((a, b) => a - b);
  const meanSlowdown = meanOf(slowdowns);
  const makespanMs =
    Math.max(...outcomes.map(({ finishedMs }) => finishedMs)) - inOrder[0]!.arrivedMs;
  return {
    metric: isBurst ? makespanMs / 1000 : meanSlowdown,
    meanSlowdown,
    p99Slowdown: quantileOf(slowdowns, 0.99),
    latencyP50Ms: quantileOf(latenciesMs, 0.5),
    latencyP99Ms: quantileOf(latenciesMs, 0.99),
    thrashingCount: world.nodes.reduce((sum, { host }) => sum + host.thrashingCount(), 0),
    lost: outcomes.filter(({ status }) => status === 'lost').length,
    refused: count - outcomes.length + outcomes.filter(({ status }) => status === 'refused').length,
    attemptsOnDeadNodes: outcomes
      .flatMap(({ downtimesMs }) => downtimesMs)
      .filter((ms) => ms > REPORT_USABLE_MS).length,
  };
}

function slowdownOf({ nodes }: Workload, { job, startedMs, finishedMs }: JobOutcome): number {
  const speed = Math.max(...nodes.map((node) => node.speed));
  const cpus = Math.max(...nodes.map((node) => node.cpus));
  const { workMs, threads, dutyCycle, idleMs = 0 } = job;
  const sleepsMs = dutyCycle
    ? Math.max(0, Math.ceil(workMs / dutyCycle.burstMs) - 1) * dutyCycle.sleepMs
    : 0;
  return (finishedMs - startedMs) / (workMs / Math.min(threads, cpus) / speed + sleepsMs + idleMs);
}

interface JobOutcome {
  readonly job: JobSpec;
  readonly arrivedMs: number;
  /** The latency of the last placement attempt. */
  readonly latencyMs: number;
  readonly node: number;
  readonly startedMs: number;
  readonly finishedMs: number;
  /**
   * The job's outcome. `lost` means that the job's node died, and `refused` that no node was
   * eligible and reachable.
   */
  readonly status: 'done' | 'lost' | 'refused';
  /** For each connection attempt to a dead node, how long that node had been dead. */
  readonly downtimesMs: readonly number[];
}

/**
 * The time from placement until the command starts. A remote node needs an ssh connection first,
 * whereas the local node needs almost no time.
 */
const REMOTE_START_MS = 200;
const LOCAL_START_MS = 5;
/** The timeout after which ssh gives up on a dead node, which does not refuse connections. */
const CONNECT_TIMEOUT_MS = 3000;
const ATTEMPTS_MAX = 5;

/** Takes one job through its life cycle: placement, connection, execution and reporting. */
function simulateJob(
  world: World,
  placer: Placer,
  submittingNode: number,
  job: JobSpec,
  onOutcome: (outcome: JobOutcome) => void,
): void {
  const { clock, nodes } = world;
  const arrivedMs = clock.nowMs();
  const downtimesMs: number[] = [];
  let requestedMs = arrivedMs;
  let latencyMs = 0;
  attemptPlacement();

  function attemptPlacement(): void {
    requestedMs = clock.nowMs();
    placer.place(submittingNode, job, (chosen) => {
      latencyMs = clock.nowMs() - requestedMs;
      if (chosen) connect(chosen);
      else recordOutcome('refused', -1, clock.nowMs());
    });
  }

  function connect(chosen: ChosenNode): void {
    const target = nodes[chosen.node]!;
    if (target.downSinceMs !== undefined) {
      downtimesMs.push(clock.nowMs() - target.downSinceMs);
      clock.after(CONNECT_TIMEOUT_MS, () => {
        chosen.unreachable();
        if (downtimesMs.length < ATTEMPTS_MAX) attemptPlacement();
        else recordOutcome('refused', -1, clock.nowMs());
      });
      return;
    }
    const startDelayMs = chosen.node === submittingNode ? LOCAL_START_MS : REMOTE_START_MS;
    clock.after(startDelayMs, () => run(chosen));
  }

  function run(chosen: ChosenNode): void {
    const target = nodes[chosen.node]!;
    if (target.downSinceMs !== undefined) {
      recordOutcome('lost', chosen.node, clock.nowMs());
      chosen.finished();
      return;
    }
    const startedMs = clock.nowMs();
    chosen.started();
    target.host.start(job, (status) => {
      chosen.finished();
      recordOutcome(status === 'done' ? 'done' : 'lost', chosen.node, startedMs);
    });
  }

  function recordOutcome(status: JobOutcome['status'], node: number, startedMs: number): void {
    const finishedMs = clock.nowMs();
    onOutcome({ job, arrivedMs, latencyMs, node, startedMs, finishedMs, status, downtimesMs });
  }
}
