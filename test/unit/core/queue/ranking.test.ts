/** Tests that queued jobs are ranked like immediate ones. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { JobConstraints } from '../../../../src/core/wire/constraints.ts';
import type { ControlReply } from '../../../../src/core/wire/control.ts';
import { createVirtualCluster, unconstrained } from '../../../fixtures/virtual-cluster.ts';
import type { DaemonPolicy } from '../../../../src/core/state/placement-state.ts';

interface Node {
  readonly cpus: number;
  readonly speed?: number;
  readonly loadWeight?: number;
  readonly memoryWeight?: number;
  readonly runnable?: number;
  readonly freeBytes?: number;
  readonly rttMs?: number;
}

const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 };
const label = { user: 'ann', command: '', detached: '1' };
const ways = {
  immediate: { constraints: unconstrained },
  queued: { constraints: { ...unconstrained, wait } },
  'without waiting': { constraints: { ...unconstrained, wait: { ...wait, limitMs: 500 } } },
  nested: {
    constraints: { ...unconstrained, wait: { ...wait, parent: { id: 'p', cpus: 1, depth: 1 } } },
  },
  detached: { constraints: unconstrained, label },
  'array or Slurm': { constraints: { ...unconstrained, wait }, label, isProvisional: true },
} as const;

/** Starts the nodes h0, h1 and so on. Jobs are submitted on h0. */
function start(specs: readonly Node[], policy?: DaemonPolicy) {
  const nodes = specs.map((spec, index) => ({ name: `h${index}`, ...spec }));
  const linkRttsMs = Object.fromEntries(nodes.map(({ name, rttMs = 0 }) => [name, rttMs]));
  const cluster = createVirtualCluster({ nodes, linkRttsMs, ...(policy && { policy }) });
  cluster.run(5000);
  for (const node of nodes) cluster.measure(node.name, { ...node, totalBytes: 2 ** 40 });
  cluster.run(2000);
  const replies: ControlReply[] = [];
  cluster.onReply = (reply) => void replies.push(reply);
  /** Submits jobs all at once, and returns the nodes of those that are placed within `ms`. */
  function submit(way: { constraints: JobConstraints }, count = 1, ms = 1000): string[] {
    replies.length = 0;
    for (let id = 0; id < count; id += 1) cluster.send('h0', { op: 'place', id, ...way });
    cluster.run(ms);
    return replies.flatMap((reply) => (reply.op === 'placed' ? reply.node : []));
  }
  function getCosts(): Map<string, number> {
    cluster.send('h0', { op: 'nodes', id: 0 });
    const { nodes: statuses } = replies.findLast((reply) => reply.op === 'nodes')!;
    return new Map(statuses.map(({ name, cost }) => [name, cost!]));
  }
  return { cluster, replies, submit, getCosts };
}

/** Every node has a free CPU, because only an immediate job could go to a full one. */
const clusters: fc.Arbitrary<Node[]> = fc.array(
  fc.record({
    cpus: fc.constantFrom(4, 8, 64),
    runnable: fc.nat(3),
    speed: fc.constantFrom(0.5, 1, 1.2),
    loadWeight: fc.constantFrom(1, 2),
    memoryWeight: fc.constantFrom(1, 3),
    freeBytes: fc.constantFrom(2 ** 32, 2 ** 37),
    rttMs: fc.constantFrom(0, 5, 30),
  }),
  { minLength: 2, maxLength: 8 },
);
const contrary: DaemonPolicy = {
  name: 'contrary',
  cost: ({ speed, cpus, jobs }) => speed * cpus + jobs,
};

test('every way to submit a job picks a node of the lowest cost', { tags: ['slow'] }, async () => {
  const property = fc.property(clusters, fc.option(fc.constant(contrary)), (nodes, policy) => {
    for (const [name, way] of Object.entries(ways)) {
      const { submit, getCosts } = start(nodes, policy ?? undefined);
      const costs = getCosts();
      expect(costs.get(submit(way)[0]!), name).toBeCloseTo(Math.min(...costs.values()), 6);
    }
  });
  await fc.assert(property, { numRuns: 40 });
});

test('making a node faster or less loaded never lowers its rank', async () => {
  const improvements = fc.constantFrom({ speed: 1.3 }, { loadWeight: 0.9 }, { runnable: 0 });
  const property = fc.property(clusters, fc.nat(1), improvements, (nodes, index, improvement) => {
    const rank = (specs: readonly Node[]): number => {
      const costs = start(specs).getCosts();
      return [...costs.values()].filter((cost) => cost < costs.get(`h${index}`)!).length;
    };
    expect(rank(nodes.with(index, { ...nodes[index]!, ...improvement }))).toBeLessThanOrEqual(
      rank(nodes),
    );
  });
  await fc.assert(property, { numRuns: 40 });
});

