/** Tests the link term of the built-in policies. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { builtinPolicies, type Candidate } from '../../../../src/core/placement/cost.ts';

const between = (min: number, max: number) => fc.double({ min, max, noNaN: true });
const job = { cpus: 1, memoryBytes: 0 };
const candidate: fc.Arbitrary<Candidate> = fc.record({
  name: fc.constant('h2'),
  tags: fc.constant([]),
  load: between(0, 500),
  loadavg: between(0, 500),
  cpus: between(0.25, 256),
  speed: between(0.1, 10),
  freeBytes: between(0, 2 ** 34),
  totalBytes: fc.constant(2 ** 34),
  jobs: fc.nat(100),
  loadWeight: between(0.1, 10),
  memoryWeight: between(0.1, 10),
  ageMs: fc.nat(4500),
  rttMs: between(0, 2000),
  isWarm: fc.boolean(),
  self: fc.constant(false),
});
const cost = (node: Candidate): number => builtinPolicies['fresh']!.cost(node, job);

it.each([
  ['fresh', 'load'],
  ['loadavg', 'loadavg'],
] as const)('%s depends only on load and memory for a warm node on a fast link', (name, load) => {
  const property = fc.property(candidate, between(0, 3), (any, rttMs) => {
    const node = { ...any, rttMs, isWarm: true };
    const loadCost = (node.loadWeight * (node[load] + 1)) / (node.cpus * node.speed);
    const usedFraction = 1 - node.freeBytes / node.totalBytes;
    const memoryCost = 2 ** (10 * (usedFraction - 1)) / node.memoryWeight;
    expect(builtinPolicies[name]!.cost(node, job)).toBe(loadCost + memoryCost);
  });
  fc.assert(property);
});

it('prefers the warmer or nearer of two equally loaded nodes', () => {
  const property = fc.property(candidate, between(3, 250), (node, rttMs) => {
    expect(cost({ ...node, isWarm: true })).toBeLessThan(cost({ ...node, isWarm: false }));
    expect(cost({ ...node, rttMs })).toBeLessThan(cost({ ...node, rttMs: 2 * rttMs }));
  });
  fc.assert(property);
});

it('prefers any cold and distant node to a warm and near one with more than half a process more', () => {
  const property = fc.property(candidate, (node) => {
    const near = { ...node, load: node.load + 0.51, rttMs: 0, isWarm: true };
    expect(cost(node)).toBeLessThan(cost(near));
  });
  fc.assert(property);
});
