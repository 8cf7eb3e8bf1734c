/** Tests offers under faults: duplicated offers and lost offers. */
import { describe, expect, test } from 'vitest';
import { nodeId } from '../../../../src/core/cluster/cluster.ts';
import { decodePacket } from '../../../../src/core/wire/packet-codec.ts';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';

describe('a job that requests a free GPU', () => {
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
