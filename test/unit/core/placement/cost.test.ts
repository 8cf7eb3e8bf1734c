/** Tests the properties that the guide promises for the built-in policies. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { builtinPolicies } from '../../../../src/core/placement/cost.ts';
import type { Candidate } from '../../../../src/core/placement-policy.ts';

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
  freeGpus: fc.constant(0),
  jobs: fc.nat(100),
  loadWeight: between(0.1, 10),
  memoryWeight: between(0.1, 10),
  ageMs: fc.nat(4500),
  rttMs: between(0, 2000),
  isWarm: fc.boolean(),
  self: fc.constant(false),
});
const cost = (node: Candidate): number => builtinPolicies['fresh']!.cost(node, job);

it.each<[string, (node: Candidate, factor: number) => Partial<Candidate>]>([
  ['faster', ({ speed }, factor) => ({ speed: speed * factor })],
  ['lighter in weight', ({ loadWeight }, factor) => ({ loadWeight: loadWeight / factor })],
  [
    'less loaded',
    ({ load, loadavg }, factor) => ({ load: load / factor, loadavg: loadavg / factor }),
  ],
  ['larger', ({ cpus }, factor) => ({ cpus: cpus * factor })],
  ['richer in memory', ({ freeBytes }, factor) => ({ freeBytes: freeBytes * factor })],
])('never raises the cost of a node that becomes %s', async (_, improve) => {
  const resources = fc.record({ cpus: between(0, 64), memoryBytes: between(0, 2 ** 35) });
  const property = fc.property(
    candidate,
    resources,
    between(1.001, 10),
    (node, request, factor) => {
      for (const policy of Object.values(builtinPolicies)) {
        const improved = policy.cost({ ...node, ...improve(node, factor) }, request);
        expect(improved).toBeLessThanOrEqual(policy.cost(node, request) * (1 + 1e-12));
      }
    },
  );
  await fc.assert(property);
});

it('prefers a small idle node to a huge one that is 15 % slower', async () => {
  const property = fc.property(candidate, (node) => {
    const small = { ...node, load: 0, cpus: 2, freeBytes: 2 ** 31 };
    expect(cost(small)).toBeLessThan(
      cost({ ...small, cpus: 256, freeBytes: 2 ** 41, speed: 0.85 * node.speed }),
    );
  });
  await fc.assert(property);
});

it('compares amounts of idle CPUs and free memory, rather than fractions', async () => {
  const property = fc.property(candidate, (node) => {
    const small = { ...node, load: 0, cpus: 4, freeBytes: 3 * 2 ** 30, totalBytes: 4 * 2 ** 30 };
    expect(cost({ ...small, cpus: 64, load: 40 })).toBeLessThan(cost(small));
    expect(cost({ ...small, freeBytes: 2 ** 35, totalBytes: 2 ** 38 })).toBeLessThan(cost(small));
  });
  await fc.assert(property);
});

it('prefers the warmer or nearer of two equally loaded nodes', async () => {
  const property = fc.property(candidate, between(3, 250), (node, rttMs) => {
    expect(cost({ ...node, isWarm: true })).toBeLessThan(cost({ ...node, isWarm: false }));
    expect(cost({ ...node, rttMs })).toBeLessThan(cost({ ...node, rttMs: 2 * rttMs }));
  });
  await fc.assert(property);
});

it('prefers any cold and distant node to a warm and near one with more than half a process more', async () => {
  const property = fc.property(candidate, (node) => {
    const near = { ...node, load: node.load + 0.51, rttMs: 0, isWarm: true };
    expect(cost(node)).toBeLessThan(cost(near));
  });
  await fc.assert(property);
});

it('counts all CPUs and memory of a job, and packs GPU jobs', async () => {
  const node = {
    ...(await fc.sample(candidate, { numRuns: 1 }))[0]!,
    cpus: 4,
    load: 6,
    speed: 1,
    loadWeight: 1,
    freeBytes: 2 ** 33,
  };
  const policy = builtinPolicies['fresh']!;
  // Six processes are delayed by a half each, and eight by one: five more, shared by two.
  expect(policy.terms!(node, { ...job, cpus: 2 })['time']).toBe(3.5);
  expect(policy.cost(node, { ...job, memoryBytes: 2 ** 32 })).toBeGreaterThan(cost(node));
  expect(cost({ ...node, freeGpus: 4 })).toBeGreaterThan(cost({ ...node, freeGpus: 1 }));
});

it('prefers a cold idle node to sharing a CPU, and explains its whole cost', async () => {
  const property = fc.property(candidate, fc.nat(2), (any, freeGpus) => {
    const node = { ...any, freeGpus, cpus: 1, load: 0, isWarm: false };
    expect(cost(node)).toBeLessThan(cost({ ...node, load: 1, isWarm: true, rttMs: 0 }));
    const terms = Object.values(builtinPolicies['fresh']!.terms!(node, job));
    expect(terms.reduce((sum, term) => sum + term)).toBeCloseTo(cost(node), 6);
  });
  await fc.assert(property);
});
