/**
 * Runs the workload under random faults for DSH_TEST_SOAK_SECONDS. A fault often strikes while dsh
 * still recovers from the previous one.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import prettyBytes from 'pretty-bytes';
import { expect, onTestFinished, test } from 'vitest';
import { createRandom, pick, type Random } from '../../../../tools/sim/random.ts';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';
import { testSeed } from '../../../fixtures/seed.ts';
import { startWorkload } from '../fixtures/workload.ts';

const DURATION_MS = 1000 * Number(process.env['DSH_TEST_SOAK_SECONDS'] ?? 15);
/** 100 faults in 20 minutes. On a busy host, the run takes longer instead of having fewer. */
const FAULTS_MIN = DURATION_MS / 12_000;
const TIMEOUT_MS = 2 * DURATION_MS + 300_000;

/** In 20 minutes, the commands move about 2 GiB, so even a slow leak exceeds the memory limits. */
const KIB_PER_SECOND = 256;
/** On h2, the copies of written files fill their 32 MiB within minutes (docs/internals/filesystem.md). */
const RESIDENT_BYTES_MAX = { h1: 160 * 2 ** 20, h2: (80 + 32) * 2 ** 20 } as const;
const SAMPLE_PAUSE_MS_MIN = 2000;

/** Defines the test. */
export default function defineTests(lab: OutageLab): void {
  test('commands survive random faults', { timeout: TIMEOUT_MS }, async ({ annotate }) => {
    const random = createRandom(testSeed, 'faults');
    const faults = Object.entries(defineFaults(lab, random));
    const workload = await startWorkload(lab, KIB_PER_SECOND, TIMEOUT_MS);
    const peakBytes = watchMemory(lab);
    await workload.waitForRoundTrip();

    const endMs = performance.now() + DURATION_MS;
    let faultCount = 0;
    for (; performance.now() < endMs || faultCount < FAULTS_MIN; faultCount++) {
      const [name, inject] = pick(random, faults);
      await inject();
      if (random() < 0.5) await expect(workload.waitForRoundTrip(), name).resolves.toBeUndefined();
      await sleep(3000 * random() ** 2);
    }
    await lab.host('h1').setAddress();
    await workload.waitForRoundTrip();
    const [outageCount] = await workload.finish();

    const memory = `${prettyBytes(peakBytes.h1)} on h1 and ${prettyBytes(peakBytes.h2)} on h2`;
    await annotate(`${faultCount} faults, ${outageCount} reconnections; at most ${memory}`);
    expect(peakBytes.h1).toBeLessThan(RESIDENT_BYTES_MAX.h1);
    expect(peakBytes.h2).toBeLessThan(RESIDENT_BYTES_MAX.h2);
    await lab.stopAgent();
    // A repair whose ssh has lost its address gives up after two minutes.
    await lab.waitUntilClean('h1', 180_000);
    await lab.waitUntilClean('h2');
  });
}

function defineFaults(lab: OutageLab, random: Random): Record<string, () => unknown> {
  const [caller, node] = [lab.host('h1'), lab.host('h2')];
  const temporary = (start: () => Promise<unknown>, end: () => Promise<void>) => async () => {
    await start();
    await sleep(7000 * random());
    await end();
  };
  const cutAndThen = (kill: () => number) => () => node.cut().then(kill);
  const killSsh = (): number => lab.killSsh('h1');
  const killSshd = (): number => lab.killSshSessions('h2');
  let addressCount = 0;
  return {
    cut: temporary(node.cut, node.mend),
    'killed ssh': killSsh,
    'killed sshd': killSshd,
    'killed ssh during a cut': temporary(cutAndThen(killSsh), node.mend),
    'killed sshd during a cut': temporary(cutAndThen(killSshd), node.mend),
    'new address': () => {
      const address = `10.77.0.${100 + (addressCount % 100)}`;
      addressCount += 1;
      return caller.setAddress(address);
    },
    'frozen node': temporary(node.freeze, node.thaw),
    'frozen caller': temporary(caller.freeze, caller.thaw),
    'suspended caller': temporary(
      () => lab.suspend('h1'),
      () => lab.wake('h1'),
    ),
    'slow link': temporary(() => node.limitBandwidth(1000), node.limitBandwidth),
  };
}

/** Returns a record that tracks the peak resident memory of dsh's processes on each host. */
function watchMemory(lab: OutageLab): { h1: number; h2: number } {
  const peakBytes = { h1: 0, h2: 0 };
  let timer = setTimeout(sample, SAMPLE_PAUSE_MS_MIN);
  function sample(): void {
    const startMs = performance.now();
    for (const host of ['h1', 'h2'] as const) {
      peakBytes[host] = Math.max(peakBytes[host], lab.measureMemory(host));
    }
    // On a busy host, a scan of /proc blocks for seconds. At a fixed rate, it would starve the test.
    const scanMs = performance.now() - startMs;
    timer = setTimeout(sample, Math.max(SAMPLE_PAUSE_MS_MIN, 10 * scanMs));
  }
  onTestFinished(() => clearTimeout(timer));
  return peakBytes;
}
