/** Tests placement over slow links and with cold nodes, in virtual time. */
import { describe, expect, it } from 'vitest';
import { createRoundTrips } from '../../../../src/core/state/round-trips.ts';
import { mergeReport } from '../../../../src/core/state/report-table.ts';
import { LOAD_REPORT_BYTES } from '../../../../src/core/wire/load-report.ts';
import { countLiveJobs } from '../../../../src/core/state/reservation-table.ts';
import type { BuildProfile } from '../../../../src/core/wire/build-profile.ts';
import type { JobConstraints } from '../../../../src/core/wire/constraints.ts';
import type { ControlReply } from '../../../../src/core/wire/control.ts';
import {
  createVirtualCluster,
  unconstrained,
  type VirtualCluster,
} from '../../../fixtures/virtual-cluster.ts';

type PlaceOptions = Partial<JobConstraints> & { warmNodes?: string[]; profile?: BuildProfile };
type ByNode = { readonly [name: string]: number };

/** Returns a settled cluster of four-CPU nodes with the given loads, in which h1 places the jobs. */
function createCluster(loads: ByNode, linkRttsMs: ByNode = {}, seed = 1): VirtualCluster {
  const nodes = Object.keys(loads).map((name) => ({ name }));
  const cluster = createVirtualCluster({ nodes, linkRttsMs, seed });
  for (const [name, runnable] of Object.entries(loads)) setLoad(cluster, name, runnable);
  cluster.run(10_000);
  return cluster;
}

function setLoad(cluster: VirtualCluster, name: string, runnable: number): void {
  const state = cluster.states.get(name)!;
  state.estimate = { ...state.estimate, runnable };
}

/** Places one job from h1. Returns its node, and the virtual time that the placement took. */
function place(
  cluster: VirtualCluster,
  { warmNodes, profile, ...constraints }: PlaceOptions = {},
): { readonly node: string; readonly elapsedMs: number } {
  const startMs = cluster.nowMs();
  let result: { node: string; elapsedMs: number } | undefined;
  cluster.onReply = (reply) => {
    if (reply.op === 'placed') {
      result = { node: reply.node, elapsedMs: Math.round(cluster.nowMs() - startMs) };
    }
  };
  const merged = { ...unconstrained, ...constraints };
  cluster.send('h1', { op: 'place', id: 1, constraints: merged, warmNodes, profile });
  for (let count = 0; count < 5000 && result === undefined; count += 1) cluster.run(1);
  return result!;
}

const countMissedProbes = (cluster: VirtualCluster): number =>
  cluster.states.get('h1')!.counters.probesMissed;

