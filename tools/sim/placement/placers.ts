/** Defines the placement strategies that the suite compares with `oracle.ts`: dsh and a random choice. */
import { nodeId } from '../../../src/core/cluster/cluster.ts';
import { drawWeighted } from '../../../src/core/placement/candidates.ts';
import { defaultConstraints } from '../../../src/core/wire/constraints.ts';
import { AGENT_CLIENT_ID } from '../daemon.ts';
import type { JobSpec } from '../host.ts';
import type { World } from '../world.ts';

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
      const constraints = {
        ...defaultConstraints,
        memoryBytes: job.isMemoryUndeclared ? 0 : job.memoryBytes,
      };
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
