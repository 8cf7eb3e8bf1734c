/** Tests the web page of a cluster with GPUs, whose users have jobs with the same number. */
import { join } from 'node:path';
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { DaemonLink } from '../../../src/clients/daemon/control-client.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { ports } from '../../../tools/lab/network.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { fakeNodeStatus } from '../../fixtures/fake-reports.ts';
import { findAccessibilityViolations } from './fixtures/axe.ts';
import { openPage, type PageOptions, startBrowser } from './fixtures/browser.ts';
import { type GpuJob, registerGpuJobs, startGpuLab } from './fixtures/gpu-lab.ts';
import { detachedJob } from './fixtures/queue.ts';

const LONG_NODE = 'gpu-server-17.vision.cs.example.edu';
const LONG_USER = 'maximiliane.oberhuber';
const gpuCounts = { kepler: 0, newton: 5, [LONG_NODE]: 2 };
const common = { node: 'newton', usedMiB: 40_960, seconds: 30 };
const jobs: readonly GpuJob[] = [
  { ...common, user: 'ada', id: '1', name: 'busy-run', busy: { 0: 100, 1: 80 } },
  { ...common, user: 'ben', id: '1', name: 'idle-run', busy: { 2: 0 } },
  { ...common, user: 'carl', busy: { 3: 55 } },
  ...Array.from({ length: 8 }, (_, index) => ({
    ...common,
    user: index % 2 ? LONG_USER : 'ben',
    id: `2_${index}`,
    node: LONG_NODE,
    busy: { 0: 40 },
    isShared: true,
  })),
];

const rowOf = (page: Page, section: string, hasText: string) =>
  page.locator(`.${section} tbody tr`, { hasText });
const cellsOf = (row: Locator) => row.locator('th, td').allTextContents();
const firstStatOf = (page: Page) => page.locator('.stats div').first().textContent();

