/** Checks that a command whose streams saturate a slow link does not starve the others, and that ssh compresses there. */
import { expect, test } from 'vitest';
import type { NodeStatus } from '../../../../src/core/wire/node-status.ts';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  test.for([
    ['stdout', 'dsh -H h2 cat /dev/urandom | cat >data'],
    ['stdin', `cat /dev/urandom | dsh -H h2 sh -c 'head -c 1000 >data; cat >/dev/null'`],
  ] as const)('files stay accessible beside endless %s', async ([, transfer]) => {
    await lab.check(`echo content >input; dsh -H h2 sh -c 'head -c 1 /dev/zero | cat'`);
    await lab.host('h2').limitBandwidth(1000);
    void lab.run(transfer);
    await lab.waitForFile('data', /[^]/);
    await lab.check(`dsh -H h2 sh -c 'cat input >output'`, { timeoutMs: 60_000 });
    expect(lab.readFile('output')).toBe('content\n');
  });

  test('files cross a slow link compressed, from the first login on', async () => {
    await slowDownLink();
    const before = lab.host('h2').countLinkBytes().down;
    await lab.check(`yes $(seq 1000) | cat -n | head -c 5M >text
      test "$(dsh -H h2 cksum text)" = "$(cksum text)"`);
    expect(lab.host('h2').countLinkBytes().down - before).toBeLessThan(2e6);
  });

  test('a reconnection stays uncompressed, although the link now looks slow', async () => {
    const result = lab.check(`dsh -H h2 sh -c 'touch up; until [ -e stop ]; do sleep 0.2; done'`);
    await lab.waitForFile('up');
    await lab.waitForCompressionDecision();
    await slowDownLink();
    // This gives the agent the daemon's new estimate.
    await lab.check('dsh -H h2 true');
    lab.killSsh('h1');
    await lab.check('touch stop');
    await result;
    const before = lab.host('h2').countLinkBytes().down;
    await lab.check('head -c 20M /dev/zero | dsh -H h2 cksum');
    expect(lab.host('h2').countLinkBytes().down - before).toBeGreaterThan(20e6);
  });

  test('a bulk transfer of random data arrives intact', async () => {
    await slowDownLink();
    const sent = await lab.check(`dsh -H h2 sh -c 'head -c 100M /dev/urandom | tee data | cksum'`);
    expect(await lab.check('cksum <data')).toBe(sent);
  });

  async function slowDownLink(): Promise<void> {
    await lab.host('h1').setLink('wifi');
    await expect.poll(readRttMs, { timeout: 60_000, interval: 500 }).toBeGreaterThan(4);
  }

  async function readRttMs(): Promise<number | undefined> {
    const { nodes }: { nodes: NodeStatus[] } = JSON.parse(await lab.check('dshctl status --json'));
    return nodes.find(({ name }) => name === 'h2')?.rttMs;
  }
}
