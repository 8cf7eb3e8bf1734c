/**
 * Tests the fault injection trials, and that the invariant checks detect mutations of the core.
 *
 * @module-tag slow
 */
import { describe, expect, it } from 'vitest';
import { faultClassNames } from '../../../../tools/sim/faults/fault-classes.ts';
import {
  findDetectingSeed,
  type Mutation,
  mutations,
} from '../../../../tools/sim/faults/mutations.ts';
import { invariants, shrinkFailure } from '../../../../tools/sim/faults/suite.ts';
import { runTrial } from '../../../../tools/sim/faults/trial.ts';
import { loadPatchedCore } from '../../../../tools/sim/patched-core.ts';

function mutationOf(invariant: string): Mutation {
  return mutations.find((mutation) => mutation.invariant === invariant)!;
}

describe('a trial', () => {
  it('violates no invariant, and produces the same trace for the same seed', () => {
    const first = runTrial({ seed: 1 });
    expect(first.violations).toEqual([]);
    expect(runTrial({ seed: 1 }).hash).toBe(first.hash);
    expect(runTrial({ seed: 2 }).hash).not.toBe(first.hash);
  });

  it('uses the requested cluster size and omits the excluded fault classes', () => {
    const { scenario, violations } = runTrial({ seed: 3, nodes: 4, without: faultClassNames });
    expect(scenario.nodes).toHaveLength(4);
    expect(scenario.faultClasses).toEqual([]);
    expect(violations).toEqual([]);
  });
});

describe('mutations', () => {
  it('cover every invariant, and number at least twelve', () => {
    expect(new Set(mutations.map(({ invariant }) => invariant))).toEqual(
      new Set(invariants.map(([name]) => name)),
    );
    expect(mutations.length).toBeGreaterThanOrEqual(12);
  });

  it.each(mutations.map((mutation) => [mutation.description, mutation] as const))(
    'apply to the current core: %s',
    async (_, { patches }) => {
      await expect(loadPatchedCore(patches)).resolves.toHaveProperty('step');
    },
  );

  it.each(['I3', 'I8', 'I9'])('are detected by the check for %s', async (invariant) => {
    await expect(findDetectingSeed(mutationOf(invariant))).resolves.toBeGreaterThan(0);
  });

  it('that fail even without faults let shrinking drop every fault class', async () => {
    const core = await loadPatchedCore(mutationOf('I9').patches);
    const { scenario } = runTrial({ seed: 2, core });
    expect(scenario.faultClasses.length).toBeGreaterThan(0);
    expect(shrinkFailure(2, 'I9', scenario.faultClasses, { core })).toEqual(scenario.faultClasses);
  });

  it('that do not match the core are rejected', async () => {
    const patch = { file: 'state/report-table.ts', find: 'no such line', replace: '' };
    await expect(loadPatchedCore([patch])).rejects.toThrow("0 occurrences of 'no such line'");
  });
});
