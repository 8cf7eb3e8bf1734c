/** Checks that the mounts of an idle agent survive outages, without logins until the next command. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { HEARTBEAT_MS } from '../../../../src/core/wire/frame.ts';
import { waitUntilExited } from '../../../../tools/lab/process-table.ts';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  /** Prints a file and identifies the mount. A stale heartbeat would exceed the short lease. */
  const command = `dsh --lease 5 -H h2 \
    sh -c 'cat file; readlink /proc/self/ns/mnt; pgrep -o dsh-files'`;

  async function warmUp(environment = ''): Promise<string> {
    const output = await lab.check(`echo old >file; ${environment} ${command}`);
    await lab.waitForCompressionDecision();
    // The node learns from the next heartbeat that the channel is idle.
    await sleep(2 * HEARTBEAT_MS);
    return output.replace('old', 'new');
  }

  test('the next command resumes an idle mount, and sees what has changed', async () => {
    const expected = await warmUp();
    await lab.refuseLogins('h2');
    const before = lab.countLogins('h2');
    const logins = lab
      .listProcesses('h1')
      .filter(({ commandLine }) => commandLine.startsWith('ssh '));
    lab.killSsh('h1');
    // Until then, the agent would still send the command over the old connection.
    await waitUntilExited(logins);
    expect(await lab.run(`echo new >file; ${command}`)).toMatchObject({
      status: 125,
      stderr: expect.stringContaining('Permission denied'),
    });
    await lab.allowLogins('h2');
    expect(await lab.check(`wait_for ${command}`)).toBe(expected);
    expect(lab.countLogins('h2').accepted).toBe(before.accepted + 1);
    await lab.stopAgent();
    await lab.waitUntilClean('h2');
  });

  test('an idle mount survives a sleep and a new address', async () => {
    const expected = await warmUp('DSH_TEST_TIME_SCALE=0.25');
    const { accepted } = lab.countLogins('h2');
    // The connection becomes dormant after 8 s, and has missed a heartbeat after 23 s.
    await sleep(10_000);
    await lab.host('h1').cut();
    await sleep(15_000);
    await lab.suspend('h1');
    await lab.host('h1').setAddress('10.77.0.99');
    await sleep(5000);
    await lab.wake('h1');
    expect(lab.countLogins('h2').accepted).toBe(accepted);
    expect(await lab.check(`echo new >file; wait_for ${command}`)).toBe(expected);
  });
}
