/**
 * Tests node selection, which saves a round trip by reserving the node that it expects to be best.
 */
import { describe, expect, it } from 'vitest';
import { countLiveJobs } from '../../../../src/core/state/reservation-table.ts';
import type { ControlReply } from '../../../../src/core/wire/control.ts';
import { decodePacket } from '../../../../src/core/wire/packet-codec.ts';
import {
  unconstrained,
  createVirtualCluster,
  type VirtualCluster,
} from '../../../fixtures/virtual-cluster.ts';

const four = [{ name: 'h1' }, { name: 'h2' }, { name: 'h3' }, { name: 'h4' }];
const TICK_MS = 1500;

describe('a selection that reserves the apparent best node first', () => {
  /**
   * Places one job from h1. Returns the packets that h1 sent, as `type>node`, and the chosen node.
   */
  function placeOne(
    cluster: VirtualCluster,
    constraints: Partial<typeof unconstrained> = {},
  ): { readonly sent: readonly string[]; readonly node: string } {
    const sent: string[] = [];
    let node = '';
    // Start at a time when no tick interferes, and every load report is too old to be used instead
    // of a probe.
    cluster.run(100);
    cluster.shouldDrop = (from, to, bytes) => {
      const packet = decodePacket(bytes);
      if (from === 'h1' && packet?.body.type !== 'state') sent.push(`${packet?.body.type}>${to}`);
      return false;
    };
    cluster.onReply = (reply) => {
      if (reply.op === 'placed') node = reply.node;
    };
    const merged = { ...unconstrained, ...constraints };
    cluster.send('h1', { op: 'place', id: 1, constraints: merged });
    cluster.run(200);
    return { sent: sent.sort(), node };
  }

  function createUnevenCluster(): VirtualCluster {
    const cluster = createVirtualCluster({ nodes: four });
    for (const name of ['h1', 'h3', 'h4']) cluster.measure(name, { runnable: 8 });
    for (let tick = 0; tick < 4; tick += 1) {
      cluster.run(TICK_MS);
      for (const name of ['h1', 'h3', 'h4']) cluster.measure(name, { runnable: 8 });
    }
    cluster.run(TICK_MS);
    return cluster;
  }

  it('probes no other node if the first has a free CPU', () => {
    const cluster = createUnevenCluster();
    expect(placeOne(cluster)).toEqual({ sent: ['reserve>h2'], node: 'h2' });
    expect(countLiveJobs(cluster.states.get('h2')!.reservations)).toBe(1);
  });

  it('probes the others immediately if all nodes are busy', () => {
    const cluster = createUnevenCluster();
    for (const name of ['h1', 'h2', 'h3', 'h4']) {
      const { estimate } = cluster.states.get('h3')!;
      const runnable = estimate.runnable - (name === 'h2' ? 2 : 0);
      cluster.states.get(name)!.estimate = { ...estimate, runnable };
    }
    cluster.run(2 * TICK_MS);
    expect(placeOne(cluster)).toEqual({
      sent: ['probe>h3', 'probe>h4', 'reserve>h2'],
      node: 'h2',
    });
  });

  it('probes the others after 4 ms if the first does not reply', () => {
    const cluster = createUnevenCluster();
    cluster.run(100);
    const sentMs: number[] = [];
    const startMs = cluster.nowMs();
    cluster.shouldDrop = (from, to, bytes) => {
      if (from === 'h1' && decodePacket(bytes)?.body.type === 'probe') {
        // Timers fire 1 ms late.
        sentMs.push(Math.round(cluster.nowMs() - startMs) - 1);
      }
      return to === 'h2';
    };
    cluster.send('h1', { op: 'place', id: 1, constraints: unconstrained });
    cluster.run(100);
    expect(sentMs).toEqual([4, 4]);
  });

  it('moves the reservation if another node proves better', () => {
    const cluster = createUnevenCluster();
    // Since the last reports, h2 has started draining and h3 has become idle.
    cluster.states.get('h2')!.draining = true;
    cluster.states.get('h3')!.estimate = cluster.states.get('h2')!.estimate;
    const { sent, node } = placeOne(cluster);
    expect(node).toBe('h3');
    expect(sent).toEqual(['probe>h3', 'probe>h4', 'release>h2', 'reserve>h2', 'reserve>h3']);
    expect(countLiveJobs(cluster.states.get('h2')!.reservations)).toBe(0);
    expect(countLiveJobs(cluster.states.get('h3')!.reservations)).toBe(1);
  });

  it('stops moving the reservation, even if each node that gets it has become worse', () => {
    const cluster = createUnevenCluster();
    const reserved: string[] = [];
    cluster.run(100);
    cluster.shouldDrop = (_, to, bytes) => {
      if (decodePacket(bytes)?.body.type !== 'reserve' || reserved.length > 10) return false;
      reserved.push(to);
      const state = cluster.states.get(to)!;
      state.estimate = { ...state.estimate, runnable: 20 * reserved.length };
      return false;
    };
    cluster.send('h1', { op: 'place', id: 1, constraints: { ...unconstrained, exclude: ['h1'] } });
    cluster.run(200);
    expect(reserved.toSorted()).toEqual(['h2', 'h3', 'h4']);
  });

  it('abandons the reservation if the first node is down', () => {
    const cluster = createUnevenCluster();
    cluster.kill('h2');
    expect(placeOne(cluster).node).not.toBe('h2');
    expect(cluster.states.get('h1')!.virtualLoads.size).toBe(0);
  });

  it('releases the reservation if the client disconnects meanwhile', () => {
    const cluster = createUnevenCluster();
    cluster.send('h1', { op: 'place', id: 1, constraints: unconstrained });
    cluster.feed('h1', { type: 'client-closed', client: 1 });
    cluster.run(200);
    expect(cluster.states.get('h1')!.jobs.size).toBe(0);
    expect(countLiveJobs(cluster.states.get('h2')!.reservations)).toBe(0);
  });

  it('neither probes nor waits if only one node is usable', () => {
    const cluster = createVirtualCluster({ nodes: four });
    const { sent } = placeOne(cluster, { only: ['h2'] });
    expect(sent).toEqual(['reserve>h2']);
    let node = '';
    cluster.shouldDrop = () => true;
    cluster.onReply = (reply) => {
      if (reply.op === 'placed') node = reply.node;
    };
    const constraints = { ...unconstrained, only: ['h2'] };
    cluster.send('h1', { op: 'place', id: 2, constraints });
    expect(node).toBe('h2');
  });
});