describe('the web page of a cluster with GPUs', { tags: ['chromium'] }, () => {
  const directory = createTemporaryDirectory();
  let lab: Lab;
  let browser: Browser;
  let daemon: DaemonLink;

  async function open(options?: PageOptions) {
    const url = `http://${lab.host('kepler').address}:${ports.http}/`;
    const opened = await openPage(browser, url, options);
    await opened.page.getByText('2 of 7', { exact: true }).waitFor();
    await rowOf(opened.page, 'jobs', 'busy-run').getByText('90%').waitFor();
    return opened;
  }

  beforeAll(async () => {
    for (const node of Object.keys(gpuCounts)) writeProcfs(join(directory, node), { cpus: 16 });
    lab = await startGpuLab(directory, gpuCounts, jobs);
    daemon = await registerGpuJobs(lab, 'kepler', jobs);
    browser = await startBrowser();
  });
  afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
  afterAll(async () => {
    daemon.close();
    await browser.close();
    await lab.close();
  });

  test('leads with the GPUs, and links each to its job', async () => {
    const { page } = await open();
    expect(await firstStatOf(page)).toBe('GPUs free2 of 7');
    expect(await page.locator('[data-node=newton]').textContent()).toMatch(
      /^newton 1 of 5 GPUs free\n/,
    );
    expect(await page.locator('[data-node=kepler]').textContent()).not.toContain('GPU');
    expect(await page.locator('h2').allTextContents()).toEqual([
      'Nodes',
      'GPUs',
      'History',
      'Jobs from kepler',
    ]);
    expect(await cellsOf(rowOf(page, 'gpus', 'newton/gpu2'))).toEqual([
      'newton/gpu2',
      'allocated',
      '0%',
      expect.stringMatching(/^ben for /),
      'ben/1 idle-run',
      '40 GiB of 140 GiB',
      'H200',
    ]);
    expect(await cellsOf(rowOf(page, 'jobs', 'idle-run'))).toContain('0%');
    const foreign = await cellsOf(rowOf(page, 'gpus', 'newton/gpu3'));
    expect(foreign.slice(2, 5)).toEqual(['55%', expect.stringMatching(/^carl for /), '']);

    await rowOf(page, 'gpus', 'newton/gpu1').getByRole('link', { name: 'ada/1' }).click();
    await page.getByRole('heading', { name: 'Job ada/1' }).waitFor();
    const rows = await page.locator('.gpus tbody tr').all();
    expect(await Promise.all(rows.map(cellsOf))).toEqual([
      ['newton/gpu0', 'allocated', '100%', '40 GiB of 140 GiB', 'H200'],
      ['newton/gpu1', 'allocated', '80%', '40 GiB of 140 GiB', 'H200'],
    ]);
  });

  test("shows the free GPUs in the node table and on a node's page", async () => {
    const { page } = await open();
    await page.getByRole('button', { name: 'table' }).click();
    expect((await cellsOf(rowOf(page, 'nodes', 'newton')))[2]).toBe('1 of 5');
    await rowOf(page, 'nodes', 'newton').getByRole('link').click();
    await page.getByRole('heading', { name: 'newton', level: 1 }).waitFor();
    expect(await firstStatOf(page)).toBe('GPUs free1 of 5');
    expect(await page.locator('.holders a').allTextContents()).toEqual(['ada/1', 'ada/1', 'ben/1']);
  });

  test("tells two users' jobs with the same number apart", async ({ onTestFinished }) => {
    const waiting = { reason: 'waiting for job 1', isBlocked: true, progress: { pending: 2 } };
    daemon.publish('ben', [detachedJob('3_[1-2]', waiting)], []);
    onTestFinished(() => daemon.publish('ben', [], ['3_[1-2]']));
    const { page } = await open();
    await rowOf(page, 'jobs', 'ben/3_[1-2]').getByText('waiting for job ben/1').waitFor();
    expect(await page.locator('.arrays').textContent()).toMatch(/^array ben\/3: 0 succeeded/);
    expect(await page.locator('.bar').allTextContents()).toEqual(
      expect.arrayContaining(['ada/1 busy-run', 'ben/1 idle-run']),
    );
    await page.locator('.bar', { hasText: 'idle-run' }).click();
    // The daemon has no record of the placement, and its message has the plain ID.
    await page.getByText(/^job ben\/1 has no record of its placement/).waitFor();
    expect([await page.title(), new URL(page.url()).hash]).toEqual([
      'dsh: job ben/1',
      '#/job/ben/1',
    ]);
  });

  test.each<PageOptions>([{ width: 1280 }, { width: 390, colorScheme: 'dark' }, { width: 360 }])(
    'is accessible, and shows holders and utilization without horizontal scrolling with %j',
    async (options) => {
      const { page, errors } = await open(options);
      async function expectToFit(): Promise<void> {
        const overflows = await page.evaluate(
          "[document.documentElement, document.querySelector('.gpus .wide')].map((e) => e.scrollWidth - e.clientWidth)",
        );
        expect(overflows).toEqual([0, 0]);
        expect(await findAccessibilityViolations(page)).toEqual([]);
      }
      const shared = rowOf(page, 'gpus', `${LONG_NODE}/gpu0`);
      expect(await shared.innerText()).toMatch(/40%\s+ben, maximiliane\.oberhuber for /);
      expect(await shared.locator('.holders a:visible').count()).toBe(8);
      const busy = (await rowOf(page, 'jobs', 'busy-run').getByText('90%').boundingBox())!;
      expect(busy.x + busy.width).toBeLessThan(options.width!);
      await expectToFit();
      expect(errors).toEqual([]);
      await shared.locator('.holders a').first().click();
      await page.getByRole('heading', { name: /^Job \S+\/2_/ }).waitFor();
      expect(await shared.innerText()).toMatch(/40%\s+40 GiB of 140 GiB\s+H200/);
      await expectToFit();
    },
  );

  test('shows the free GPUs in the compact cells of a large cluster', async () => {
    const { page } = await open();
    const { gpus } = (await daemon.nodes()).find(({ name }) => name === 'newton')!;
    const nodes = Array.from({ length: 100 }, (_, index) =>
      fakeNodeStatus(`n${index}`, { gpus: gpus! }),
    );
    await page.route('**/nodes', (route) => route.fulfill({ json: { self: 'n0', nodes } }));
    await page.getByText('100 of 500').waitFor();
    expect(
      await page.evaluate("getComputedStyle(document.querySelector('.map a'), '::before').content"),
    ).toContain('1/5');
  });

  test('sets a free GPU apart, and shows its model and memory on a phone', async () => {
    const { page } = await open({ width: 390 });
    expect(await rowOf(page, 'gpus', 'newton/gpu4').innerText()).toMatch(/free.*140 GiB\s+H200/s);
    const backgrounds = await page.evaluate<string[]>(
      "['free', 'allocated'].map((state) => getComputedStyle(document.querySelector('.gpus .' + state)).background)",
    );
    expect(backgrounds[0]).not.toBe(backgrounds[1]);
  });

  test('shows nothing as current while its daemon is frozen', async ({ onTestFinished }) => {
    const { page } = await open({ width: 390, height: 600 });
    await page.getByRole('button', { name: 'table' }).click();
    await page.locator('.jobs').scrollIntoViewIfNeeded();
    const { pid } = await daemon.about();
    process.kill(pid, 'SIGSTOP');
    onTestFinished(() => void process.kill(pid, 'SIGCONT'));

    const banner = page.getByText(/this data is \d+s old/);
    const { y, height } = (await banner.boundingBox())!;
    expect(await page.evaluate('scrollY')).toBeGreaterThan(0);
    expect([y >= 0, y + height <= 600]).toEqual([true, true]);
    expect(await findAccessibilityViolations(page)).toEqual([]);
    const views = { '': 'Cluster', 'node/newton': 'newton', 'job/ada/1': 'Job ada/1' };
    for (const [view, name] of Object.entries(views)) {
      await page.evaluate(`location.hash = '#/${view}'`);
      await page.getByRole('heading', { name, level: 1 }).waitFor();
      expect(await page.locator('body').innerText()).not.toMatch(/\b(now|free|ok|live)\b/i);
    }

    process.kill(pid, 'SIGCONT');
    await rowOf(page, 'gpus', 'newton/gpu0').waitFor();
    expect(await banner.count()).toBe(0);
  });

  test('does not count the GPUs of a node that is down as free', async () => {
    const { page } = await open();
    await lab.host('newton').kill('dshd');
    await page.locator('[data-node=newton][data-state=down]').waitFor();
    expect(await firstStatOf(page)).toBe('GPUs free1 of 7');
    const cells = await cellsOf(rowOf(page, 'gpus', 'newton/gpu4'));
    expect(cells).toEqual(['newton/gpu4', 'down', '', '', '', '', 'H200']);
  });
});
