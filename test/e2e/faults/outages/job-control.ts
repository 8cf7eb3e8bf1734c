/** Checks that dsh follows a command that is stopped and continued on its node. */
import { expect, test } from 'vitest';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  test('dsh continues when its command does', async () => {
    const output = await lab.check(`
      dsh -H h2 sh -c 'echo $$ >pid; kill -STOP $$; echo resumed; until [ -e stop ]; do sleep 0.1; done' >out &
      wait_for grep -q '^State:.T' /proc/$!/status
      ssh h2 kill -CONT $(cat pid)
      wait_for grep -q resumed out
      touch stop; wait $!; echo $?`);
    expect(output).toBe('0');
  });
}
