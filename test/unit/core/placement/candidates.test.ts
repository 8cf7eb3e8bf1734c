/** Tests the shortlist of nodes that a placement probes. */
import { describe, expect, it } from 'vitest';
import {
  drawShortlist,
  drawWeighted,
  ranksBefore,
} from '../../../../src/core/placement/candidates.ts';
import type { Evaluation } from '../../../../src/core/state/placement-state.ts';
import { createRandom } from '../../../../tools/sim/random.ts';

function createNodes(count: number, costOf: (nodeIndex: number) => number = () => 0): Evaluation[] {
  return Array.from({ length: count }, (_, nodeIndex) => ({
    nodeIndex,
    node: {
      name: `h${nodeIndex}`,
      tags: [],
      load: 0,
      loadavg: 0,
      cpus: 4,
      speed: 1,
      freeBytes: 1,
      totalBytes: 1,
      freeGpus: 0,
      jobs: 0,
      loadWeight: 1,
      memoryWeight: 1,
      ageMs: 0,
      rttMs: 0,
      isWarm: true,
      self: false,
    },
    cost: costOf(nodeIndex),
    exclusion: undefined,
    lastResort: undefined,
  }));
}

const draw = (nodes: readonly Evaluation[], random: () => number): number[] =>
  drawShortlist(nodes, random).map(({ nodeIndex }) => nodeIndex);

describe('drawShortlist', () => {
  it.each([1, 2, 3, 6])('includes every node of a cluster of %i', (count) => {
    const drawn = draw(createNodes(count), createRandom(1, 'test'));
    expect(drawn.toSorted((a, b) => a - b)).toEqual(
      Array.from({ length: count }, (_, index) => index),
    );
  });

  it('draws six distinct nodes from a large cluster', () => {
    const random = createRandom(2, 'test');
    for (let round = 0; round < 200; round += 1) {
      expect(new Set(draw(createNodes(50), random)).size).toBe(6);
    }
  });

  it('eventually draws every one of many equal nodes', () => {
    const random = createRandom(3, 'test');
    const seen = new Set<number>();
    for (let round = 0; round < 400; round += 1) {
      for (const index of draw(createNodes(50), random)) seen.add(index);
    }
    expect(seen.size).toBe(50);
  });

  it('finds the one idle node among many busy ones', () => {
    const nodes = createNodes(64, (nodeIndex) => (nodeIndex === 17 ? 0 : 9));
    const random = createRandom(4, 'test');
    for (let round = 0; round < 50; round += 1) {
      expect(draw(nodes, random)).toContain(17);
    }
  });
});

describe('drawWeighted', () => {
  it('returns -1 if all weights are zero', () => {
    expect(drawWeighted([0, 0], () => 0.5)).toBe(-1);
  });

  it.each([
    { at: 0, drawn: 1 },
    { at: 0.24, drawn: 1 },
    { at: 0.26, drawn: 3 },
    { at: 0.999999, drawn: 3 },
  ])('draws index $drawn for the random value $at', ({ at, drawn }) => {
    expect(drawWeighted([0, 1, 0, 3], () => at)).toBe(drawn);
  });
});

it('fills half of the shortlist with the cheapest nodes, and half by capacity', () => {
  const nodes = createNodes(20, (nodeIndex) => nodeIndex);
  for (const [index, large] of [{ cpus: 4e6 }, { speed: 1e6 }, { loadWeight: 1e-6 }].entries()) {
    Object.assign(nodes[17 + index]!.node, large);
  }
  expect(new Set(draw(nodes, createRandom(5, 'test')))).toEqual(new Set([0, 1, 2, 17, 18, 19]));
});

it.each<[Partial<Evaluation>, Partial<Evaluation>, boolean]>([
  [{ cost: 1 }, { cost: 2 }, true],
  [{ cost: 1 }, { cost: 1 }, false],
  [{ cost: 1, lastResort: 'draining' }, { cost: 2 }, false],
  [{ cost: 2 }, { cost: 1, lastResort: 'draining' }, true],
])('%j ranks before %j: %s', (one, other, expected) => {
  const node = createNodes(1)[0]!;
  expect(ranksBefore({ ...node, ...one }, { ...node, ...other })).toBe(expected);
});
