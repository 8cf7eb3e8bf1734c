/**
 * Tests whole daemons in virtual time: membership, placement, the job lifecycle and
 * reconfiguration.
 */
import { describe, expect, it } from 'vitest';
import { nodeId } from '../../../../src/core/cluster/cluster.ts';
import { knownNodes } from '../../../../src/core/daemon/daemon.ts';
import type { ReportTable } from '../../../../src/core/state/report-table.ts';
import { listNodeStatuses } from '../../../../src/core/placement/responses.ts';
import { countLiveJobs } from '../../../../src/core/state/reservation-table.ts';
import { getReport } from '../../../../tools/sim/table-report.ts';
import {
  unconstrained,
  countChoices,
  createVirtualCluster,
  idle,
} from '../../../fixtures/virtual-cluster.ts';

const four = [{ name: 'h1' }, { name: 'h2' }, { name: 'h3' }, { name: 'h4' }];
const TICK_MS = 1500;

function known(cluster: ReturnType<typeof createVirtualCluster>, name: string): string[] {
  const nodes = knownNodes(cluster.states.get(name)!, cluster.nowMs());
  return nodes.map((node) => node.name).sort();
}

/** Returns every node's load report, for comparison. */
function contentsOf(table: ReportTable): unknown {
  return table.roster.nodes.map((_, nodeIndex) => getReport(table, nodeIndex, 1e9) ?? null);
}

describe('the report table', () => {
  it('contains every node immediately after startup', () => {
    const cluster = createVirtualCluster({ nodes: four });
    for (const { name } of four) expect(known(cluster, name)).toEqual(['h1', 'h2', 'h3', 'h4']);
  });

  it('records the version of each daemon', () => {
    const cluster = createVirtualCluster({ nodes: four });
    const nodes = knownNodes(cluster.states.get('h1')!, cluster.nowMs());
    expect(nodes.map(({ version }) => version)).toEqual(['1.2.3', '1.2.3', '1.2.3', '1.2.3']);
  });

  it('drops a node after maxloops ticks without a report, and not before', () => {
    const cluster = createVirtualCluster({ nodes: four });
    cluster.run(10 * TICK_MS);
    cluster.kill('h2');
    cluster.run(3.5 * TICK_MS);
    expect(known(cluster, 'h1')).toContain('h2');
    cluster.run(3.2 * TICK_MS);
    for (const name of ['h1', 'h3', 'h4']) expect(known(cluster, name)).not.toContain('h2');
  });

  it('reports when a node was last seen, even after dropping it', () => {
    const cluster = createVirtualCluster({ nodes: four });
    const noteOf = (name: string, from: string): string | undefined =>
      listNodeStatuses(
        cluster.states.get(from)!,
        { client: 0, constraints: unconstrained },
        cluster.nowMs(),
      ).find((node) => node.name === name)?.note;
    cluster.kill('h2');
    cluster.run(40_000);
    expect(noteOf('h2', 'h1')).toMatch(/^last seen 4[01]s ago$/);
    cluster.kill('h3');
    cluster.start('h3');
    expect(noteOf('h2', 'h3')).toBe('never seen');
  });

  it('lists a restarted node again within a tick', () => {
    const cluster = createVirtualCluster({ nodes: four });
    cluster.kill('h2');
    cluster.run(10 * TICK_MS);
    cluster.start('h2');
    cluster.run(1.2 * TICK_MS);
    expect(known(cluster, 'h1')).toContain('h2');
    expect(known(cluster, 'h2')).toEqual(['h1', 'h2', 'h3', 'h4']);
  });

  it('excludes a node from placement after three ticks without a report', () => {
    const cluster = createVirtualCluster({ nodes: [{ name: 'h1' }, { name: 'h2' }] });
    cluster.measure('h1', { runnable: 64 });
    cluster.kill('h2');
    cluster.run(3.5 * TICK_MS);
    expect(cluster.request('h1', 'place')).toMatchObject({
      op: 'placed',
      node: 'h1',
      isLocal: true,
    });
  });
});

