/** Which nodes a choice asks. */
import { describe, expect, it } from 'vitest';
import { drawShortlist, drawWeighted } from '../../../../src/core/placement/candidates.ts';
import type { Judgement } from '../../../../src/core/placement/placement-state.ts';
import { createRandom } from '../../../../tools/sim/random.ts';

function createNodes(count: number, costOf: (slot: number) => number = () => 0): Judgement[] {
  return Array.from({ length: count }, (_, slot) => ({
    slot,
    node: {
      name: `h${slot}`,
      tags: [],
      load: 0,
      loadavg: 0,
      cpus: 4,
      speed: 1,
      freeBytes: 1,
      totalBytes: 1,
      jobs: 0,
      loadWeight: 1,
      memoryWeight: 1,
      ageMs: 0,
      self: false,
    },
    cost: costOf(slot),
    exclusion: undefined,
    lastResort: undefined,
  }));
}

const draw = (nodes: readonly Judgement[], random: () => number): number[] =>
  drawShortlist(nodes, random).map(({ slot }) => slot);

describe('drawShortlist', () => {
  it.each([1, 2, 3, 6])('names all of %i nodes', (count) => {
    const drawn = draw(createNodes(count), createRandom(1, 'test'));
    expect(drawn.toSorted((a, b) => a - b)).toEqual(
      Array.from({ length: count }, (_, index) => index),
    );
  });

  it('names six different ones of many', () => {
    const random = createRandom(2, 'test');
    for (let round = 0; round < 200; round += 1) {
      expect(new Set(draw(createNodes(50), random)).size).toBe(6);
    }
  });

  it('leaves no equal node out for long', () => {
    const random = createRandom(3, 'test');
    const seen = new Set<number>();
    for (let round = 0; round < 400; round += 1) {
      for (const index of draw(createNodes(50), random)) seen.add(index);
    }
    expect(seen.size).toBe(50);
  });

  it('finds the one idle node among many busy ones', () => {
    const nodes = createNodes(64, (slot) => (slot === 17 ? 0 : 9));
    const random = createRandom(4, 'test');
    for (let round = 0; round < 50; round += 1) {
      expect(draw(nodes, random)).toContain(17);
    }
  });
});

describe('drawWeighted', () => {
  it('draws nothing where nothing has weight', () => {
    expect(drawWeighted([0, 0], () => 0.5)).toBe(-1);
  });

  it.each([
    { at: 0, drawn: 1 },
    { at: 0.24, drawn: 1 },
    { at: 0.26, drawn: 3 },
    { at: 0.999999, drawn: 3 },
  ])('draws $drawn at $at', ({ at, drawn }) => {
    expect(drawWeighted([0, 1, 0, 3], () => at)).toBe(drawn);
  });
});
