/**
 * Tests that no cache is ever stale, and that a damaged or full cache on the node changes no result.
 * The scripts in `../fixtures` compare what new commands see with the local files.
 */
import { cpSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type { ScenarioLab } from '../../../fixtures/scenario-lab.ts';
import { testSeed } from '../../../fixtures/seed.ts';

const requestedSteps = Number(process.env['DSH_STALENESS_STEPS'] ?? 0);
const TIMEOUT_MS = 300_000 + requestedSteps * 20_000;
const options = { timeout: 2 * TIMEOUT_MS };

/** Defines the tests. */
export default function testStaleness(lab: ScenarioLab): void {
  /** Runs a script of `../fixtures` as ben, who gets a directory of his own in /usr/local. */
  function runFixture(command: string): Promise<string> {
    cpSync(`${import.meta.dirname}/../fixtures`, `${lab.hosts.shared}/python`, { recursive: true });
    const setup = `cp ${lab.hosts.shared}/python/*.py .; install -d -o $user /usr/local/\${PWD##*/}`;
    const script = `python3 -B ${command} $on`;
    return lab.runThroughDsh(script, { user: 'ben', setup, timeoutMs: TIMEOUT_MS });
  }

  /** Returns how often each kind of step has run. */
  async function runSteps(script: string, steps: number): Promise<Record<string, number>> {
    const count = requestedSteps || steps;
    const output = await runFixture(`${script} ${testSeed} ${count} /usr/local/\${PWD##*/}`);
    const result = output.replaceAll(/^dsh: h2: connection (lost|restored).*\n/gm, '');
    if (!/^{.*}\n$/.test(result)) expect.fail(output);
    return JSON.parse(result) as Record<string, number>;
  }

  async function mountCache(mountOptions: string): Promise<void> {
    const cache = '/var/tmp/dsh-$(id -u ben)';
    const script = `install -d -m 700 -o ben ${cache}
      mount -t tmpfs -o ${mountOptions},mode=700,uid=$(id -u ben) none ${cache}`;
    await lab.runAsRoot('h2', script);
    onTestFinished(async () => void (await lab.runAsRoot('h2', `umount -l ${cache}`)));
  }

  test('each new command sees the current files', options, async () => {
    expect(await runSteps('check_staleness.py', 30)).toHaveProperty('overflow_events');
  });

  test('also with too few inotify watches', options, async () => {
    const limit = '/proc/sys/user/max_inotify_watches';
    await lab.runAsRoot('h1', `echo 240 >/run/watches; mount --bind /run/watches ${limit}`);
    onTestFinished(async () => void (await lab.runAsRoot('h1', `umount ${limit}`)));
    expect(await runSteps('check_staleness.py', 11)).toHaveProperty('overflow_events');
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
    await mountCache('size=400m,nr_inodes=20000');
    expect((await runSteps('check_cache_damage.py', 7))['damaged files']).toBeGreaterThan(20);
  });

  test.for(['size=64k,nr_inodes=1000', 'size=100m,nr_inodes=8'])(
    'a tiny cache (%s) changes no result',
    options,
    async (mountOptions) => {
      await mountCache(mountOptions);
      expect(await runSteps('check_cache_damage.py', 7)).toHaveProperty('fill_bytes');
    },
  );
}
