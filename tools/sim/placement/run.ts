/** One run: a workload, a rule and a seed. With the same seed, every rule gets the same jobs. */
import type { JobSpec } from '../host.ts';
import { createRandom } from '../random.ts';
import { meanOf, quantileOf } from '../report.ts';
import { createWorld, type World } from '../world.ts';
import type { ChosenNode, Placer, PlacerKind } from './placers.ts';
import type { Workload } from './workloads.ts';

export interface RunResult {
  /** By what the workload is judged: the mean slowdown, or the makespan in seconds. */
  readonly figure: number;
  /** Run time divided by the time that the job takes alone on the fastest node. */
  readonly meanSlowdown: number;
  readonly p99Slowdown: number;
  readonly decisionP50Ms: number;
  readonly decisionP99Ms: number;
  readonly thrashings: number;
  readonly lost: number;
  readonly refused: number;
  /** Remote shells to nodes that had been dead for longer than a record is usable. */
  readonly lateAttempts: number;
}

/** The first tenth of the jobs is not counted, because the cluster is still too empty. */
const DISCARDED_SHARE = 0.1;
const DEAD_LIMIT_MS = 4500;

export function runWorkload(workload: Workload, kind: PlacerKind, seed: number): RunResult {
  const world = createWorld({
    seed,
    nodes: workload.nodes,
    hasDaemons: kind.usesDaemons,
    ...(workload.network && { network: workload.network }),
  });
  const placer = kind.create(world);
  const arrivals = workload.arrivals(createRandom(seed, 'arrivals'));
  workload.disturb?.(world, createRandom(seed, 'disturbances'));

  const outcomes: JobOutcome[] = [];
  const arrive = (index: number): void => {
    const arrival = arrivals[index];
    if (!arrival) return;
    world.agenda.at(arrival.atMs, () => {
      arrive(index + 1);
      // If the caller's node is down, nobody calls dsh there.
      const caller = findCaller(world, arrival.caller);
      dispatch(world, placer, caller, arrival.job, (outcome) => outcomes.push(outcome));
    });
  };
  arrive(0);
  const limitMs = 4 * arrivals.at(-1)!.atMs + 600_000;
  world.agenda.run(limitMs, () => outcomes.length === arrivals.length);
  return summarize(world, workload, arrivals.length, outcomes);
}

function findCaller({ nodes }: World, wanted: number): number {
  for (let step = 0; step < nodes.length; step += 1) {
    const index = (wanted + step) % nodes.length;
    if (nodes[index]!.downSinceMs === undefined) return index;
  }
  return wanted;
}

function summarize(
  world: World,
  workload: Workload,
  count: number,
  outcomes: readonly JobOutcome[],
): RunResult {
  const isBurst = workload.measure === 'makespan';
  const discarded = isBurst ? 0 : Math.floor(DISCARDED_SHARE * count);
  const inOrder = outcomes.toSorted((a, b) => a.arrivedMs - b.arrivedMs);
  const done = inOrder.slice(discarded).filter(({ end }) => end === 'done');
  const slowdowns = done.map((outcome) => slowdownOf(workload, outcome)).sort((a, b) => a - b);
  const decisions = done.map(({ decisionMs }) => decisionMs).sort((a, b) => a - b);
  const meanSlowdown = meanOf(slowdowns);
  const makespanMs = Math.max(...outcomes.map(({ endedMs }) => endedMs)) - inOrder[0]!.arrivedMs;
  return {
    figure: isBurst ? makespanMs / 1000 : meanSlowdown,
    meanSlowdown,
    p99Slowdown: quantileOf(slowdowns, 0.99),
    decisionP50Ms: quantileOf(decisions, 0.5),
    decisionP99Ms: quantileOf(decisions, 0.99),
    thrashings: world.nodes.reduce((sum, { machine }) => sum + machine.thrashings(), 0),
    lost: outcomes.filter(({ end }) => end === 'lost').length,
    refused: count - outcomes.length + outcomes.filter(({ end }) => end === 'refused').length,
    lateAttempts: outcomes.flatMap(({ deadMs }) => deadMs).filter((ms) => ms > DEAD_LIMIT_MS)
      .length,
  };
}

function slowdownOf({ nodes }: Workload, { job, startedMs, endedMs }: JobOutcome): number {
  const speed = Math.max(...nodes.map((node) => node.speed));
  const cpus = Math.max(...nodes.map((node) => node.cpus));
  const { workMs, threads, rest } = job;
  const sleepsMs = rest ? Math.max(0, Math.ceil(workMs / rest.burstMs) - 1) * rest.sleepMs : 0;
  return (endedMs - startedMs) / (workMs / Math.min(threads, cpus) / speed + sleepsMs);
}

interface JobOutcome {
  readonly job: JobSpec;
  readonly arrivedMs: number;
  /** How long the final choice took. */
  readonly decisionMs: number;
  readonly node: number;
  readonly startedMs: number;
  readonly endedMs: number;
  /** `lost`: its node died. `refused`: no node was usable or reachable. */
  readonly end: 'done' | 'lost' | 'refused';
  /** For each remote shell that found a node dead: how long the node had been dead. */
  readonly deadMs: readonly number[];
}

/**
 * Time from dsh to the command's first instruction: ssh for other nodes, almost nothing for this
 * one.
 */
const REMOTE_START_MS = 200;
const LOCAL_START_MS = 5;
/** A dead machine does not refuse connections, so dsh's ssh gives up after this time. */
const CONNECT_TIMEOUT_MS = 3000;
const TRIES_MAX = 5;

/** The life of one job: placed, sent to its node by a remote shell, run, reported. */
function dispatch(
  world: World,
  placer: Placer,
  caller: number,
  job: JobSpec,
  finish: (outcome: JobOutcome) => void,
): void {
  const { agenda, nodes } = world;
  const arrivedMs = agenda.nowMs();
  const deadMs: number[] = [];
  let askedMs = arrivedMs;
  let decisionMs = 0;
  attempt();

  function attempt(): void {
    askedMs = agenda.nowMs();
    placer.place(caller, job, (chosen) => {
      decisionMs = agenda.nowMs() - askedMs;
      if (chosen) carry(chosen);
      else end('refused', -1, agenda.nowMs());
    });
  }

  function carry(chosen: ChosenNode): void {
    const target = nodes[chosen.node]!;
    if (target.downSinceMs !== undefined) {
      deadMs.push(agenda.nowMs() - target.downSinceMs);
      agenda.after(CONNECT_TIMEOUT_MS, () => {
        chosen.unreachable();
        if (deadMs.length < TRIES_MAX) attempt();
        else end('refused', -1, agenda.nowMs());
      });
      return;
    }
    const startMs = chosen.node === caller ? LOCAL_START_MS : REMOTE_START_MS;
    agenda.after(startMs, () => run(chosen));
  }

  function run(chosen: ChosenNode): void {
    const target = nodes[chosen.node]!;
    if (target.downSinceMs !== undefined) {
      end('lost', chosen.node, agenda.nowMs());
      chosen.ended();
      return;
    }
    const startedMs = agenda.nowMs();
    chosen.started();
    target.machine.start(job, (how) => {
      chosen.ended();
      end(how === 'done' ? 'done' : 'lost', chosen.node, startedMs);
    });
  }

  function end(how: JobOutcome['end'], node: number, startedMs: number): void {
    const endedMs = agenda.nowMs();
    finish({ job, arrivedMs, decisionMs, node, startedMs, endedMs, end: how, deadMs });
  }
}
