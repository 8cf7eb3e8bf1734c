/**
 * Tests that no cache is ever stale, and that a damaged or full cache on the node changes no result.
 * The scripts in `../fixtures` compare what new commands see with the local files.
 */
import { cpSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import {
  type Budgets,
  lowerBudgets,
  lowestBudgets,
  mountCache,
  WATCH_LIMIT_NOTICE,
} from '../../../fixtures/budgets.ts';
import type { ScenarioLab } from '../../../fixtures/scenario-lab.ts';
import { testSeed } from '../../../fixtures/seed.ts';

const requestedSteps = Number(process.env['DSH_STALENESS_STEPS'] ?? 0);
const TIMEOUT_MS = 300_000 + requestedSteps * 20_000;
const options = { timeout: 2 * TIMEOUT_MS };

/** Defines the tests. */
export default function testStaleness(lab: ScenarioLab): void {
  /** Runs a script of `../fixtures` as ben, who gets a directory of his own in /usr/local. */
  async function runFixture(command: string, budgets: Budgets = {}): Promise<string> {
    cpSync(`${import.meta.dirname}/../fixtures`, `${lab.hosts.shared}/python`, { recursive: true });
    const setup = `cp ${lab.hosts.shared}/python/*.py .; install -d -o $user /usr/local/\${PWD##*/}`;
    const script = `${await lowerBudgets(lab, budgets)}\npython3 -B ${command} $on`;
    return lab.runThroughDsh(script, { user: 'ben', setup, timeoutMs: TIMEOUT_MS });
  }

  /** Returns how often each kind of step has run. */
  async function runSteps(
    script: string,
    steps: number,
    budgets?: Budgets,
  ): Promise<Record<string, number>> {
    const count = requestedSteps || steps;
    const output = await runFixture(
      `${script} ${testSeed} ${count} /usr/local/\${PWD##*/}`,
      budgets,
    );
    const result = output
      .replaceAll(/^dsh: h2: connection (lost|restored).*\n/gm, '')
      .replaceAll(WATCH_LIMIT_NOTICE, '');
    if (!/^{.*}\n$/.test(result)) expect.fail(output);
    return JSON.parse(result) as Record<string, number>;
  }

  test('each new command sees the current files', options, async () => {
    expect(await runSteps('check_staleness.py', 30)).toHaveProperty('overflow_events');
  });

  test('also with too few inotify watches', options, async () => {
    const steps = await runSteps('check_staleness.py', 11, { watches: 240 });
    expect(steps).toHaveProperty('overflow_events');
  });

  test('also with every budget very low', options, async () => {
    const steps = await runSteps('check_staleness.py', 11, lowestBudgets);
    expect(steps).toHaveProperty('overflow_events');
  });

  test('also on a slow link', { ...options, tags: ['tap-devices'] }, async () => {
    await lab.hosts.lab.host('h1').setLink('wifi');
    onTestFinished(() => lab.hosts.lab.host('h1').setLink('none'));
    expect(await runSteps('check_staleness.py', 11)).toHaveProperty('overflow_events');
  });

  test('an invalidation does not overtake a response in the kernel', options, async () => {
    const output = await runFixture('race_responses.py');
    expect(output).toBe('lookup []\nlisting []\nchmod []\ncreate []\nmkdir []\n');
  });

  test('a damaged or full cache changes no result', options, async () => {
    await mountCache(lab, 'size=400m,nr_inodes=20000');
    expect((await runSteps('check_cache_damage.py', 7))['damaged files']).toBeGreaterThan(20);
  });

  test.for(['size=64k,nr_inodes=1000', 'size=100m,nr_inodes=8'])(
    'a tiny cache (%s) changes no result',
    options,
    async (mountOptions) => {
      await mountCache(lab, mountOptions);
      expect(await runSteps('check_cache_damage.py', 7)).toHaveProperty('fill_bytes');
    },
  );
}
