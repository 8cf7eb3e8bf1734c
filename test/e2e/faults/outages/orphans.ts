/** Checks that commands do not wait out their leases for a caller that is known to be gone. */
import { expect, onTestFinished, test } from 'vitest';
import { waitUntil } from '../../../../tools/lab/wait.ts';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  const job = `dsh -H h2 sh -c 'touch started; exec sleep 600'`;
  const isRunning = (): boolean => lab.listLeftovers('h2').includes('sleep 600');

  async function startJob(): Promise<void> {
    await lab.check(`${job} >/dev/null 2>&1 &`);
    await waitUntil('the command to have loaded its program', isRunning);
    await lab.check('wait_for grep -rq h2 /var/tmp/dsh-$UID/transports');
  }

  /**
   * Stops the processes first, because a transport that sees its agent die tells the node. Then waits
   * for them, because an agent holds its socket and its records until its last thread has exited.
   */
  async function crashCaller(): Promise<void> {
    await lab.check(`pattern='agent[.]cjs|dsh-transpor[t]|dsh-file[s]'
      pkill -STOP -u $UID -f "$pattern"; pids=$(pgrep -u $UID -f "$pattern"); kill -KILL $pids || true
      for pid in $pids; do wait_for test ! -e /proc/$pid; done`);
  }

  test('after the caller has crashed, its next agent stops the commands of the previous one', async () => {
    await startJob();
    await lab.host('h2').disconnect();
    await crashCaller();
    await lab.host('h2').reconnect();
    expect(isRunning()).toBe(true);
    await lab.check('dsh -H h1 true');
    await lab.waitUntilClean('h2');
  });

  test('an orphan that was unreachable is stopped when its node is used again', async () => {
    await startJob();
    await lab.host('h2').cut();
    lab.killSsh('h1');
    await crashCaller();
    await lab.check(`dsh -H h1 true; wait_for pkill -9 -u $UID -f 'transport sto[p]'`);
    await lab.host('h2').mend();
    expect(isRunning()).toBe(true);
    await lab.check('wait_for dsh -H h2 true 2>/dev/null');
    await waitUntil('the orphan to be stopped', () => !isRunning());
  });

  test('a repeated dshctl down stops the commands on a node that the first could not reach', async () => {
    onTestFinished(async () => void (await lab.check('dshctl up h2 h3')));
    await startJob();
    await lab.refuseLogins('h2');
    lab.killSsh('h1');
    expect(await lab.run('dshctl down --force')).toMatchObject({ status: 1 });
    await lab.allowLogins('h2');
    expect(isRunning()).toBe(true);
    await lab.check('dshctl down --force');
    await waitUntil('the orphan to be stopped', () => !isRunning());
  });

  test('an agent that is still running keeps its commands when another one starts', async () => {
    const result = lab.run(
      `dsh -H h2 sh -c 'touch started; until [ -e stop ]; do sleep 0.1; done'`,
    );
    await lab.waitForFile('started');
    await lab.check(`wait_for grep -rq h2 /var/tmp/dsh-$UID/transports
      rm /tmp/dsh-$UID/agent-*.sock; dsh -H h2 true; dsh -H h2 touch stop`);
    expect(await result).toMatchObject({ status: 0, stderr: '' });
  });

  test('a command is stopped if the local end of its transport is killed', async () => {
    const result = lab.run(job);
    await lab.waitForFile('started');
    await lab.check(`pkill -9 -u $UID -f 'dsh-transport loca[l]'`);
    expect(await result).toMatchObject({ status: 123 });
    await lab.waitUntilClean('h2');
  });

  test('a nested command is stopped when the lease of the outer one expires', async () => {
    const result = lab.run(`dsh --lease 3 --allow ~/.ssh -H h3 ${job}`);
    await Promise.race([result, lab.waitForFile('started')]);
    await lab.host('h1').cut();
    expect(await result).toMatchObject({ status: 123 });
    await lab.waitUntilClean('h2');
  });
}
