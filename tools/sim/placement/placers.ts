/**
 * Rules that choose the node of a job: the shipped daemon, and what it is compared with, chance and perfect
 * knowledge.
 */
import { nodeId } from '../../../src/core/cluster/cluster.ts';
import { drawWeighted } from '../../../src/core/placement/candidates.ts';
import { noWishes } from '../../../src/core/wire/constraints.ts';
import { AGENT } from '../daemon.ts';
import type { JobSpec } from '../host.ts';
import type { Random } from '../random.ts';
import type { World, WorldNode } from '../world.ts';

export interface ChosenNode {
  /** Index of the node. */
  readonly node: number;
  started(): void;
  ended(): void;
  /** Reports that the remote shell could not reach the node. */
  unreachable(): void;
}

export interface Placer {
  /** Undefined: no node is usable. */
  place(caller: number, job: JobSpec, placed: (chosen: ChosenNode | undefined) => void): void;
}

export interface PlacerKind {
  readonly name: string;
  readonly usesDaemons: boolean;
  create(world: World): Placer;
}

export const shippedPlacer: PlacerKind = {
  name: 'dsh',
  usesDaemons: true,
  create: (world) => ({
    place(caller, job, placed) {
      const { daemon } = world.nodes[caller]!;
      const wishes = { ...noWishes, memoryBytes: job.memoryBytes };
      daemon.ask(AGENT, { op: 'place', wishes }, (reply) => {
        if (reply?.op !== 'placed') {
          placed(undefined);
          return;
        }
        const tell = daemon.reportOn(AGENT, reply.job);
        placed({
          node: world.indexOf(nodeId(reply.node)),
          started: () => tell('started'),
          ended: () => tell('ended'),
          unreachable: () => tell('unreachable'),
        });
      });
    },
  }),
};

/** At random, in proportion to the CPUs and their speed. */
export const randomPlacer: PlacerKind = {
  name: 'random',
  usesDaemons: false,
  create(world) {
    const random = world.random('random placer');
    const capacities = world.nodes.map(({ spec }) => spec.cpus * spec.speed);
    return {
      place: (_caller, _job, placed) =>
        placed({
          node: drawWeighted(capacities, random),
          started() {},
          ended() {},
          unreachable() {},
        }),
    };
  },
};

/**
 * Knows without delay which jobs run or are on their way, but not how long they take. Picks the
 * node with the least load after placement and enough memory. This is not a strict optimum.
 */
export const oraclePlacer: PlacerKind = {
  name: 'oracle',
  usesDaemons: false,
  create(world) {
    const random = world.random('oracle placer');
    const coming = world.nodes.map(() => 0);
    const promisedBytes = world.nodes.map(() => 0);
    return {
      place(_caller, job, placed) {
        const up = world.nodes.filter(({ downSinceMs }) => downSinceMs === undefined);
        const roomy = up.filter(
          ({ index, spec }) =>
            job.memoryBytes === 0 ||
            promisedBytes[index]! + job.memoryBytes < 0.9 * spec.totalBytes,
        );
        const cost = ({ index, machine, spec }: WorldNode): number =>
          (machine.runnable() + coming[index]! + 1) / (spec.cpus * spec.speed);
        const node = pickLeastBy(roomy.length > 0 ? roomy : up, cost, random)?.index;
        if (node === undefined) {
          placed(undefined);
          return;
        }
        coming[node]! += job.threads;
        promisedBytes[node]! += job.memoryBytes;
        let waits = true;
        const arrive = (): void => {
          if (waits) coming[node]! -= job.threads;
          waits = false;
        };
        const leave = (): void => {
          arrive();
          promisedBytes[node]! -= job.memoryBytes;
        };
        placed({ node, started: arrive, ended: leave, unreachable: leave });
      },
    };
  },
};

export const placers = [randomPlacer, shippedPlacer, oraclePlacer] as const;

/** Ties are broken at random. */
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
