/** Tests where the runtime history lets a command go, from the measurement to the daemon's choice. */
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { builtinPolicies, type Candidate } from '../../../../src/core/placement/cost.ts';
import type { Evaluation } from '../../../../src/core/placement/placement-state.ts';
import {
  measureRemoteRun,
  type RemoteRun,
  toPastRuns,
} from '../../../../src/core/placement/remote-overhead.ts';
import { applyHistory } from '../../../../src/core/placement/short-commands.ts';
import type { CommandProfile, PastRuns } from '../../../../src/core/wire/command-profile.ts';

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
  jobs: 0,
  loadWeight: 1,
  memoryWeight: 1,
  ageMs: 0,
  rttMs: LAN,
  isWarm: true,
  self: false,
};

interface Situation extends Partial<CommandProfile> {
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
  const { evaluations } = applyHistory([self, evaluate({ ...idle, ...remote }, 1)], self, {
    profile: { isBuild: false, cachedNodes: ['h2'], ...profile },
    resources,
    policy,
  });
  return evaluations[1]!.exclusion ?? 'usable';
}

/** Returns the history of a command whose only run was on a cold node. */
function learn(run: Partial<RemoteRun> & Pick<RemoteRun, 'elapsedMs' | 'cpuMs'>): PastRuns {
  const none = { waitMs: 0, requestCount: 0, changeCount: 0, streamBytes: 0 };
  const complete = { ...none, rttMs: VPN, isCached: false, ...run };
  const { runMs, ...trips } = measureRemoteRun(complete, undefined);
  return toPastRuns({ runMs, cpuMs: run.cpuMs, systemMs: 0, trips }, false);
}

const waits = (waitMs: number, requestCount: number, changeCount: number) => ({
  waitMs,
  requestCount,
  changeCount,
});
const tar = learn({ elapsedMs: 60_400, cpuMs: 300, ...waits(60_000, 3400, 3200) });
const write = learn({ elapsedMs: 82_000, cpuMs: 1100, ...waits(81_000, 1700, 1600) });
const tsc = learn({ elapsedMs: 33_000, cpuMs: 2700, ...waits(30_000, 1000, 6) });
const hostname = learn({ elapsedMs: 700, cpuMs: 2, ...waits(660, 22, 0) });
const cold = { remote: { isWarm: false }, cachedNodes: [] };

describe('after one remote run', () => {
  test.for([LAN, WIFI, VPN])('a command that waited for files stays local at %d ms', (rttMs) => {
    for (const pastRuns of [tar, write])
      expect(judge({ pastRuns, remote: { rttMs } })).toBe('slower');
    expect(judge({ pastRuns: tsc, remote: { rttMs }, cachedNodes: [] })).toBe('slower');
  });

  test('a short command avoids a cold node, and any distant one', () => {
    expect(judge({ pastRuns: hostname, ...cold })).toBe('slower');
    expect(judge({ pastRuns: hostname, remote: { rttMs: WIFI } })).toBe('slower');
  });

  test('a command with little overhead may use a warm node on a fast link', () => {
    expect(judge({ pastRuns: hostname, cachedNodes: [] })).toBe('usable');
    expect(judge({ pastRuns: tsc })).toBe('usable');
  });

  test('a command that sleeps is not short', () => {
    const pastRuns = learn({ elapsedMs: 30_700, cpuMs: 2, ...waits(660, 22, 0) });
    expect(judge({ pastRuns, ...cold, remote: { rttMs: VPN, isWarm: false } })).toBe('usable');
  });

  test('a large output counts as overhead', () => {
    const pastRuns = learn({ elapsedMs: 80_000, cpuMs: 100, streamBytes: 2e8 });
    expect(judge({ pastRuns, remote: { rttMs: VPN } })).toBe('slower');
  });

  test('a parallel command goes to a larger or faster node despite its overhead', () => {
    const pastRuns = learn({ elapsedMs: 9000, cpuMs: 80_000, ...waits(3000, 100, 100) });
    const remote = { rttMs: VPN };
    expect(judge({ pastRuns, remote })).toBe('slower');
    expect(judge({ pastRuns, remote: { ...remote, cpus: 32 } })).toBe('usable');
    expect(judge({ pastRuns, remote: { ...remote, speed: 2 } })).toBe('usable');
  });

  test('no delay makes a few requests on a fast link look slow', () => {
    const delayMs = fc.nat(100_000);
    fc.assert(
      fc.property(delayMs, delayMs, fc.nat(10), fc.boolean(), (waitMs, lagMs, count, isCached) => {
        const run = { elapsedMs: waitMs + lagMs, cpuMs: 2, rttMs: LAN, isCached };
        const pastRuns = learn({ ...run, ...waits(waitMs, count, count) });
        expect(judge({ pastRuns, cachedNodes: [] })).toBe('usable');
      }),
    );
  });
});

