/** Tests that a job which the laptop h1 has handed over to h2 is an ordinary job on the laptop. */
import { writeFileSync } from 'node:fs';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { JobReport } from '../../../src/core/wire/control-report.ts';
import type { FreshHosts } from '../../fixtures/fresh-hosts.ts';
import { useLaptop } from '../../fixtures/laptop.ts';
import { openPage, startBrowser } from '../web/fixtures/browser.ts';

/** The first task succeeds, the second fails, and the others run, until the test releases them all. */
const train = `echo "task $DSH_ARRAY_INDEX"
[ -e /tmp/released ] && exit 0
[ $DSH_ARRAY_INDEX -le 2 ] && exit $((DSH_ARRAY_INDEX - 1))
until [ -e /tmp/released ]; do sleep 0.2; done`;
const patience = { timeout: 60_000, interval: 300 };

let fresh: FreshHosts;

async function sh(line: string, host = 'h1'): Promise<string> {
  const script = `mkdir -p project; cd project; ${line}`;
  const { status, stdout, stderr } = await fresh.run(host, script, { user: 'anna' });
  expect(status, `${line}: ${stderr}`).toBe(0);
  return stdout.trim();
}

/** Returns the job's ID. */
function handOver(args: string): Promise<string> {
  return sh(`dsh --detach=h2 ${args}`);
}

async function list(options = ''): Promise<string[]> {
  const { jobs } = JSON.parse(await sh(`dshctl jobs --json ${options}`)) as { jobs: JobReport[] };
  const describeRow = ({ id, state, disconnectedSecondsAgo }: JobReport): string =>
    `${id} ${disconnectedSecondsAgo === undefined ? state : 'stale'}`;
  return jobs.map(describeRow).toSorted();
}

