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

  test('the restart of their dshd by another node resumes them', async () => {
    const script = `cd; rm -f started resumed; first=$(dsh -q --detach -H h3 --sh 'touch started; sleep 600')
      dsh -q --detach -H h3 --after afterany:$first touch resumed; wait_for test -e started`;
    await lab.check(`ssh h3 'PATH=~/.local/bin:$PATH bash -es'`, {
      input: `wait_for() { until "$@"; do sleep 0.1; done; }\n${script}`,
    });
    await lab.reboot('h3');
    await lab.check('dshctl up; wait_for ssh h3 test -e resumed');
  });

  test('a --sync job that finishes across a reboot is not called lost', async () => {
    await lab.check(`mkdir ~/across; cd ~/across
      detach --sync -H h2 --sh 'touch ~/started; until [ -e ~/go ]; do sleep 0.1; done; echo 1 >result; touch ~/done'
      wait_for ssh h2 test -e started; wait_for eval 'dshctl jobs 1 | grep -q running'`);
    await lab.host('h1').cut();
    await lab.run('cd; touch go; until [ -e done ]; do sleep 0.1; done', { host: 'h2' });
    await lab.reboot('h1');
    const { stdout, stderr } = await lab.run(`cd ~/across; dshctl wait 1 2>../advice; echo $?
      dshctl jobs --json 1 | grep -o '"outcome":"[^"]*"'; eval "$(grep -o 'dsh --sync .*' ../advice)"; cat result`);
    expect(stdout, stderr).toBe('123\n"outcome":"unknown"\n1\n');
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
