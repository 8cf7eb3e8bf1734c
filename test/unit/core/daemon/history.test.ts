/** Tests the load and memory history of nodes and of the whole cluster. */
import { describe, expect, it } from 'vitest';
import { defaultNode } from '../../../../src/core/cluster/cluster.ts';
import { createHistory, sampleHistory, getHistory } from '../../../../src/core/daemon/history.ts';
import { createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

const STEP_MS = 10_000;

/** Starts two nodes and records a history on n1. `runSteps` advances the cluster and samples it. */
function startCluster() {
  const cluster = createVirtualCluster({ nodes: [{ name: 'n1' }, { name: 'n2' }] });
  cluster.run(2 * STEP_MS);
  const state = cluster.states.get('n1')!;
  const history = createHistory(cluster.nowMs());
  const runSteps = (steps: number): void => {
    for (let step = 0; step < steps; step += 1) {
      cluster.run(STEP_MS);
      sampleHistory(history, state, cluster.nowMs());
    }
  };
  const read = (name?: string) => getHistory(history, name, cluster.nowMs());
  return { cluster, runSteps, read };
}

describe('the history', () => {
  it('has one point per step, for each node and for the cluster', () => {
    const { cluster, runSteps, read } = startCluster();
    cluster.measure('n2', { runnable: 3 });
    runSteps(3);
    expect(read()).toMatchObject({ node: null, stepSeconds: 10, ageSeconds: 0, cpus: [8, 8, 8] });
    expect(read().memory).toEqual(Array(3).fill(expect.closeTo(0.5, 3)));
    expect(read('n1')).toMatchObject({ load: [0, 0, 0], cpus: [4, 4, 4] });
    expect(read('n2').load.at(-1)).toBeCloseTo(read().load.at(-1)!, 1);
    expect(read('n2').load.at(-1)).toBeGreaterThan(1);
  });

  it('has gaps while a node is down', () => {
    const { cluster, runSteps, read } = startCluster();
    runSteps(1);
    cluster.kill('n2');
    runSteps(3);
    expect(read('n2').cpus.slice(2)).toEqual([null, null]);
    expect(read().cpus.slice(2)).toEqual([4, 4]);
  });

  it('retains the most recent hour', () => {
    const { cluster, runSteps, read } = startCluster();
    runSteps(360);
    cluster.measure('n2', { cpus: 2 });
    runSteps(1);
    const { cpus, stepSeconds } = read('n2');
    expect(cpus.length * stepSeconds).toBe(3600);
    expect(cpus[0]).toBe(4);
    expect(cpus.at(-1)).toBeLessThan(4);
  });

  it('preserves the data of remaining nodes when the cluster file changes', () => {
    const { cluster, runSteps, read } = startCluster();
    runSteps(1);
    const { cluster: members, policy } = cluster.states.get('n1')!;
    cluster.shouldDrop = (_, to) => !cluster.states.has(to);
    const peers = ['n3', 'n2'].map(defaultNode);
    cluster.feed('n1', { type: 'configured', cluster: { self: members.self, peers }, policy });
    runSteps(1);
    expect(read('n2').cpus).toEqual([4, 4]);
    expect(read('n3').cpus).toEqual([null, null]);
    expect(read().cpus).toEqual([8, 8]);
  });
});