describe('placement with the fresh policy', () => {
  it('chooses each of four equal nodes twice in eight requests', () => {
    const cluster = createVirtualCluster({ nodes: four });
    expect(countChoices(cluster, 'h1', 'best', 8)).toEqual({ h1: 2, h2: 2, h3: 2, h4: 2 });
  });

  it('distributes jobs according to the load weights 1, 2, 2 and 4', () => {
    const weights = [1, 2, 2, 4];
    const nodes = four.map(({ name }, index) => ({ name, loadWeight: weights[index]! }));
    const cluster = createVirtualCluster({ nodes });
    expect(countChoices(cluster, 'h4', 'best', 9)).toEqual({ h1: 4, h2: 2, h3: 2, h4: 1 });
  });

  it('accounts for jobs that other daemons just placed, so that each job gets a free CPU', () => {
    const cluster = createVirtualCluster({ nodes: four });
    const counts: Record<string, number> = {};
    for (let job = 0; job < 4 * idle.cpus; job += 1) {
      const from = four[job % 4]!.name;
      for (const [name, count] of Object.entries(countChoices(cluster, from, 'place', 1))) {
        counts[name] = (counts[name] ?? 0) + count;
      }
    }
    expect(counts).toEqual({ h1: 4, h2: 4, h3: 4, h4: 4 });
  });

  it('spreads simultaneous requests evenly', () => {
    const cluster = createVirtualCluster({ nodes: four });
    for (let id = 1; id <= 32; id += 1) {
      cluster.send('h1', { op: 'place', id, constraints: unconstrained });
    }
    cluster.run(100);
    const jobs = [...cluster.states.values()].map((state) => countLiveJobs(state.reservations));
    expect(jobs).toEqual([8, 8, 8, 8]);
  });

  it('avoids nodes that are busy, low on memory or draining', () => {
    const cluster = createVirtualCluster({ nodes: four });
    cluster.measure('h1', { runnable: 40 });
    cluster.measure('h2', { freeBytes: 0.01 * idle.totalBytes });
    cluster.states.get('h3')!.draining = true;
    cluster.run(5000);
    cluster.measure('h1', { runnable: 40 });
    expect(countChoices(cluster, 'h1', 'best', 4)).toEqual({ h4: 4 });
  });

  it('uses a low-memory node if there is no other', () => {
    const cluster = createVirtualCluster({ nodes: [{ name: 'h1' }] });
    cluster.measure('h1', { freeBytes: 0 });
    const [status] = knownNodes(cluster.states.get('h1')!, cluster.nowMs());
    expect(status).toMatchObject({ state: 'low-memory', note: 'low on memory' });
    expect(cluster.request('h1', 'place')).toMatchObject({ op: 'placed', node: 'h1' });
  });

  it('refuses a job that fits nowhere, with a reason for each node', () => {
    const cluster = createVirtualCluster({ nodes: [{ name: 'h1' }, { name: 'h2' }] });
    const reply = cluster.request('h1', 'place', { memoryBytes: 2 ** 40, exclude: ['h2'] });
    expect(reply).toMatchObject({ op: 'refused' });
    const { reason } = reply as { reason: string };
    expect(reason).toContain('h1: too little free memory for --mem');
    expect(reason).toContain('h2: excluded by -x');
  });

  it('waits at most two 20 ms timeouts for a node that just failed', () => {
    const cluster = createVirtualCluster({ nodes: [{ name: 'h1' }, { name: 'h2' }] });
    cluster.kill('h2');
    const startedMs = cluster.nowMs();
    expect(cluster.request('h1', 'place')).toMatchObject({ op: 'placed', node: 'h1' });
    expect(cluster.nowMs() - startedMs).toBeLessThanOrEqual(41);
  });
});