describe('a job that was handed over', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  const { getHosts } = useLaptop(['h1', 'h2']);
  const unfinished = ['h2:1_3 running', 'h2:1_[4-5%1] pending'];
  const countLogins = () => fresh.lab.host('h2').log('sshd').split('Accepted publickey').length;

  beforeAll(async () => {
    fresh = getHosts();
    await sh(`cat >train <<'END'\n${train}\nEND`);
  });

  test('is listed once, without internal commands or further logins', async () => {
    await handOver('--array 1-5%1 sh train');
    expect(await sh('dshctl jobs')).toMatch(/^h2:1_.* sh train/m);
    await expect.poll(() => list(), patience).toEqual(unfinished);
    const logins = countLogins();
    expect(await sh('dshctl logs h2:1_2')).toBe('task 2');
    await sh('dshctl drain h2');
    expect(await list()).toEqual(unfinished);
    await sh('dshctl resume h2');
    expect(await list('--finished')).toEqual(['h2:1_1 succeeded', 'h2:1_2 failed']);
    expect(await list('--failed')).toEqual(['h2:1_2 failed']);
    expect(countLogins()).toBe(logins);
    expect(await list('--all')).toEqual(unfinished);
  });

  test('is in dshctl top after the laptop reboots', async () => {
    const laptop = fresh.lab.host('h1');
    await laptop.powerOff();
    await fresh.run('h1', 'find /tmp /dev/shm -mindepth 1 -delete');
    await laptop.start();
    await laptop.mend();
    await sh(`until grep -qs 'h2:1_3.*sh train' ~/screen && printf q; do sleep 0.2; done |
      TERM=xterm script -qfc 'stty cols 160 rows 40; dshctl top' ~/screen`);
    await expect.poll(() => list(), patience).toEqual(unfinished);
  });

  test('is the only job that its node counts', async () => {
    const script = `dshctl logs -f h2:1_3 >~/log & until grep -qs task ~/log; do sleep 0.1; done
      ssh h2 /var/tmp/dsh-$UID/bin/dshctl status --json; kill $!`;
    expect(JSON.parse(await sh(script)).nodes).toContainEqual(
      expect.objectContaining({ name: 'h2', jobs: 1 }),
    );
  });

  test("is listed again after the laptop's job store is removed", async () => {
    await sh(
      'mv /var/tmp/dsh-$UID/jobs ~/old; rm -r ~/old; while pgrep dsh-job-service; do sleep 0.2; done',
    );
    await expect.poll(() => list(), patience).toEqual(unfinished);
  });

  test("is on the laptop's page, with its progress", { tags: ['chromium'] }, async () => {
    await sh('dshctl logs h2:1_2');
    // The page listens on the laptop's loopback interface.
    const pid = fresh.lab.host('h1').pid('sshd');
    const launcher = `${fresh.shared}/chromium`;
    writeFileSync(launcher, `#!/bin/sh\nexec nsenter -t ${pid} -n chromium "$@"`, { mode: 0o755 });
    const browser = await startBrowser(launcher);
    onTestFinished(() => browser.close());
    const url = /http:\/\/localhost:\d+/.exec(await sh('script -qc "dshctl status" /dev/null'))![0];
    const { page, errors } = await openPage(browser, url);
    await page.getByText('anna/h2:1: 1 succeeded, 1 running, 2 pending, 1 failed').waitFor();
    const ids = await page.locator('.jobs tbody th').allTextContents();
    expect(ids).toEqual(['anna/h2:1_3', 'anna/h2:1_[4-5%1]', 'anna/h2:1_2', 'anna/h2:1_1']);
    await page.locator('.jobs').getByRole('link', { name: 'h2:1_3' }).click();
    await page.locator('pre', { hasText: /^sh train$/ }).waitFor();
    expect(errors).toEqual([]);
  });

  test('is marked as stale while its node is unreachable', async () => {
    const local = await sh('dsh --detach -H h1 sleep 600');
    await fresh.lab.host('h2').disconnect();
    await expect
      .poll(() => list(), patience)
      .toEqual([`${local} running`, 'h2:1_3 stale', 'h2:1_[4-5%1] stale']);
    await fresh.lab.host('h2').reconnect();
    await sh(`dshctl kill ${local}`);
    await expect.poll(() => list(), patience).toEqual(unfinished);
  });

  test('is selected by wait --all, and by rerun --failed in its directory', async () => {
    expect(await sh('dshctl wait --all --timeout 0; echo $?')).toBe('124');
    await sh('touch /tmp/released', 'h2');
    expect(await sh('dshctl wait h2:1; echo $?')).toBe('1');
    expect(await list()).toEqual([]);
    expect(await sh('cd /usr; dshctl rerun --failed')).toBe('');
    expect(await sh('dshctl rerun --failed && dshctl wait --all')).toBe('h2:1_2');
    expect(await list('--finished')).toContain('h2:1_2 succeeded');
  });

  test('is selected by kill --all, along with detached and foreground jobs', async () => {
    const ids = [await handOver('sleep 600'), await sh('dsh --detach -H h1 sleep 600')];
    await sh('dsh -H h2 sleep 600 </dev/null &>/dev/null &');
    await expect.poll(() => list(), patience).toHaveLength(3);
    await sh('dshctl kill --all');
    await expect.poll(() => list(), patience).toEqual([]);
    for (const id of ids) expect(await list('--finished')).toContain(`${id} canceled`);
  });

  test('is no longer followed after dshctl down', async () => {
    await handOver('sleep 600');
    await sh('dshctl down --force h2');
    const waitForServiceExit = () => sh('while pgrep -x dsh-job-service; do sleep 0.2; done');
    // A poll that began before the node left may still be logging in.
    await waitForServiceExit();
    const logins = countLogins();
    expect(await list()).toEqual([]);
    await waitForServiceExit();
    expect(countLogins()).toBe(logins);
  });

  test('leaves no process behind after dshctl uninstall', async () => {
    await sh('dshctl up h2');
    await handOver('sleep 600');
    await sh('dshctl uninstall --force');
    for (const host of ['h1', 'h2']) {
      await expect.poll(() => sh('pgrep -au anna "dsh|node" || :', host), patience).toBe('');
    }
  });
});