describe.each([30, 120, 450])('a caller behind a link of %i ms', (rttMs) => {
  const link = { h1: rttMs };

  it('keeps a job without waiting if all nodes are idle', () => {
    const cluster = createCluster({ h1: 0, h2: 0, h3: 0 }, link);
    expect(place(cluster, { warmNodes: ['h2', 'h3'] })).toEqual({ node: 'h1', elapsedMs: 0 });
  });

  it('keeps a job without waiting if it is busy and the others are busier', () => {
    const cluster = createCluster({ h1: 5, h2: 8, h3: 8 }, link);
    expect(place(cluster)).toEqual({ node: 'h1', elapsedMs: 0 });
    expect(cluster.states.get('h1')!.unresponsive.size).toBe(0);
  });

  it('sends a job to an idle, cold node in one round trip if it runs one process', () => {
    const cluster = createCluster({ h1: 1, h2: 0, h3: 2 }, link);
    expect(place(cluster, { warmNodes: ['h3'] })).toEqual({ node: 'h2', elapsedMs: rttMs });
    expect(countMissedProbes(cluster)).toBe(0);
  });

  it('does not count a finished job against its node, whenever the next one comes', () => {
    const cluster = createCluster({ h1: 4, h2: 3 }, link);
    for (let pauseMs = 0; pauseMs < 2000; pauseMs += 25) {
      expect(place(cluster).node, `before a pause of ${pauseMs} ms`).toBe('h2');
      cluster.send('h1', { op: 'finished', job: cluster.states.get('h1')!.lastJobId });
      cluster.run(pauseMs);
    }
  });

  it('finds the least loaded of several busy nodes, and confirms it in a second round trip', () => {
    const cluster = createCluster({ h1: 9, h2: 6, h3: 7 }, link);
    // The last reports say otherwise.
    setLoad(cluster, 'h2', 8);
    const { node, elapsedMs } = place(cluster);
    expect([node, elapsedMs, countMissedProbes(cluster)]).toEqual([
      'h3',
      expect.closeTo(2 * rttMs, -1),
      0,
    ]);
    cluster.run(rttMs);
    const counts = ['h2', 'h3'].map((name) =>
      countLiveJobs(cluster.states.get(name)!.reservations),
    );
    expect(counts).toEqual([0, 1]);
  });

  it('gives the probes their full time after the first node proves busy', () => {
    const cluster = createCluster({ h1: 9, h2: 0, h3: 1 }, link);
    setLoad(cluster, 'h2', 8);
    expect([place(cluster).node, countMissedProbes(cluster)]).toEqual(['h3', 0]);
  });

  it('does not queue a --wait job for which a distant node has room', () => {
    const cluster = createCluster({ h1: 9, h2: 0, h3: 1 }, link);
    const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 };
    expect(place(cluster, { wait })).toEqual({ node: 'h2', elapsedMs: rttMs });
  });

  it('obeys -H without waiting', () => {
    const cluster = createCluster({ h1: 0, h2: 9 }, link);
    expect(place(cluster, { only: ['h2'], warmNodes: [] })).toEqual({ node: 'h2', elapsedMs: 0 });
  });

  it('skips the round trip to a node that has just replied, unless the job takes its last CPU', () => {
    const cluster = createCluster({ h1: 4, h2: 0 }, link);
    const results = Array.from({ length: 4 }, () => place(cluster));
    expect(results.map(({ node }) => node)).toEqual(['h2', 'h2', 'h2', 'h2']);
    expect(results.map(({ elapsedMs }) => elapsedMs)).toEqual([rttMs, 0, 0, rttMs]);
  });

  it('notices that a node has died since its last reply', () => {
    const cluster = createCluster({ h1: 3, h2: 0 }, link);
    expect(place(cluster).node).toBe('h2');
    cluster.kill('h2');
    cluster.run(rttMs + 101);
    expect(place(cluster).node).toBe('h1');
  });
});

describe('one node behind a link of 450 ms', () => {
  const link = { h4: 450 };

  it.each([
    ['idle', 0],
    ['busy', 6],
  ])('does not delay a choice among equally %s near nodes', (_, load) => {
    const cluster = createCluster({ h1: 9, h2: load, h3: load, h4: load }, link);
    const { node, elapsedMs } = place(cluster);
    expect(['h2', 'h3']).toContain(node);
    expect([elapsedMs, countMissedProbes(cluster)]).toEqual([0, 0]);
  });

  it('gets the job if it is the least loaded', () => {
    expect(place(createCluster({ h1: 2, h2: 1, h3: 1, h4: 0 }, link)).node).toBe('h4');
  });

  it('delays only one placement if it has died', () => {
    const cluster = createCluster({ h1: 3, h2: 1, h3: 1, h4: 0 }, link);
    cluster.kill('h4');
    expect(place(cluster).node).not.toBe('h4');
    expect(place(cluster).elapsedMs).toBe(0);
  });
});

