/** Checks that a command whose streams saturate a slow link does not starve the others. */
import { expect, test } from 'vitest';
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
}
