/**
 * The differential test: runs random file operations directly and through dsh, with a small disk
 * and with injected ENOSPC, EDQUOT and EIO. `../fixtures/compare_operations.py` has the oracle.
 */
import { cpSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { lowerBudgets, lowestBudgets } from '../../../fixtures/budgets.ts';
import type { ScenarioLab } from '../../../fixtures/scenario-lab.ts';
import { testSeed } from '../../../fixtures/seed.ts';

const requested = process.env['DSH_FILES_OPERATIONS'];
const OPERATIONS = Number(requested ?? 1500);
/** The short run is fixed, so that it is sure to meet each kind of fault. */
const SEED = requested ? testSeed : 1;
const TIMEOUT_MS = 300_000 + OPERATIONS * 50;

/** Defines the tests. */
export default function testRandomOperations(lab: ScenarioLab): void {
  const timeout = 2 * TIMEOUT_MS;
  test('give the local result, or fail and keep the old data', { timeout }, () => compare(lab));

  test('do so with every budget very low', { timeout }, async () => {
    const stopAgents = async () => void (await lab.runDirectly('stop_agents'));
    await stopAgents();
    onTestFinished(stopAgents);
    await compare(lab, await lowerBudgets(lab, lowestBudgets));
  });

  test('do so on Wi-Fi too', { timeout, tags: ['tap-devices'] }, async () => {
    await lab.hosts.lab.host('h1').setLink('wifi');
    onTestFinished(() => lab.hosts.lab.host('h1').setLink('none'));
    await compare(lab);
  });
}

async function compare(lab: ScenarioLab, prelude = ''): Promise<void> {
  cpSync(`${import.meta.dirname}/../fixtures`, `${lab.hosts.shared}/python`, { recursive: true });
  const script = `export -f as_root mount_tmpfs
      python3 -B compare_operations.py ${SEED} ${OPERATIONS} $on`;
  const output = await lab.runThroughDsh(script, {
    setup: `cp ${lab.hosts.shared}/python/*.py .`,
    prelude,
    hasFaults: true,
    hasBystander: true,
    timeoutMs: TIMEOUT_MS,
  });
  expect(output.startsWith('{'), output).toBe(true);
  console.log(output);
  // Otherwise, the faults have stopped working.
  const counts = ['same', 'visible failure', 'ENOSPC', 'EDQUOT', 'EIO'];
  expect(Object.keys(JSON.parse(output))).toEqual(expect.arrayContaining(counts));
}