test('after only local runs, the time in the kernel predicts the overhead', () => {
  const judgeLocalRun = (systemMs: number) => {
    const pastRuns = toPastRuns({ runMs: 70, cpuMs: 70, systemMs, trips: undefined }, false);
    return judge({ pastRuns, cachedNodes: [] });
  };
  expect([1, 60].map(judgeLocalRun)).toEqual(['usable', 'slower']);
});

describe('the history rules out no node', () => {
  const count = fc.nat(100_000);
  const situations = fc.record({
    pastRuns: fc.record({ runMs: count, cpuMs: count, firstTrips: count, repeatTrips: count }),
    remote: fc.record({ rttMs: fc.constantFrom(LAN, WIFI, VPN), isWarm: fc.boolean() }),
    cachedNodes: fc.subarray(['h2']),
    isBuild: fc.boolean(),
  });

  test.for<[string, Situation]>([
    ['without a history', { isBuild: false, pastRuns: undefined }],
    ['if the local node is busy', { isBuild: false, local: { load: 9 } }],
    ['if the local node is excluded', { localState: { cost: Infinity } }],
    ['if the local node is draining', { localState: { lastResort: 'draining' } }],
    ['if the cluster file prefers the other node', { local: { loadWeight: 2 } }],
    ['if the policy does', { cost: ({ self, load }) => (self ? 100 : load) }],
  ])('%s', ([, overrides]) => {
    fc.assert(fc.property(situations, (each) => judge({ ...each, ...overrides }) === 'usable'));
  });
});

test('a single CPU is free despite some background load, but not with a busy process', () => {
  const judgeLoad = (load: number) =>
    judge({ ...cold, pastRuns: hostname, local: { cpus: 1, load } });
  expect([0.3, 1].map(judgeLoad)).toEqual(['slower', 'usable']);
});

test('a command shares a CPU rather than wait a minute for its files', () => {
  const situation = { local: { cpus: 1, load: 1 }, remote: { rttMs: VPN, isWarm: false } };
  expect(judge({ ...situation, pastRuns: tar })).toBe('slower');
  expect(judge({ ...situation, pastRuns: hostname })).toBe('usable');
});

test.for([LAN, WIFI, VPN])('one passing process does not send tar away at %d ms', (rttMs) => {
  const situation = { local: { cpus: 1, load: 1 }, remote: { rttMs } };
  expect(judge({ ...situation, pastRuns: tar })).toBe('slower');
  expect(judge({ ...situation, pastRuns: tsc })).toBe('usable');
});

describe('a build on a busy local node', () => {
  const compile = (cpuMs: number) => ({ runMs: cpuMs, cpuMs, firstTrips: 100, repeatTrips: 10 });
  const build = { isBuild: true, local: { load: 9 } };

  test('uses a distant node only once it has the compiler', () => {
    for (const pastRuns of [undefined, compile(400)]) {
      const situation = { ...build, pastRuns, remote: { rttMs: WIFI } };
      expect(judge({ ...situation, cachedNodes: [] })).toBe('cold');
      expect(judge(situation)).toBe('usable');
    }
  });

  test('uses a cold node on a fast link', () => {
    expect(judge({ ...build, ...cold, pastRuns: compile(400) })).toBe('usable');
  });

  test('needs longer commands for a slower link', () => {
    const judgeLink = (rttMs: number) =>
      judge({ ...build, pastRuns: compile(50), remote: { rttMs } });
    expect([LAN, WIFI, VPN].map(judgeLink)).toEqual(['usable', 'usable', 'too-distant']);
  });

  test('does not pile short commands onto an overloaded local node', () => {
    const situation = { ...build, pastRuns: compile(50), remote: { rttMs: VPN } };
    expect(judge({ ...situation, local: { load: 16 } })).toBe('usable');
  });
});

test("a build's only command takes a free local CPU, unless another node is faster", () => {
  const pastRuns = { runMs: 500, cpuMs: 500, firstTrips: 0, repeatTrips: 0 };
  const link = { isBuild: true, pastRuns, otherRecipeCount: 0 };
  expect(judge(link)).toBe('slower');
  expect(judge({ ...link, otherRecipeCount: 1 })).toBe('usable');
  expect(judge({ ...link, local: { load: 4 } })).toBe('usable');
  expect(judge({ ...link, remote: { speed: 2 } })).toBe('usable');
});