describe('a job', () => {
  function placeOn(cluster: ReturnType<typeof createVirtualCluster>, node: string): number {
    const reply = cluster.request('h1', 'place', { only: [node] });
    if (reply.op !== 'placed') throw new Error('refused');
    return reply.job;
  }

  it.each(['h1', 'h2'])('counts on %s from its reservation until it finishes', (node) => {
    const cluster = createVirtualCluster({ nodes: four });
    const job = placeOn(cluster, node);
    // With only one usable node, the response does not wait for that node's reply.
    cluster.run(10);
    const jobs = (): number =>
      knownNodes(cluster.states.get(node)!, cluster.nowMs()).find(({ name }) => name === node)!
        .jobs;
    expect(jobs()).toBe(1);
    cluster.send('h1', { op: 'started', job });
    cluster.run(5000);
    expect(jobs()).toBe(1);
    cluster.send('h1', { op: 'finished', job });
    cluster.run(10);
    expect(jobs()).toBe(0);
  });

  it('is released when its client disconnects', () => {
    const cluster = createVirtualCluster({ nodes: four });
    placeOn(cluster, 'h2');
    placeOn(cluster, 'h1');
    cluster.feed('h1', { type: 'client-closed', client: 1 });
    cluster.run(10);
    expect(cluster.states.get('h1')!.jobs.size).toBe(0);
    expect(countLiveJobs(cluster.states.get('h1')!.reservations)).toBe(0);
    expect(countLiveJobs(cluster.states.get('h2')!.reservations)).toBe(0);
  });

  it('can be finished only by the client that owns it', () => {
    const cluster = createVirtualCluster({ nodes: four });
    const job = placeOn(cluster, 'h2');
    cluster.feed('h1', { type: 'client-opened', client: 2 });
    cluster.feed('h1', { type: 'request', client: 2, request: { op: 'finished', job } });
    cluster.run(10);
    expect(countLiveJobs(cluster.states.get('h2')!.reservations)).toBe(1);
  });

  it('is released within two ticks if its RELEASE packet is lost', () => {
    const cluster = createVirtualCluster({ nodes: four });
    const job = placeOn(cluster, 'h2');
    cluster.send('h1', { op: 'started', job });
    cluster.run(2 * TICK_MS);
    cluster.shouldDrop = () => true;
    cluster.send('h1', { op: 'finished', job });
    cluster.shouldDrop = () => false;
    const live = (): number => countLiveJobs(cluster.states.get('h2')!.reservations);
    expect(live()).toBe(1);
    cluster.run(2.2 * TICK_MS);
    expect(live()).toBe(0);
  });

  it('is released by its node when its dispatcher dies', () => {
    const cluster = createVirtualCluster({ nodes: four });
    const job = placeOn(cluster, 'h2');
    cluster.send('h1', { op: 'started', job });
    cluster.kill('h1');
    cluster.run(8 * TICK_MS);
    expect(countLiveJobs(cluster.states.get('h2')!.reservations)).toBe(0);
  });

  it('whose node is unreachable makes later jobs of the same client, but no others, avoid that node', () => {
    const cluster = createVirtualCluster({ nodes: [{ name: 'h1' }, { name: 'h2' }] });
    cluster.measure('h1', { runnable: 50 });
    const reply = cluster.request('h1', 'place');
    expect(reply).toMatchObject({ op: 'placed', node: 'h2' });
    cluster.send('h1', { op: 'unreachable', job: (reply as { job: number }).job });
    expect(cluster.request('h1', 'place')).toMatchObject({ op: 'placed', node: 'h1' });
    cluster.feed('h1', { type: 'client-opened', client: 2 });
    const other = { op: 'place', id: 99, constraints: unconstrained } as const;
    cluster.feed('h1', { type: 'request', client: 2, request: other });
    cluster.run(50);
    const placed = [...cluster.states.get('h1')!.jobs.values()];
    expect(placed.filter(({ client }) => client === 2).map(({ node }) => node)).toEqual([
      nodeId('h2'),
    ]);
  });
});

describe('incoming packets', () => {
  it('are refused if they come from an unknown address, are spoofed or are garbage', () => {
    const cluster = createVirtualCluster({ nodes: four });
    const state = cluster.states.get('h1')!;
    const captured: Uint8Array[] = [];
    cluster.shouldDrop = (_from, _to, bytes) => {
      captured.push(bytes);
      return false;
    };
    cluster.run(2 * TICK_MS);
    const before = contentsOf(state.table);
    const refused = state.counters.packetsRefused;
    for (const from of [undefined, nodeId('h1')]) {
      cluster.feed('h1', { type: 'datagram', from, bytes: captured[0]! });
    }
    cluster.feed('h1', { type: 'datagram', from: nodeId('h2'), bytes: new Uint8Array(80) });
    expect(contentsOf(state.table)).toEqual(before);
    expect(state.counters.packetsRefused).toBe(refused + 3);
  });
});

describe('a new cluster file', () => {
  it('preserves the reports of the nodes that remain', () => {
    const cluster = createVirtualCluster({ nodes: four });
    const state = cluster.states.get('h1')!;
    const peers = state.cluster.peers.filter(({ name }) => name !== 'h4');
    cluster.feed('h1', {
      type: 'configured',
      cluster: { self: state.cluster.self, peers },
      policy: state.policy,
    });
    expect(known(cluster, 'h1')).toEqual(['h1', 'h2', 'h3']);
  });
});
