/** Checks that the agent's log explains an outage, and reveals nothing about the command. */
import { expect, test } from 'vitest';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  test('the log outlasts its agent, and has logins, mounts and outages but no secrets', async () => {
    const dsh = 'DSH_TEST_TIME_SCALE=0.25 DSH_LOG_LEVEL=debug TOKEN=secret dsh';
    await lab.check('rm -f /tmp/dsh-$UID/agent-*.log');
    const script = 'echo secret | tee ran >&2; until [ -e stop ]; do sleep 0.2; done';
    const result = lab.run(`${dsh} -H h2 sh -c '${script}' 2>notices`);
    await lab.waitForFile('ran');
    await lab.refuseLogins('h2');
    lab.killSsh('h1');
    await lab.waitForFile('notices', 'cannot log in again');
    await lab.allowLogins('h2');
    await lab.check('touch stop');
    expect(await result).toMatchObject({ status: 0 });
    await lab.stopAgent();
    await lab.check(
      `mkfifo secret; ! ${dsh} -H h2 cat secret; ! ${dsh} -H h2 'none --key secret'; true`,
    );

    const log = await lab.check('cat /tmp/dsh-$UID/agent-*.log');
    const expected = [
      'info agent \\d+ started',
      'info \\S+: login to start the transport succeeded',
      'info \\S+: mounted the local files',
      'warn \\S+: connection lost: ssh',
      'warn \\S+: login to resume the transport failed: .*Permission denied',
      'info \\S+: reconnected',
      'info agent \\d+ stopped',
      'info agent \\d+ started',
    ];
    expect(log).toMatch(new RegExp(expected.join('[^]*')));
    expect(log).not.toMatch(/secret|[0-9a-f]{32}/);
  });
}