describe('on a fast link', () => {
  it('a warm node gets jobs until it is busier than the cold ones', () => {
    const cluster = createCluster({ h1: 4, h2: 0, h3: 0, h4: 0 });
    const chosen = Array.from({ length: 4 }, () => place(cluster, { warmNodes: ['h3'] }).node);
    expect([chosen[0], chosen.slice(1, 3).toSorted(), chosen[3]]).toEqual([
      'h3',
      ['h2', 'h4'],
      'h3',
    ]);
  });

  it('a warm node is found in a cluster that is too large to evaluate', () => {
    const cluster = createCluster({ h1: 4, h2: 0 });
    const { cluster: members, policy } = cluster.states.get('h1')!;
    const [peer] = members.peers;
    const others = Array.from({ length: 2000 }, (_, id) => ({ ...peer!, id, name: `n${id}` }));
    const configured = { self: members.self, peers: [peer!, ...others] };
    cluster.feed('h1', { type: 'configured', cluster: configured, policy });
    const { table, roster } = cluster.states.get('h1')!;
    const at = roster.indexByName.get('h2')!;
    const report = table.reports.slice(at * LOAD_REPORT_BYTES, (at + 1) * LOAD_REPORT_BYTES);
    for (const { id } of others) {
      mergeReport(table, roster.indexById.get(id)!, report, 0, cluster.nowMs());
    }
    expect(place(cluster, { warmNodes: ['h2'] }).node).toBe('h2');
  });

  it.each([1, 2, 3])('warm nodes are chosen as if links were unknown (seed %i)', (seed) => {
    const loads = { h1: 3, h2: 0, h3: 2, h4: 5 };
    const [aware, blind] = [
      createCluster(loads, { h1: 1.5 }, seed),
      createCluster(loads, { h1: 1.5 }, seed),
    ];
    for (let count = 0; count < 20; count += 1) {
      Object.assign(blind.states.get('h1')!.roundTrips, createRoundTrips());
      expect(place(aware, { warmNodes: ['h2', 'h3', 'h4'] })).toEqual(place(blind));
    }
  });
});

it('the node list shows round-trip times, and warmth only if the request names the warm nodes', () => {
  const cluster = createCluster({ h1: 0, h2: 0, h3: 0 }, { h3: 30 });
  const replies: ControlReply[] = [];
  cluster.onReply = (reply) => replies.push(reply);
  cluster.send('h1', { op: 'nodes', id: 1, warmNodes: ['h3'] });
  cluster.send('h1', { op: 'nodes', id: 2 });
  const lists = replies.map((reply) => (reply.op === 'nodes' ? reply.nodes : []));
  expect(lists[0]!.map(({ name, rttMs, isWarm }) => [name, Math.round(rttMs!), isWarm])).toEqual([
    ['h1', 0, true],
    ['h3', 30, true],
    ['h2', 0, false],
  ]);
  expect(lists[1]!.map(({ isWarm }) => isWarm)).toEqual([undefined, undefined, undefined]);
});

it.for([
  ['uses a free CPU', { h1: 9, h2: 3, h3: 4 }, 'h2'],
  ['does not compete', { h1: 9, h2: 4, h3: 5 }, 'h3'],
  ['competes if the others are far busier', { h1: 9, h2: 4, h3: 7 }, 'h2'],
] as const)("on a straggler's node, a build command %s", ([, loads, expected]) => {
  const profile = { cachedNodes: [], stragglerNode: 'h2' };
  expect(place(createCluster(loads), { profile }).node).toBe(expected);
});

it.for([
  ['counts commands that are not runnable yet', { h1: 9, h2: 0, h3: 1 }, 'h3'],
  ['leaves the local node for last', { h1: 0, h2: 2, h3: 0.5 }, 'h3'],
  ['still uses the local node', { h1: 0, h2: 2, h3: 1 }, 'h1'],
] as const)('a parallel build %s', ([, loads, expected]) => {
  const recipesByNode: [string, number][] = [['h2', 2]];
  const profile = { cachedNodes: [], otherRecipeCount: 2, recipesByNode };
  expect(place(createCluster(loads), { profile }).node).toBe(expected);
});
