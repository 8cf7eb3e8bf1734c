/** Tests the web page's queue view, with published jobs and real commands. */
import { spawn } from 'node:child_process';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { connectDaemon, type DaemonLink } from '../../../src/clients/daemon/control-client.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { ports } from '../../../tools/lab/network.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { findAccessibilityViolations } from './fixtures/axe.ts';
import { openPage, type PageOptions, startBrowser } from './fixtures/browser.ts';
import { detachedJob, publishSampleQueue } from './fixtures/queue.ts';

const rowOf = (page: Page, hasText: string) => page.locator('.jobs tr', { hasText });

describe('the queue view', { tags: ['chromium'] }, () => {
  const directory = createTemporaryDirectory();
  let lab: Lab;
  let browser: Browser;
  let daemon: DaemonLink;
  const open = (options?: PageOptions) =>
    openPage(browser, `http://${lab.host('kepler').address}:${ports.http}/`, options);

  beforeAll(async () => {
    writeProcfs(directory, { runnable: 0, cpus: 4 });
    lab = await startLabWithoutSsh({ hosts: ['kepler', 'newton'], procfs: () => directory });
    const environment = lab.environment('kepler');
    daemon = (await connectDaemon([environment['DSH_SOCKET']!], environment))!;
    publishSampleQueue(daemon);
    browser = await startBrowser();
  });
  afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
  afterAll(async () => {
    daemon.close();
    await browser.close();
    await lab.close();
  });

  test('shows the IDs and order of dshctl jobs, with positions and distinct states', async () => {
    const { page } = await open();
    await page.getByText('1 running, 25 pending, 1 succeeded, 1 failed').waitFor();
    const { stdout } = await lab.runFrom('kepler', ['dshctl', 'jobs']);
    expect(await page.locator('.jobs tbody th').allTextContents()).toEqual([
      ...stdout.match(/^\w+\/\S+/gm)!,
      'ben/7',
      'ada/40',
    ]);
    expect(await rowOf(page, 'eval.py').innerText()).toMatch(/pending.*GPU #1.*0 of 4 free/s);
    const looks = await page.evaluate<string[]>(
      "[...document.querySelectorAll('.badge')].map((b) => getComputedStyle(b)).map((s) => s.color + s.background)",
    );
    expect(new Set(looks).size).toBe(4);
    await rowOf(page, 'plot.py').getByRole('link').click();
    await page.locator('pre', { hasText: 'plot.py' }).waitFor();
  });

  test("shows IDs that dshctl accepts, and that cannot be mistaken for the viewer's own", async () => {
    const dshctl = (...args: string[]) => lab.runFrom('kepler', ['dshctl', ...args]);
    expect((await dshctl('jobs', 'ada/42')).stdout).toContain('job ada/42: waiting for job ada/41');
    expect((await dshctl('jobs', 'ben/42')).stdout).toContain('command: python eval.py');
    expect((await dshctl('jobs', 'ada/41')).stdout).toMatch(/ ada\/41_1 .*\n.* ada\/41_\[2-24\] /);
    expect(await dshctl('kill', 'ben/42')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('job ben/42 belongs to ben'),
    });
  });

  test.each<PageOptions>([{ width: 1280 }, { width: 390, colorScheme: 'dark' }])(
    'is accessible and needs no horizontal scrolling with %j',
    async (options) => {
      const { page, errors } = await open(options);
      const reason = (await page.getByText('0 of 4 free').first().boundingBox())!;
      expect(reason.x + reason.width).toBeLessThan(options.width!);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(options.width);
      expect(await findAccessibilityViolations(page)).toEqual([]);
      expect(errors).toEqual([]);
    },
  );

  test('updates positions as rows appear and disappear', async () => {
    const { page } = await open();
    daemon.publish('eve', [detachedJob('1', { gpus: 1, name: 'older' })], []);
    await rowOf(page, 'eval.py').getByText('GPU #2').waitFor();
    daemon.publish('eve', [], ['1']);
    await rowOf(page, 'eval.py').getByText('GPU #1').waitFor();
    expect(await rowOf(page, 'older').count()).toBe(0);
  });

  test('shows the live progress of each array, including tasks that have no row', async () => {
    const { page } = await open();
    await page.getByText('array ada/41: 14 succeeded, 1 running, 23 pending, 2 failed').waitFor();
    for (const canceled of [1, 2]) {
      daemon.publish('eve', [detachedJob('41_9', { progress: { pending: 1, canceled } })], []);
      await page
        .getByText(
          `array eve/41: 0 succeeded, 0 running, 1 pending, 0 failed, ${canceled} canceled`,
        )
        .waitFor();
    }
    daemon.publish('eve', [], ['41_9']);
  });

  test("follows an array on its page, while the array's pending tasks start", async () => {
    const { page } = await open();
    daemon.publish('eve', [detachedJob('15_[1-12]', { progress: { pending: 12 } })], []);
    onTestFinished(() => daemon.publish('eve', [], ['15_1', '15_[2-12]']));
    await page.getByRole('link', { name: 'eve/15_[1-12]' }).click();
    await page.getByRole('heading', { name: 'Array eve/15' }).waitFor();
    const progress = { running: 1, pending: 11 };
    const rows = [
      detachedJob('15_1', { node: 'newton', progress }),
      detachedJob('15_[2-12]', { progress }),
    ];
    daemon.publish('eve', rows, ['15_[1-12]']);
    await page.getByText('array eve/15: 0 succeeded, 1 running, 11 pending').waitFor();
    expect(await page.locator('tbody th').allTextContents()).toEqual(['eve/15_1', 'eve/15_[2-12]']);
  });

  test("wraps a long name on a job's page, and says where its log is", async () => {
    const { page } = await open({ width: 390 });
    daemon.publish('eve', [detachedJob('16', { name: 'resnet50_lr0.001_'.repeat(7) })], []);
    onTestFinished(() => daemon.publish('eve', [], ['16']));
    await page.getByRole('link', { name: 'eve/16' }).click();
    await page.getByText('runs dshctl jobs eve/16 on kepler').waitFor();
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390);
  });

  test('filters in any case, and says if nothing matches', async () => {
    const { page } = await open();
    await page.getByLabel('Filter').fill('no such job');
    await page.getByText('No job matches the filter').waitFor();
    await page.getByLabel('Filter').fill('EVAL.py');
    await page.getByText('0 running, 1 pending').waitFor();
    expect(await page.locator('.jobs tbody th').allTextContents()).toEqual(['ben/42']);
  });

  test('returns from a job to the same filter, view, scroll position and focus', async () => {
    const { page } = await open({ height: 400 });
    await page.getByRole('button', { name: 'table' }).click();
    await page.getByLabel('Filter').fill('python');
    await page.getByRole('link', { name: 'ben/42' }).focus();
    const scrollY = await page.evaluate<number>('scrollY');
    expect(scrollY).toBeGreaterThan(0);
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'Job ben/42' }).waitFor();
    await page.goBack();
    await page.getByRole('table', { name: 'Nodes;' }).waitFor();
    expect(await page.getByLabel('Filter').inputValue()).toBe('python');
    expect(await page.evaluate('[scrollY, document.activeElement.textContent]')).toEqual([
      scrollY,
      'ben/42',
    ]);
  });

  test('keeps the explanation of a pending command current', async () => {
    const { page } = await open();
    function start(cpus: number) {
      const args = ['--wait', `--cpus=${cpus}`, '-H', 'kepler', 'sleep', `60${cpus}`];
      const child = spawn('dsh', args, { env: lab.environment('kepler') });
      onTestFinished(() => void child.kill());
      return child;
    }
    const holder = start(1);
    await rowOf(page, 'sleep 601').getByText('running').waitFor();
    start(2);
    await rowOf(page, 'sleep 602').getByText('running').waitFor();
    start(4);
    await rowOf(page, 'sleep 604').getByRole('link').click();
    const explanation = page.getByText(/^job f\d+ is waiting for/);
    await explanation.filter({ hasText: 'sleep 601' }).waitFor();
    holder.kill();
    await explanation.filter({ hasText: 'sleep 602', hasNotText: 'sleep 601' }).waitFor();
  });

  test('shows idle CPUs as reserved but unused, and the command that waits for them', async () => {
    const { page } = await open();
    const dsh = ['--wait', '--cpus=4', '-H', 'newton'];
    const holder = spawn('dsh', [...dsh, 'sleep', '600'], { env: lab.environment('kepler') });
    onTestFinished(() => void holder.kill());
    await page
      .locator('[data-node=newton][data-heat="8"]', {
        hasText: /0\.\d+ of 4 CPUs used\s4 reserved/,
      })
      .waitFor();
    const waiter = lab.runFrom('kepler', ['dsh', ...dsh, 'false']);
    await rowOf(page, 'false').getByText('waiting for 4 CPUs').waitFor();
    holder.kill();
    await waiter;
    await rowOf(page, 'false').getByText('failed').waitFor();
  });
});
