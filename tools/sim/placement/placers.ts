/**
 * Defines the placement strategies that the suite compares: the real daemon, a random baseline and
 * an oracle.
 */
import { nodeId } from '../../../src/core/cluster/cluster.ts';
import { drawWeighted } from '../../../src/core/placement/candidates.ts';
import { defaultConstraints } from '../../../src/core/wire/constraints.ts';
import { AGENT_CLIENT_ID } from '../daemon.ts';
import type { JobSpec } from '../host.ts';
import type { Random } from '../random.ts';
import type { World, WorldNode } from '../world.ts';

/** The result of a placement, with callbacks that report the job's progress. */
export interface ChosenNode {
  /** Index of the node. */
  readonly node: number;
  started(): void;
  finished(): void;
  /** Reports that the remote shell could not reach the node. */
  unreachable(): void;
}

/** An instance of a placement strategy, bound to one simulated cluster. */
export interface Placer {
  /**
   * Chooses a node for a job that is submitted from the node with the index `submittingNode`. Calls
   * `onPlaced` with the choice, or with undefined if no node is eligible.
   */
  place(
    submittingNode: number,
    job: JobSpec,
    onPlaced: (chosen: ChosenNode | undefined) => void,
  ): void;
}

/** A named placement strategy. */
export interface PlacementStrategy {
  readonly name: string;
  readonly usesDaemons: boolean;
  create(world: World): Placer;
}

/** Places jobs with the real daemon's code. */
export const dshStrategy: PlacementStrategy = {
  name: 'dsh',
  usesDaemons: true,
  create: (world) => ({
    place(submittingNode, job, onPlaced) {
      const { daemon } = world.nodes[submittingNode]!;
      const constraints = { ...defaultConstraints, memoryBytes: job.memoryBytes };
      daemon.requestNode(AGENT_CLIENT_ID, { op: 'place', constraints }, (reply) => {
        if (reply?.op !== 'placed') {
          onPlaced(undefined);
          return;
        }
        const report = daemon.createJobReporter(AGENT_CLIENT_ID, reply.job);
        onPlaced({
          node: world.indexOf(nodeId(reply.node)),
          started: () => report('started'),
          finished: () => report('finished'),
          unreachable: () => report('unreachable'),
        });
      });
    },
  }),
};

/** Chooses a node at random, weighted by CPU count and speed. */
export const randomStrategy: PlacementStrategy = {
  name: 'random',
  usesDaemons: false,
  create(world) {
    const random = world.random('random placer');
    const capacities = world.nodes.map(({ spec }) => spec.cpus * spec.speed);
    return {
      place: (_submittingNode, _job, onPlaced) =>
        onPlaced({
          node: drawWeighted(capacities, random),
          started() {},
          finished() {},
          unreachable() {},
        }),
    };
  },
};

/**
 * An idealized strategy that knows instantly which jobs are running or starting, but not how long
 * they will take. Among the nodes with enough memory, it chooses the one whose load would be lowest
 * after the placement. That choice is not strictly optimal.
 */
export const oracleStrategy: PlacementStrategy = {
  name: 'oracle',
  usesDaemons: false,
  create(world) {
    const random = world.random('oracle placer');
    const startingThreads = world.nodes.map(() => 0);
    const reservedBytes = world.nodes.map(() => 0);
    return {
      place(_submittingNode, job, onPlaced) {
        const liveNodes = world.nodes.filter(({ downSinceMs }) => downSinceMs === undefined);
        const nodesWithEnoughMemory = liveNodes.filter(
          ({ index, spec }) =>
            job.memoryBytes === 0 ||
            reservedBytes[index]! + job.memoryBytes < 0.9 * spec.totalBytes,
        );
        const cost = ({ index, host, spec }: WorldNode): number =>
          (host.runnable() + startingThreads[index]! + 1) / (spec.cpus * spec.speed);
        const node = pickLeastBy(
          nodesWithEnoughMemory.length > 0 ? nodesWithEnoughMemory : liveNodes,
          cost,
          random,
        )?.index;
        if (node === undefined) {
          onPlaced(undefined);
          return;
        }
        startingThreads[node]! += job.threads;
        reservedBytes[node]! += job.memoryBytes;
        let isStarting = true;
        const markStarted = (): void => {
          if (isStarting) startingThreads[node]! -= job.threads;
          isStarting = false;
        };
        const release = (): void => {
          markStarted();
          reservedBytes[node]! -= job.memoryBytes;
        };
        onPlaced({ node, started: markStarted, finished: release, unreachable: release });
      },
    };
  },
};

/** All strategies, in the order in which they are reported. */
export const strategies = [randomStrategy, dshStrategy, oracleStrategy] as const;

/** Returns the item with the lowest cost, breaking ties at random. */
function pickLeastBy<T>(
  items: readonly T[],
  cost: (item: T) => number,
  random: Random,
): T | undefined {
  const costs = items.map(cost);
  const least = Math.min(...costs);
  const best = items.filter((_, index) => costs[index] === least);
  return best[Math.floor(random() * best.length)];
}