describe('a node that replies late', () => {
  /** The other daemon is stalled for 60 ms, three times the probe timeout. */
  function placeUnderLoad(runnable: number): { readonly node: string; readonly elapsedMs: number } {
    const cluster = createVirtualCluster({ nodes: four.slice(0, 2) });
    cluster.run(3 * TICK_MS);
    for (let sample = 0; sample < 10; sample += 1) {
      cluster.measure('h1', { runnable });
      cluster.run(1000);
    }
    cluster.stall('h2', 60);
    const startMs = cluster.nowMs();
    const reply = cluster.request('h1', 'place');
    return { node: reply.op === 'placed' ? reply.node : '', elapsedMs: cluster.nowMs() - startMs };
  }

  it('is awaited if all other nodes are busy', () => {
    const { node, elapsedMs } = placeUnderLoad(8);
    expect(node).toBe('h2');
    expect(elapsedMs).toBeLessThan(200);
  });

  it('is awaited if it is better than a node with a free CPU', () => {
    const cluster = createVirtualCluster({ nodes: [...four, { name: 'fast', speed: 2 }] });
    cluster.run(3 * TICK_MS);
    cluster.stall('fast', 60);
    expect(cluster.request('h1', 'place')).toMatchObject({ node: 'fast' });
  });

  it('is skipped if another node has a free CPU', () => {
    const { node, elapsedMs } = placeUnderLoad(0);
    expect(node).toBe('h1');
    expect(elapsedMs).toBeLessThan(25);
  });
});

describe('a new cluster file during a selection', () => {
  it.each([
    ['any node', {}],
    ['a node that remains', { only: ['h4'] }],
    ['a node that is removed', { only: ['h2'] }],
  ])('restarts the selection for %s', (_, constraints) => {
    const cluster = createVirtualCluster({ nodes: four });
    cluster.run(100);
    const state = cluster.states.get('h1')!;
    const replies: ControlReply[] = [];
    cluster.onReply = (reply) => replies.push(reply);
    for (let id = 1; id <= 8; id += 1) {
      const merged = { ...unconstrained, exclude: ['h1'], ...constraints };
      cluster.send('h1', { op: 'place', id, constraints: merged });
    }
    const peers = state.cluster.peers.filter(({ name }) => name === 'h4');
    const configured = { cluster: { ...state.cluster, peers }, policy: state.policy };
    cluster.feed('h1', { type: 'configured', ...configured });
    cluster.run(200);
    expect(replies.map((reply) => 'id' in reply && reply.id)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
    for (const job of state.jobs.keys()) {
      cluster.send('h1', { op: 'finished', job });
    }
    cluster.run(100);
    for (const each of cluster.states.values()) expect(countLiveJobs(each.reservations)).toBe(0);
  });
});
