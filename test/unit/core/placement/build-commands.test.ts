/** Tests which nodes the commands of a build avoid. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { builtinPolicies } from '../../../../src/core/placement/cost.ts';
import type { Candidate } from '../../../../src/core/placement-policy.ts';
import type { Evaluation } from '../../../../src/core/state/placement-state.ts';
import { applyBuildRules } from '../../../../src/core/placement/build-commands.ts';
import type { BuildProfile } from '../../../../src/core/wire/build-profile.ts';
import { createVirtualCluster, unconstrained } from '../../../fixtures/virtual-cluster.ts';

const [LAN, WIFI, VPN] = [0.3, 5, 30];
const resources = { cpus: 1, memoryBytes: 0 };
const idle: Candidate = {
  name: 'h2',
  tags: [],
  load: 0,
  loadavg: 0,
  cpus: 4,
  speed: 1,
  freeBytes: 2 ** 33,
  totalBytes: 2 ** 34,
  freeGpus: 0,
  jobs: 0,
  loadWeight: 1,
  memoryWeight: 1,
  ageMs: 0,
  rttMs: LAN,
  isWarm: true,
  self: false,
};

interface Situation extends Partial<BuildProfile> {
  readonly local?: Partial<Candidate>;
  readonly remote?: Partial<Candidate>;
  readonly localState?: Partial<Evaluation>;
  readonly cost?: (candidate: Candidate) => number;
}

/** Returns why the remote node h2 is ruled out, or `usable`. By default, it has the files. */
function judge({ local, remote, localState, cost, ...profile }: Situation): string {
  const policy = cost ? { name: 'custom', cost } : builtinPolicies['fresh']!;
  const evaluate = (node: Candidate, nodeIndex: number): Evaluation => ({
    nodeIndex,
    node,
    cost: policy.cost(node, resources),
    exclusion: undefined,
    lastResort: undefined,
  });
  const selfNode = { ...idle, name: 'h1', self: true, rttMs: 0, ...local };
  const self = { ...evaluate(selfNode, 0), ...localState };
  const nodes = [self, evaluate({ ...idle, ...remote }, 1)];
  return (
    applyBuildRules(nodes, self, { cachedNodes: ['h2'], ...profile }, policy)[1]!.exclusion ??
    'usable'
  );
}

describe('the history rules out no node', () => {
  const situations = fc.record({
    expectedCpuMs: fc.oneof(fc.nat(200), fc.nat(100_000)),
    remote: fc.record({ rttMs: fc.constantFrom(LAN, WIFI, VPN), isWarm: fc.boolean() }),
    cachedNodes: fc.subarray(['h2']),
    otherRecipeCount: fc.nat(2),
  });

  test.for<[string, Situation]>([
    ['for a new command', { expectedCpuMs: undefined, cachedNodes: ['h2'] }],
    [
      'if the local node has its share of the throttle',
      { local: { load: 6 }, cachedNodes: ['h2'] },
    ],
    ['if the local node is excluded', { localState: { cost: Infinity } }],
    ['if the local node is draining', { localState: { lastResort: 'draining' } }],
    ['if the cluster file prefers the other node', { local: { loadWeight: 2 } }],
    ['if the policy does', { cost: ({ self, load }) => (self ? 100 : load) }],
  ])('%s', async ([, overrides]) => {
    await fc.assert(
      fc.property(situations, (each) => judge({ ...each, ...overrides }) === 'usable'),
    );
  });
});

test('a free local CPU beats a distant node, despite some background load', () => {
  const judgeLoad = (load: number) =>
    judge({ expectedCpuMs: 400, remote: { rttMs: WIFI }, local: { cpus: 1, load } });
  expect([0.3, 1].map(judgeLoad)).toEqual(['slower', 'usable']);
});

describe('a build on a busy local node', () => {
  const local = { load: 4 };

  test.for([undefined, 400])(
    'uses a distant node only once it has the compiler',
    (expectedCpuMs) => {
      const situation = { local, expectedCpuMs, remote: { rttMs: WIFI } };
      expect(judge({ ...situation, cachedNodes: [] })).toBe('cold');
      expect(judge(situation)).toBe('usable');
    },
  );

  test('uses a cold node on a fast link', () => {
    expect(judge({ local, expectedCpuMs: 400, remote: { isWarm: false }, cachedNodes: [] })).toBe(
      'usable',
    );
  });

  test('needs longer commands for a slower link', () => {
    const judgeLink = (rttMs: number) => judge({ local, expectedCpuMs: 50, remote: { rttMs } });
    expect([LAN, WIFI, VPN].map(judgeLink)).toEqual(['usable', 'usable', 'slower']);
  });
});

test("a build's only command takes a free local CPU, unless another node is faster", () => {
  const link = { expectedCpuMs: 500, otherRecipeCount: 0 };
  expect(judge(link)).toBe('slower');
  expect(judge({ ...link, otherRecipeCount: 1 })).toBe('usable');
  expect(judge({ ...link, local: { load: 4 } })).toBe('usable');
  expect(judge({ ...link, remote: { speed: 2 } })).toBe('usable');
});

test('only a command of up to a minute stays local to save the overhead', () => {
  const judgeTime = (expectedCpuMs: number) =>
    judge({ expectedCpuMs, otherRecipeCount: 0, local: { load: 2 } });
  expect([60_000, 60_001].map(judgeTime)).toEqual(['slower', 'usable']);
});

test('a build is told to warm up the usable distant nodes, best first, unless it names nodes', () => {
  const speeds = { h1: 1, slow: 2, fast: 4, medium: 3, drained: 5, excluded: 6 };
  const nodes = Object.entries(speeds).map(([name, speed]) => ({ name, speed }));
  const cluster = createVirtualCluster({ nodes, linkRttsMs: { h1: VPN } });
  cluster.measure('drained', { isDrained: true });
  cluster.run(6000);
  const replies: unknown[] = [];
  cluster.onReply = (reply) => void replies.push(reply);
  for (const only of [[], ['h1', 'fast']]) {
    const constraints = { ...unconstrained, only, exclude: ['excluded'] };
    cluster.send('h1', { op: 'place', id: 1, constraints, profile: { cachedNodes: [] } });
    cluster.run(200);
  }
  expect(replies).toMatchObject([
    { node: 'h1', nodesToWarm: ['fast', 'medium', 'slow'] },
    { node: 'fast', nodesToWarm: [] },
  ]);
});
