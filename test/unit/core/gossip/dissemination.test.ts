/**
 * Tests gossip in clusters too large for all-to-all sending, and with new daemons, wrong clocks and
 * mismatched cluster files.
 *
 * @module-tag slow
 */
import { describe, expect, it } from 'vitest';
import { nodeId } from '../../../../src/core/cluster/cluster.ts';
import { knownNodes } from '../../../../src/core/daemon/daemon.ts';
import { ageOf } from '../../../../src/core/state/report-table.ts';
import { createVirtualCluster, type VirtualCluster } from '../../../fixtures/virtual-cluster.ts';

const TICK_MS = 1500;

function names(count: number): { name: string }[] {
  return Array.from({ length: count }, (_, index) => ({ name: `n${index + 1}` }));
}

function knownTo(cluster: VirtualCluster, name: string): number {
  return knownNodes(cluster.states.get(name)!, cluster.nowMs()).length;
}

describe('a large cluster', () => {
  it('converges on full membership within a few ticks', () => {
    const cluster = createVirtualCluster({ nodes: names(120) });
    cluster.run(4 * TICK_MS);
    for (const name of cluster.states.keys()) expect(knownTo(cluster, name)).toBe(120);
  });

  it('sends at most 32 packets per node and tick, none larger than a datagram', () => {
    const cluster = createVirtualCluster({ nodes: names(120) });
    cluster.run(4 * TICK_MS);
    const before = cluster.states.get('n1')!.counters.packetsSent;
    const sizes: number[] = [];
    cluster.shouldDrop = (_from, _to, bytes) => {
      sizes.push(bytes.length);
      return false;
    };
    cluster.run(4 * TICK_MS);
    const sent = cluster.states.get('n1')!.counters.packetsSent - before;
    expect(sent).toBeLessThanOrEqual(6 * 32);
    expect(Math.max(...sizes)).toBeLessThanOrEqual(1354);
  });

  it('keeps 200 nodes eligible that reach only one, through its tunnels', () => {
    const cluster = createVirtualCluster({ nodes: names(201) });
    cluster.shouldDrop = (from, to) => from !== 'n1' && to !== 'n1';
    for (const [name, state] of cluster.states) {
      const routeOf = (id: number) => (name === 'n1' || id === nodeId('n1') ? 'ssh' : 'none');
      Object.assign(state, { routeOf });
    }
    cluster.run(4 * TICK_MS);
    const { table } = cluster.states.get('n1')!;
    const ages = names(200).map((_, index) => ageOf(table, index + 1, cluster.nowMs()));
    expect(Math.max(...ages)).toBeLessThanOrEqual(2 * TICK_MS);
  });

  it('drops a dead node and lists it again after it restarts', () => {
    const cluster = createVirtualCluster({ nodes: names(40) });
    cluster.run(4 * TICK_MS);
    cluster.kill('n2');
    cluster.run(60_000);
    expect(knownTo(cluster, 'n1')).toBe(39);
    cluster.start('n2');
    cluster.run(3 * TICK_MS);
    expect(knownTo(cluster, 'n1')).toBe(40);
  });

  it('never underestimates the age of a report', () => {
    const cluster = createVirtualCluster({ nodes: names(60) });
    cluster.run(4 * TICK_MS);
    const diedMs = cluster.nowMs();
    cluster.kill('n2');
    cluster.run(3 * TICK_MS);
    for (const state of cluster.states.values()) {
      const nodeIndex = state.roster.indexById.get(nodeId('n2'))!;
      const ageMs = ageOf(state.table, nodeIndex, cluster.nowMs());
      expect(cluster.nowMs() - ageMs).toBeLessThanOrEqual(diedMs + 1);
    }
  });
});

describe('a new daemon', () => {
  it('has the whole table before its second tick', () => {
    const cluster = createVirtualCluster({ nodes: names(150) });
    cluster.run(5 * TICK_MS);
    cluster.kill('n7');
    cluster.run(TICK_MS);
    cluster.start('n7');
    cluster.run(50);
    expect(knownTo(cluster, 'n7')).toBe(150);
  });

  it.each([-3_600_000, 3_600_000])('is accepted even if the clocks differ by %i ms', (offMs) => {
    const cluster = createVirtualCluster({ nodes: names(3) });
    const state = cluster.states.get('n1')!;
    cluster.feed('n1', {
      type: 'measured',
      measurement: state.measurement,
      clockMs: state.epoch + offMs,
    });
    cluster.kill('n2');
    cluster.start('n2');
    cluster.run(2 * TICK_MS);
    expect(knownTo(cluster, 'n1')).toBe(3);
    expect(state.counters.refused['unproven-epoch']).toBeGreaterThan(0);
  });
});

describe('two nodes of which only one lists the other', () => {
  it('do not see each other', () => {
    const cluster = createVirtualCluster({ nodes: names(2) });
    const n2 = cluster.states.get('n2')!;
    cluster.feed('n2', {
      type: 'configured',
      cluster: { self: n2.cluster.self, peers: [] },
      policy: n2.policy,
    });
    cluster.run(10 * TICK_MS);
    expect(knownTo(cluster, 'n1')).toBe(1);
    expect(knownTo(cluster, 'n2')).toBe(1);
    expect(n2.counters.refused['wrong-source']).toBeGreaterThan(0);
  });
});

describe('a node that only a peer lists', () => {
  it('is not added, although that peer relays its reports', () => {
    const cluster = createVirtualCluster({ nodes: names(120) });
    const {
      cluster: { self, peers },
      policy,
    } = cluster.states.get('n1')!;
    const listed = peers.filter(({ name }) => name !== 'n120');
    cluster.feed('n1', { type: 'configured', cluster: { self, peers: listed }, policy });
    cluster.run(10 * TICK_MS);
    expect([knownTo(cluster, 'n1'), knownTo(cluster, 'n2')]).toEqual([119, 120]);
  });
});
