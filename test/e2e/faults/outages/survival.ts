/** Checks that foreground and detached commands survive each kind of outage. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';
import { startWorkload } from '../fixtures/workload.ts';

interface Outage {
  start(): Promise<unknown> | void;
  end?(): Promise<unknown>;
  /** Whether the caller is stopped meanwhile, so that it may never notice the outage. */
  readonly isCallerStopped?: boolean;
}

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  const outages = defineOutages(lab);
  type Step = readonly [name: keyof typeof outages, seconds: number];

  async function survive(steps: readonly Step[]): Promise<void> {
    const workload = await startWorkload(lab);
    await workload.waitForRoundTrip();
    let noticed = 0;
    let unnoticed = 0;
    for (const [name, seconds] of steps) {
      const outage: Outage = outages[name];
      await outage.start();
      await sleep(1000 * seconds);
      if (outage.isCallerStopped) {
        unnoticed += 1;
      } else {
        noticed += 1;
        await workload.waitForLosses(noticed);
      }
      await outage.end?.();
      await workload.waitForRoundTrip();
    }
    const counts = await workload.finish();
    expect(counts, 'outages reported to each command').toEqual(counts.map(() => counts[0]));
    expect(counts[0]).toBeGreaterThanOrEqual(noticed);
    expect(counts[0]).toBeLessThanOrEqual(noticed + unnoticed);
  }

  test('commands survive a series of short outages', () =>
    survive([
      // This outlasts the lease of 15 s that a connection has without commands.
      ['a cut', 20],
      ['a frozen node', 0],
      ['a frozen caller', 5],
      ['a killed ssh', 0],
      ['a killed sshd', 0],
      ['a new address of the caller', 0],
      ['a suspended caller', 5],
    ]));

  test('inherited pipes survive an outage, and a retry gets their unread input', async () => {
    const copy =
      'head -c 99999 <&3 >&4; touch up; until [ -e go ]; do sleep 0.1; done; cat <&3 >&4';
    const survivor = lab.check(
      `dsh -qH h2 sh -c '${copy}' 3< <(seq 500000) 4> >(cmp - <(seq 500000) && echo same) | cat`,
    );
    await lab.waitForFile('up');
    expect(lab.killSsh('h1')).toBeGreaterThan(0);
    await lab.check('touch go');
    expect(await survivor).toBe('same');
    const crash = `until read -t 0 -u 3; do sleep 0.05; done
      if mkdir once; then kill -9 $PPID; exec sleep 100; fi 2>&-; cat <&3 >&4`;
    expect(
      await lab.check(`dsh -qn --retry 1 -H h2,h3 bash -c '${crash}' 3< <(seq 2) 4> >(cat) | cat`),
    ).toBe('1\n2');
  });

  test('commands survive outages of minutes', () =>
    survive([
      ['a cut', 120],
      ['a suspended caller', 60],
    ]));
}

function defineOutages(lab: OutageLab) {
  return {
    'a cut': { start: () => lab.host('h2').cut(), end: () => lab.host('h2').mend() },
    'a killed ssh': { start: () => expect(lab.killSsh('h1')).toBeGreaterThan(0) },
    'a killed sshd': { start: () => expect(lab.killSshSessions('h2')).toBeGreaterThan(0) },
    'a new address of the caller': { start: () => lab.host('h1').setAddress('10.77.0.99') },
    'a frozen node': { start: () => lab.host('h2').freeze(), end: () => lab.host('h2').thaw() },
    'a frozen caller': {
      start: () => lab.host('h1').freeze(),
      end: () => lab.host('h1').thaw(),
      isCallerStopped: true,
    },
    'a suspended caller': {
      start: () => lab.suspend('h1'),
      end: () => lab.wake('h1'),
      isCallerStopped: true,
    },
  } satisfies Record<string, Outage>;
}