const laptop = { cpus: 8, loadWeight: 4 };

test.for([0, 30])(
  'an array spreads over the servers before it uses the laptop, at %d ms',
  (rttMs) => {
    const { submit } = start([{ ...laptop, rttMs }, { cpus: 8 }, { cpus: 8 }]);
    const nodes = submit(ways.queued, 30);
    expect(nodes.slice(0, 4).sort()).toEqual(['h1', 'h1', 'h2', 'h2']);
    expect(nodes.slice(16)).toEqual(Array(8).fill('h0'));
  },
);

test('a burst of jobs takes an offer and a reply each, however many nodes have room', () => {
  const { cluster, replies, submit } = start([
    laptop,
    ...Array.from({ length: 12 }, () => ({ cpus: 4 })),
  ]);
  function countPackets(): number {
    cluster.send('h0', { op: 'counters', id: 0 });
    return replies.findLast((reply) => reply.op === 'counters')!.counters.packetsReceived;
  }
  const before = countPackets();
  expect(new Set(submit(ways.queued, 12, 15)).size).toBe(12);
  // The third packet is an allowance for gossip.
  expect(countPackets() - before).toBeLessThanOrEqual(3 * 12);
});

test('a queued job finds the one fast node of a large cluster', () => {
  const { submit } = start(
    Array.from({ length: 50 }, (_, at) => ({ cpus: 4, speed: at === 37 ? 2 : 1 })),
  );
  for (const _ of '1234') expect(submit(ways.queued, 1, 10)).toEqual(['h37']);
});

test.for(['immediate', 'queued'] as const)(
  'a late reply does not cost the %s job its best node',
  (way) => {
    const { cluster, submit } = start([laptop, { cpus: 8, speed: 2 }, { cpus: 8 }]);
    cluster.stall('h1', 60);
    expect(submit(ways[way])).toEqual(['h1']);
  },
);

test('the death of the best node delays one job', () => {
  const { cluster, submit } = start([laptop, { cpus: 8, speed: 2 }, { cpus: 8 }]);
  cluster.kill('h1');
  expect(submit(ways['without waiting'], 1, 510)).toEqual(['h2']);
  expect(submit(ways.queued, 3, 10)).toEqual(['h2', 'h2', 'h2']);
});

test('if the best node has just filled up, the second best wins, even over one that frees a CPU', () => {
  const { cluster, replies, submit } = start([laptop, { cpus: 8, speed: 2 }, { cpus: 8 }]);
  const { constraints } = ways.queued;
  submit({ constraints: { ...constraints, only: ['h0'] } });
  const { job } = replies.find((reply) => reply.op === 'placed')!;
  cluster.send('h1', { op: 'place', id: 0, constraints: { ...constraints, cpus: 8 } });
  cluster.send('h0', { op: 'place', id: 1, constraints });
  cluster.send('h0', { op: 'finished', job });
  cluster.run(1000);
  expect(replies.at(-1)).toMatchObject({ op: 'placed', id: 1, node: 'h2' });
});

test('a better node that saves its CPUs for a large job delays nobody', () => {
  const { submit } = start([laptop, { cpus: 16 }]);
  submit(ways.queued);
  expect(submit({ constraints: { ...ways.queued.constraints, cpus: 16 } })).toEqual([]);
  expect(submit(ways.queued, 2, 10)).toEqual(['h0', 'h0']);
});

test.for(['immediate', 'queued'] as const)(
  'consecutive %s jobs all get the one fast CPU',
  (way) => {
    const { cluster, replies, submit } = start([laptop, { cpus: 1, speed: 2 }, { cpus: 8 }]);
    for (const _ of '1234') {
      expect(submit(ways[way], 1, 5)).toEqual(['h1']);
      cluster.send('h0', {
        op: 'finished',
        job: replies.find((reply) => reply.op === 'placed')!.job,
      });
    }
  },
);

test("nested jobs use their parent's CPUs and the free ones, but not those of a faster full node", () => {
  const { submit } = start([{ cpus: 4 }, { cpus: 4, speed: 9 }]);
  for (const cpus of [4, 1]) submit({ constraints: { ...ways.queued.constraints, cpus } });
  expect(submit(ways.nested, 6)).toEqual(Array(4).fill('h0'));
});
