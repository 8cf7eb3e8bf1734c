/** Tests the measurement of round-trip times from gossip. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { FAST_RTT_MS } from '../../../../src/core/fast-link.ts';
import { nodeId } from '../../../../src/core/cluster/cluster.ts';
import { isInUse } from '../../../../src/core/state/daemon-state.ts';
import {
  createRoundTrips,
  createTimestamps,
  estimateRttMs,
  expireRoundTrips,
  recordTimestamps,
} from '../../../../src/core/state/round-trips.ts';
import { TICK_MS } from '../../../../src/core/state/report-table.ts';
import { packetOffsets, packetTypes } from '../../../../src/core/wire/packet.ts';
import { createVirtualCluster, type VirtualCluster } from '../../../fixtures/virtual-cluster.ts';

const nodes = [{ name: 'h1' }, { name: 'h2' }, { name: 'h3' }];

function readRttMs(cluster: VirtualCluster, name: string): number {
  const { roundTrips } = cluster.states.get('h1')!;
  return Math.round(estimateRttMs(roundTrips, nodeId(name), cluster.nowMs()));
}

describe('an idle daemon', () => {
  it.each([5, 30, 120, 450])('measures a link of %i ms without any request', (rttMs) => {
    const cluster = createVirtualCluster({ nodes, linkRttsMs: { h3: rttMs } });
    cluster.run(2 * TICK_MS);
    expect([readRttMs(cluster, 'h2'), readRttMs(cluster, 'h3')]).toEqual([0, rttMs]);
  });

  it('follows a laptop to a VPN within 12 s, and back within two ticks', () => {
    const cluster = createVirtualCluster({ nodes });
    cluster.run(10_000);
    cluster.linkRttsMs.set('h1', 30);
    cluster.run(12_000 + 2 * TICK_MS);
    expect(readRttMs(cluster, 'h2')).toBe(30);
    cluster.linkRttsMs.set('h1', 0);
    cluster.run(2.2 * TICK_MS);
    expect(readRttMs(cluster, 'h2')).toBe(0);
  });

  it('verifies a rise with a few probes, and then sends only its gossip again', () => {
    const cluster = createVirtualCluster({ nodes });
    let probeCount = 0;
    cluster.shouldDrop = (from, _to, bytes) => {
      if (from === 'h1' && bytes[packetOffsets.type] === packetTypes.probe) probeCount += 1;
      return false;
    };
    cluster.run(30_000);
    expect(probeCount).toBe(0);
    cluster.linkRttsMs.set('h2', 30);
    cluster.run(30_000);
    expect(probeCount).toBeGreaterThan(0);
    probeCount = 0;
    cluster.run(60_000);
    expect(probeCount).toBe(0);
    expect(isInUse(cluster.states.get('h2')!, 0)).toBe(false);
  });

  it('does not mistake a host that delays all its gossip for a distant one', () => {
    const cluster = createVirtualCluster({ nodes });
    cluster.shouldDrop = (_from, to, bytes) => {
      if (bytes[packetOffsets.type] === packetTypes.state) cluster.stall(to, 7);
      return false;
    };
    let slowCount = 0;
    for (let count = 0; count < 600; count += 1) {
      cluster.run(100);
      if (readRttMs(cluster, 'h2') > FAST_RTT_MS) slowCount += 1;
    }
    expect(slowCount).toBeLessThan(3);
  });

  it('does not mistake a stall or a restart for distance', () => {
    const cluster = createVirtualCluster({ nodes });
    cluster.run(10_000);
    for (let round = 0; round < 10; round += 1) {
      cluster.stall(round % 2 === 0 ? 'h1' : 'h2', 1900);
      cluster.kill('h3');
      cluster.start('h3');
      for (let step = 0; step < 10; step += 1) {
        cluster.run(500);
        expect([readRttMs(cluster, 'h2'), readRttMs(cluster, 'h3')]).toEqual([0, 0]);
      }
    }
  });
});

describe('a sample', () => {
  const clockMs = fc.double({ min: 0, max: 1e10, noNaN: true });

  /** Sends a packet to peer 2, which responds after `holdMs`. Returns the state and the time. */
  function exchange(sentMs: number, peerMs: number, rttMs: number, holdMs: number) {
    const [local, peer] = [createRoundTrips(), createRoundTrips()];
    recordTimestamps(peer, 1, createTimestamps(local, 2, sentMs), peerMs);
    const nowMs = sentMs + rttMs + holdMs;
    recordTimestamps(local, 2, createTimestamps(peer, 1, peerMs + holdMs), nowMs);
    return { local, nowMs };
  }

  it('depends on neither clock, even when the timestamps wrap around', async () => {
    const wrappingMs = fc.integer({ min: 1, max: 2000 }).map((ms) => 2 ** 32 / 1000 - ms - 0.5);
    const sentMs = fc.oneof(clockMs, wrappingMs).map((ms) => ms + 0.01);
    const property = fc.property(fc.tuple(sentMs, clockMs, fc.nat(1900), fc.nat(4000)), (args) => {
      const { local, nowMs } = exchange(...args);
      expect(estimateRttMs(local, 2, nowMs)).toBeCloseTo(args[2], 1);
    });
    await fc.assert(property);
  });

  it('is not taken from an old timestamp, because clocks drift', () => {
    const { local, nowMs } = exchange(1000, 0, 30, 60_000);
    expect(estimateRttMs(local, 2, nowMs)).toBe(0);
  });

  it('stands in for peers without samples, and expires', () => {
    const { local, nowMs } = exchange(1000, 0, 30, 0);
    expect(estimateRttMs(local, 3, nowMs)).toBe(30);
    expect(estimateRttMs(local, 2, nowMs + 12_001)).toBe(0);
    expireRoundTrips(local, nowMs + 12_001);
    expect(local.peers.size).toBe(0);
  });
});
