/** Tests loss, duplication, reordering and cut links in the simulated network. */
import { describe, expect, it } from 'vitest';
import { createVirtualClock } from '../../../../tools/sim/clock.ts';
import {
  idleNetwork,
  createNetwork,
  type NetworkConditions,
} from '../../../../tools/sim/network.ts';
import { createRandom } from '../../../../tools/sim/random.ts';

/** Sends `count` numbered packets, and returns the numbers in order of arrival. */
function transmit(conditions: Partial<NetworkConditions>, count: number, cut = false): number[] {
  const clock = createVirtualClock();
  const arrived: number[] = [];
  const all = { ...idleNetwork, ...conditions };
  const network = createNetwork(clock, createRandom(1, 'network'), all, ({ bytes }) =>
    arrived.push(bytes[0]!),
  );
  if (cut) network.cut(0, 1);
  for (let index = 0; index < count; index += 1) {
    clock.at(index, () => network.send(0, 1, Uint8Array.of(index)));
  }
  clock.run(100_000);
  return arrived;
}

describe('the network', () => {
  it('delivers every packet once and in order when there are no faults', () => {
    expect(transmit({}, 100)).toEqual(Array.from({ length: 100 }, (_, index) => index));
  });

  it('drops and duplicates the configured fraction of packets', () => {
    const half = transmit({ loss: 0.5 }, 200).length;
    expect(Math.abs(half - 100)).toBeLessThan(25);
    expect(transmit({ duplication: 1 }, 100)).toHaveLength(200);
  });

  it('reorders packets without losing any', () => {
    const arrived = transmit({ reordering: 0.5 }, 100);
    expect(arrived).not.toEqual(arrived.toSorted((a, b) => a - b));
    expect(arrived).toHaveLength(100);
  });

  it('delivers nothing over a cut link', () => expect(transmit({}, 10, true)).toEqual([]));
});
