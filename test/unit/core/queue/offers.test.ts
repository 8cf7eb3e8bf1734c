/** Offers of nodes for requests that wait, when something goes wrong. */
import { describe, expect, test } from 'vitest';
import { nodeId } from '../../../../src/core/cluster/cluster.ts';
import {
  markEnded,
  type Reservation,
  reserve,
} from '../../../../src/core/load/reservation-table.ts';
import { decodePacket } from '../../../../src/core/wire/packet-codec.ts';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';

describe('a request for a free GPU', () => {
  test('waits while the node has no room for another reservation', () => {
    const gpus = createGpuCluster([1, 0]);
    const { ledger } = gpus.cluster.states.get('g1')!;
    // No origin alone can fill a ledger.
    for (let origin = 1; origin <= 20; origin += 1) {
      for (let job = 1; reserve(ledger, jobOf(origin, job), gpus.cluster.nowMs()); job += 1);
    }
    const id = gpus.request('g2', 1);
    gpus.run(50);
    expect(gpus.last(id)).toMatchObject({ op: 'waiting' });
    markEnded(ledger, 1, 1, gpus.cluster.nowMs());
    gpus.run(2000);
    expect(gpus.placed(id)?.node).toBe('g1');
  });

  test('is served once, though a busy dispatcher reads two offers of the same node together', () => {
    const gpus = createGpuCluster([0, 1]);
    const { cluster } = gpus;
    const late: Uint8Array[] = [];
    cluster.lose = (_from, to, bytes) => {
      const isOffer = to === 'g1' && decodePacket(bytes)?.body.type === 'offer';
      if (isOffer) late.push(bytes);
      return isOffer;
    };
    const id = gpus.request('g1', 1);
    gpus.run(1500);
    expect(late).toHaveLength(2);
    const said: (string | undefined)[] = [];
    cluster.lose = (from, _to, bytes) => {
      if (from === 'g1') said.push(decodePacket(bytes)?.body.type);
      return false;
    };
    for (const bytes of late) cluster.feed('g1', { type: 'datagram', from: nodeId('g2'), bytes });
    gpus.run(50);
    expect(gpus.placed(id)?.node).toBe('g2');
    expect(said).toContain('reserve');
    expect(said).not.toContain('ended');
  });

  test('does not keep the GPU from others if its dispatcher hears no offer', () => {
    const gpus = createGpuCluster([1, 0, 0]);
    gpus.cluster.lose = (_from, to, bytes) =>
      to === 'g2' && decodePacket(bytes)?.body.type === 'offer';
    const first = gpus.request('g2', 1);
    gpus.run(100);
    const second = gpus.request('g3', 1);
    gpus.run(2000);
    expect(gpus.placed(first)).toBeUndefined();
    expect(gpus.placed(second)?.node).toBe('g1');
  });
});

function jobOf(origin: number, job: number): Reservation {
  return { origin, job, cpus: 1, memoryBytes: 0 };
}
