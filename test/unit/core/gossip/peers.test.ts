/**
 * Tests timing faults: clock skew, and a stalled daemon, which must wait longer before it considers
 * its peers down.
 */
import { describe, expect, it } from 'vitest';
import { knownNodes } from '../../../../src/core/daemon/daemon.ts';
import type { NodeStatus } from '../../../../src/core/wire/node-status.ts';
import {
  LATENESS_MAX,
  dropTimeoutMs,
  updateLateness,
  usableAgeMs,
} from '../../../../src/core/gossip/peers.ts';
import {
  unconstrained,
  createVirtualCluster,
  idle,
  type VirtualCluster,
} from '../../../fixtures/virtual-cluster.ts';

const TICK_MS = 1500;

function statusOf(cluster: VirtualCluster, from: string, name: string): NodeStatus {
  const nodes = knownNodes(cluster.states.get(from)!, cluster.nowMs());
  return nodes.find((node) => node.name === name)!;
}

describe('a wrong clock', () => {
  /** Starts two daemons together, then shifts n2's clock by `offMs`. */
  function withClockOff(offMs: number): VirtualCluster {
    const cluster = createVirtualCluster({ nodes: [{ name: 'n1' }, { name: 'n2' }] });
    const { epoch, startedMs } = cluster.states.get('n2')!;
    const clockMs = epoch + (cluster.nowMs() - startedMs) + offMs;
    cluster.feed('n2', { type: 'measured', measurement: idle, clockMs });
    cluster.run(20 * TICK_MS);
    return cluster;
  }

  it('affects neither report ages nor placement', () => {
    const cluster = withClockOff(3_600_000);
    expect(statusOf(cluster, 'n1', 'n2').ageSeconds).toBeLessThan(2 * (TICK_MS / 1000));
    expect(cluster.request('n1', 'place', { exclude: ['n1'] })).toMatchObject({ node: 'n2' });
  });
});

describe('a daemon whose own ticks are late', () => {
  it('extends its peer timeouts up to eightfold, and restores them once it is on time', () => {
    const cluster = createVirtualCluster({ nodes: [{ name: 'n1' }, { name: 'n2' }] });
    const state = cluster.states.get('n1')!;
    const [usable, member] = [usableAgeMs(state), dropTimeoutMs(state)];
    expect([usable, member]).toEqual([3 * TICK_MS, 5 * TICK_MS]);
    updateLateness(state, 2 * TICK_MS);
    expect([usableAgeMs(state), dropTimeoutMs(state)]).toEqual([3 * usable, 3 * member]);
    for (let tick = 0; tick < 20; tick += 1) updateLateness(state, TICK_MS);
    expect(usableAgeMs(state)).toBe((1 + LATENESS_MAX) * usable);
    for (let tick = 0; tick < LATENESS_MAX; tick += 1) updateLateness(state, 1);
    expect([usableAgeMs(state), dropTimeoutMs(state)]).toEqual([usable, member]);
  });

  it('does not mistake its own stall for a peer failure', () => {
    const cluster = createVirtualCluster({ nodes: [{ name: 'n1' }, { name: 'n2' }] });
    cluster.run(4 * TICK_MS);
    const state = cluster.states.get('n1')!;
    // n1 stalls for seven ticks. Packets that arrive meanwhile are lost because its buffer is full.
    cluster.states.delete('n1');
    cluster.run(7 * TICK_MS);
    cluster.states.set('n1', state);
    cluster.feed('n1', { type: 'wakeup' });
    expect(statusOf(cluster, 'n1', 'n2').state).toBe('ok');
  });
});

it('a daemon that stalled reads the buffered replies before it chooses a node', () => {
  const names = ['n1', 'n2', 'n3'];
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  for (let sample = 0; sample < 30; sample += 1) {
    for (const name of names) cluster.measure(name, { runnable: name === 'n2' ? 5 : 9 });
    cluster.run(200);
  }
  const chosen: string[] = [];
  cluster.onReply = (reply) => {
    if (reply.op === 'placed') chosen.push(reply.node);
  };
  cluster.send('n1', { op: 'place', id: 1, constraints: unconstrained });
  cluster.stall('n1', 300);
  cluster.run(1000);
  expect(chosen).toEqual(['n2']);
});
