/** Checks that pending jobs are only rows, which all views show and which survive a reboot. */
import { expect, test } from 'vitest';
import type { ServiceLab } from '../fixtures/service-lab.ts';
import { expectViewsToAgree, fetchJobs } from '../fixtures/views.ts';

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  async function occupyNode(): Promise<void> {
    await lab.check(`submit -w h2 --exclusive --no-requeue --wrap 'exec sleep 600'`);
    await expect.poll(() => lab.listLeftovers('h2'), { timeout: 120_000 }).toContain('sleep 600');
  }

  test('10,000 pending tasks need no process besides the service', async () => {
    await occupyNode();
    const listPids = () => lab.listProcesses('h1').map(({ pid }) => pid);
    const before = listPids();
    const script =
      'submit -w h2 --array 1-10000 --wrap true >/dev/null; squeue -hrt pending | wc -l';
    expect(await lab.check(script)).toBe('10000');
    await expect
      .poll(() => listPids().filter((pid) => !before.includes(pid)), { timeout: 60_000 })
      .toEqual([]);
  });

  test('all views show the same queue, also after a rerun and restarts', async () => {
    const listIds = async () => (await expectViewsToAgree(lab)).map(({ id }) => id).join(' ');
    await lab.kill('daemon');
    await occupyNode();
    await lab.check(`submit --hold --wrap true; detach --after 1 true; detach -H h2 --wait --cpus 1 true
      submit -w h2 --array 1-2 --wrap true; detach -H h2 --wait --cpus 1 --array 1-50%4 true; scancel 5`);
    expect(await listIds()).toMatch(/^1 4 8_\[1-50%4\] 2 3 5_. 5_.$/);
    await lab.kill('service');
    await lab.check('scontrol requeue 5');
    expect(await listIds()).toBe('1 4 5_[1-2] 8_[1-50%4] 2 3');
    await lab.kill('daemon');
    expect(await listIds()).toBe('1 4 5_[1-2] 8_[1-50%4] 2 3');
    await lab.check('scancel 4');
    expect(await listIds()).toBe('1 5_[1-2] 8_[1-50%4] 2 3 4');
  });

  test('a restarted daemon gets the finished jobs, although the service had exited', async () => {
    const expectBothRows = () =>
      expect
        .poll(() => lab.check(fetchJobs), { timeout: 60_000 })
        .toMatch(/("progress":{"succeeded":2}.*){2}/);
    await lab.check('dshctl wait $(detach -H h1 --array 1-2%1 true)');
    await expectBothRows();
    await lab.kill('service');
    await lab.kill('daemon');
    await lab.check('rm -f $store/*.sock; wait_for dshctl status');
    await expectBothRows();
  });

  test('a job is accepted while the daemon hangs', async () => {
    await lab.check(`daemon=$(cat /tmp/dsh-$UID/dshd.pid); kill -STOP $daemon
      timeout 60 dsh --detach --wait true || :; kill -CONT $daemon; dshctl wait 1`);
  });

  test.for(['dsh true', 'dshctl status'])('%s resumes them after a reboot', async (command) => {
    // A command that is known to be short may run without an agent.
    await lab.check(
      `dsh true; dsh true; detach -H h1 sleep 600; detach -H h1 --after afterany:1 touch resumed`,
    );
    await lab.reboot('h1');
    await lab.check(command);
    await lab.waitForFile('resumed');
    expect(await lab.run('dshctl wait 1')).toMatchObject({ status: 123 });
  });

  test('they start after a reboot, although an orphan holds their resources', async () => {
    await occupyNode();
    await lab.check(
      `submit -w h2 --wrap 'touch resumed'; wait_for grep -rq h2 $store/../transports`,
    );
    await lab.host('h1').cut();
    await lab.reboot('h1');
    expect(lab.listLeftovers('h2')).toContain('sleep 600');
    await lab.check('dshctl wait 2; test -e resumed');
    expect(lab.listLeftovers('h2')).not.toContain('sleep 600');
  });
}
