/** Tests offers under faults: a full reservation table, duplicated offers and lost offers. */
import { describe, expect, test } from 'vitest';
import { nodeId } from '../../../../src/core/cluster/cluster.ts';
import {
  markFinished,
  type Reservation,
  reserve,
} from '../../../../src/core/load/reservation-table.ts';
import { decodePacket } from '../../../../src/core/wire/packet-codec.ts';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';

describe('a job that requests a free GPU', () => {
  test('stays pending while the reservation table of the node is full', () => {
    const gpus = createGpuCluster([1, 0]);
    const { reservations } = gpus.cluster.states.get('g1')!;
    // A single dispatcher cannot fill a reservation table, so use several.
    for (let dispatcher = 1; dispatcher <= 20; dispatcher += 1) {
      for (
        let job = 1;
        reserve(reservations, jobOf(dispatcher, job), gpus.cluster.nowMs());
        job += 1
      );
    }
    const id = gpus.request('g2', 1);
    gpus.run(50);
    expect(gpus.lastReply(id)).toMatchObject({ op: 'pending' });
    markFinished(reservations, 1, 1, gpus.cluster.nowMs());
    gpus.run(2000);
    expect(gpus.placed(id)?.node).toBe('g1');
  });

  test('is placed once, even if a busy dispatcher reads two offers from one node together', () => {
    const gpus = createGpuCluster([0, 1]);
    const { cluster } = gpus;
    const late: Uint8Array[] = [];
    cluster.shouldDrop = (_from, to, bytes) => {
      const isOffer = to === 'g1' && decodePacket(bytes)?.body.type === 'offer';
      if (isOffer) late.push(bytes);
      return isOffer;
    };
    const id = gpus.request('g1', 1);
    gpus.run(1500);
    expect(late).toHaveLength(2);
    const sent: (string | undefined)[] = [];
    cluster.shouldDrop = (from, _to, bytes) => {
      if (from === 'g1') sent.push(decodePacket(bytes)?.body.type);
      return false;
    };
    for (const bytes of late) cluster.feed('g1', { type: 'datagram', from: nodeId('g2'), bytes });
    gpus.run(50);
    expect(gpus.placed(id)?.node).toBe('g2');
    expect(sent).toContain('reserve');
    expect(sent).not.toContain('release');
  });

  test('does not block the GPU for others if its dispatcher receives no offer', () => {
    const gpus = createGpuCluster([1, 0, 0]);
    gpus.cluster.shouldDrop = (_from, to, bytes) =>
      to === 'g2' && decodePacket(bytes)?.body.type === 'offer';
    const first = gpus.request('g2', 1);
    gpus.run(100);
    const second = gpus.request('g3', 1);
    gpus.run(2000);
    expect(gpus.placed(first)).toBeUndefined();
    expect(gpus.placed(second)?.node).toBe('g1');
  });
});

function jobOf(dispatcher: number, job: number): Reservation {
  return { dispatcher, job, cpus: 1, memoryBytes: 0 };
}
