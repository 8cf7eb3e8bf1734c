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
