/** Tests which replayed packets a daemon accepts, above all when it has just started. */
import { describe, expect, it } from 'vitest';
import { knownNodes } from '../../../../src/core/daemon/daemon.ts';
import { nodeId } from '../../../../src/core/cluster/cluster.ts';
import {
  acceptStateCounter,
  adoptEpoch,
  createReplayState,
  type EpochVerdict,
  checkEpoch,
} from '../../../../src/core/state/replay-protection.ts';
import type { PacketHeader } from '../../../../src/core/wire/packet.ts';
import { createVirtualCluster, type VirtualCluster } from '../../../fixtures/virtual-cluster.ts';

/** Kills n2, restarts n1 after `ms`, and replays n2's last STATE to n1. */
function replayAfter(ms: number): VirtualCluster {
  const cluster = createVirtualCluster({ nodes: [{ name: 'n1' }, { name: 'n2' }] });
  let last: Uint8Array | undefined;
  cluster.shouldDrop = (from, _to, bytes) => {
    if (from === 'n2') last = bytes;
    return false;
  };
  cluster.run(10_000);
  cluster.kill('n2');
  cluster.kill('n1');
  cluster.run(ms);
  cluster.start('n1');
  cluster.feed('n1', { type: 'datagram', from: nodeId('n2'), bytes: last! });
  return cluster;
}

describe('a new daemon that receives a replayed STATE', () => {
  it('refuses one older than five seconds, and its challenge gets no response', () => {
    const cluster = replayAfter(10_000);
    cluster.run(2000);
    const state = cluster.states.get('n1')!;
    expect(state.counters.refused['unproven-epoch']).toBe(1);
    expect(knownNodes(state, cluster.nowMs()).map(({ name }) => name)).toEqual(['n1']);
  });

  it('accepts a recent one until the report expires, as the security documentation says', () => {
    const cluster = replayAfter(500);
    const state = cluster.states.get('n1')!;
    expect(state.counters.packetsRefused).toBe(0);
    expect(knownNodes(state, cluster.nowMs())).toHaveLength(2);
    cluster.run(12_000);
    expect(knownNodes(state, cluster.nowMs())).toHaveLength(1);
  });
});

describe('a sender whose clock was set back', () => {
  it('is accepted once it has proven its new, lower epoch, after which its old epoch needs proof', () => {
    const replayState = createReplayState(1);
    const check = (epoch: number): EpochVerdict =>
      checkEpoch(replayState, 0, headerOf(epoch), 9000);
    adoptEpoch(replayState, 0, 9000);
    expect(check(8000)).toBe('stale-epoch');
    adoptEpoch(replayState, 0, 8000);
    expect(check(8000)).toBe('current');
    expect(check(9000)).toBe('unproven-epoch');
    expect(check(9001)).toBe('new');
  });
});

function headerOf(epoch: number): PacketHeader {
  return { sender: 7, epoch, counter: 0 };
}

it('accepts each STATE only once, including the latest', () => {
  const replayState = createReplayState(1);
  adoptEpoch(replayState, 0, 9000);
  const verdicts = [5, 5, 4, 6].map((counter) => acceptStateCounter(replayState, 0, counter));
  expect(verdicts).toEqual([undefined, 'replayed', 'replayed', undefined]);
});
