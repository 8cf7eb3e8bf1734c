/** Tests the load and memory history of nodes and of the whole cluster. */
import { describe, expect, it } from 'vitest';
import { createRoster, defaultNode } from '../../../src/core/cluster/cluster.ts';
import { createHistory, sampleHistory, getHistory } from '../../../src/core/history.ts';
import { createVirtualCluster } from '../../fixtures/virtual-cluster.ts';

const TICK_MS = 1500;
const STEP_TICKS = 6;

/** Starts two nodes and records a history on n1. `runTicks` advances the cluster and samples it. */
function startCluster() {
  const cluster = createVirtualCluster({ nodes: [{ name: 'n1' }, { name: 'n2' }] });
  cluster.run(2 * TICK_MS);
  const state = cluster.states.get('n1')!;
  const history = createHistory(state.roster, cluster.nowMs());
  const runTicks = (ticks: number): void => {
    for (let tick = 0; tick < ticks; tick += 1) {
      cluster.run(TICK_MS);
      sampleHistory(history, state, cluster.nowMs());
    }
  };
  const read = (name?: string) => getHistory(history, name, cluster.nowMs());
  return { cluster, history, runTicks, read };
}

describe('the history', () => {
  it('has one point per step, for each node and for the cluster', () => {
    const { cluster, runTicks, read } = startCluster();
    cluster.measure('n2', { runnable: 3 });
    runTicks(3 * STEP_TICKS);
    expect(read()).toMatchObject({ node: null, stepSeconds: 9, ageSeconds: 0, cpus: [8, 8, 8] });
    expect(read()!.memory).toEqual([0.5, 0.5, 0.5]);
    expect(read('n1')).toMatchObject({ load: [0, 0, 0], cpus: [4, 4, 4] });
    expect(read('n2')!.load.at(-1)).toBeCloseTo(read()!.load.at(-1)!, 1);
    expect(read('n2')!.load.at(-1)).toBeGreaterThan(1);
    expect(read('n3')).toBeUndefined();
  });

  it('has gaps while a node is down', () => {
    const { cluster, runTicks, read } = startCluster();
    runTicks(STEP_TICKS);
    cluster.kill('n2');
    runTicks(3 * STEP_TICKS);
    expect(read('n2')!.cpus.slice(2)).toEqual([null, null]);
    expect(read()!.cpus.slice(2)).toEqual([4, 4]);
  });

  it('retains the most recent hour', () => {
    const { cluster, history, runTicks, read } = startCluster();
    runTicks(history.pointsPerNode * STEP_TICKS);
    cluster.measure('n2', { cpus: 2 });
    runTicks(STEP_TICKS);
    const { cpus, stepSeconds } = read('n2')!;
    expect(cpus.length * stepSeconds).toBe(3600);
    expect(cpus[0]).toBe(4);
    expect(cpus.at(-1)).toBeLessThan(4);
  });

  it('preserves the data of remaining nodes when the cluster file changes', () => {
    const { cluster, history, runTicks } = startCluster();
    runTicks(STEP_TICKS);
    const roster = createRoster(['n3', 'n2', 'n1'].map(defaultNode));
    const next = createHistory(roster, cluster.nowMs(), history);
    expect(getHistory(next, 'n2', cluster.nowMs())!.cpus).toEqual([4]);
    expect(getHistory(next, 'n3', cluster.nowMs())!.cpus).toEqual([null]);
    expect(getHistory(next, undefined, cluster.nowMs())!.cpus).toEqual([8]);
  });

  it.each([1, 33, 1000, 10_000])('of %i nodes takes at most 4 MB', (count) => {
    const nodes = Array.from({ length: count }, (_, index) => defaultNode(`n${index}`));
    const { load, cpus, memory, pointsPerNode, ticksPerPoint } = createHistory(
      createRoster(nodes),
      0,
    );
    expect(load.byteLength + cpus.byteLength + memory.byteLength).toBeLessThanOrEqual(4e6);
    expect(pointsPerNode * ticksPerPoint * TICK_MS).toBeGreaterThan(3_500_000);
  });
});
