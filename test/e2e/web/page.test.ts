/**
 * Tests the web page of dshd in a real browser, with four nodes that run jobs, fail and recover.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { ports } from '../../../tools/lab/network.ts';
import { type ProcfsValues, writeProcfs } from '../../../tools/lab/procfs.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { findAccessibilityViolations } from './fixtures/axe.ts';
import { openPage, type PageOptions, startBrowser } from './fixtures/browser.ts';

const FIRST_PAINT_BYTES_MAX = 100 * 1024;
const GIBIBYTE = 2 ** 30;

const metrics: Readonly<Record<string, ProcfsValues>> = {
  kepler: { runnable: 2, cpus: 8, totalBytes: 32 * GIBIBYTE },
  newton: { runnable: 0, cpus: 8, totalBytes: 64 * GIBIBYTE },
  galileo: { runnable: 7, cpus: 8, totalBytes: 32 * GIBIBYTE },
  curie: { runnable: 3, cpus: 4, totalBytes: 8 * GIBIBYTE, freeBytes: GIBIBYTE / 4 },
};

describe('the web page of a cluster with four nodes', { tags: ['chromium'] }, () => {
  const directory = createTemporaryDirectory();
  let lab: Lab;
  let browser: Browser;
  let url: string;
  let stops = 0;

  beforeAll(async () => {
    for (const [name, each] of Object.entries(metrics)) writeProcfs(join(directory, name), each);
    lab = await startLabWithoutSsh({
      hosts: Object.keys(metrics),
      procfs: (name) => join(directory, name),
    });
    url = `http://${lab.host('kepler').address}:${ports.http}/`;
    browser = await startBrowser();
  });

  afterAll(async () => {
    await browser.close();
    await lab.close();
  });

  afterEach(async () => {
    for (const context of browser.contexts()) await context.close();
  });

  async function open(options?: PageOptions): Promise<Page> {
    return (await openPage(browser, url, options)).page;
  }

  /** Runs a command on a node until `stop` is called. */
  function start(node: string, text = ''): { stop(): Promise<CommandResult> } {
    stops += 1;
    const file = join(directory, `stop-${stops}`);
    const script = `: ${text}; until [ -e ${file} ]; do sleep 0.1; done`;
    const result = lab.runFrom('kepler', ['dsh', '-H', node, 'sh', '-c', script]);
    return {
      stop() {
        writeFileSync(file, '');
        return result;
      },
    };
  }

  test('shows a node going down and recovering', async () => {
    const page = await open();
    const cell = page.locator('[data-node=newton]');
    await page.locator('[data-node=newton][data-state=ok]').waitFor();
    await lab.host('newton').kill('dshd');
    await page.locator('[data-node=newton][data-state=down]').waitFor();
    expect(await page.locator('#announcement').textContent()).toMatch(/newton: down, no longer/);
    expect(await cell.getAttribute('data-heat')).toBeNull();
    await page.getByText('3 of 4').waitFor();
    await page.locator('[data-node=newton][data-state=unknown]').waitFor();
    expect(await cell.textContent()).toBe('newton unknown');
    await lab.host('newton').start();
    await page.locator('[data-node=newton][data-state=ok]').waitFor();
    expect(await page.locator('#announcement').textContent()).toMatch(/newton: back/);
  });

  test('shows a job starting, explains its placement, and shows its exit', async () => {
    const page = await open();
    const job = start('newton', 'building-the-moon');
    await page.locator('[data-node=newton][data-jobs="1"]').waitFor();
    const row = page.locator('tbody tr', { hasText: 'building-the-moon' });
    await row.locator('td', { hasText: 'running' }).waitFor();
    await page.locator('.bar[data-live]').waitFor();

    await row.locator('th a').click();
    const chosen = page.locator('tr.chosen');
    await chosen.waitFor();
    expect(await chosen.locator('th').textContent()).toBe('newton');
    expect(await page.locator('.verdict').textContent()).toMatch(
      /^job f\d+ placed on newton: the only usable node$/,
    );
    expect(await page.locator('main').textContent()).toContain('constraints: only newton');
    expect(await page.title()).toMatch(/^dsh: job f\d+$/);

    await page.goBack();
    expect((await job.stop()).status).toBe(0);
    await row.locator('td', { hasText: 'exit 0' }).waitFor();
    await page.locator('[data-node=newton]:not([data-jobs])').waitFor();
    await page.locator('.bar:not([data-live])').first().click();
    await page.getByRole('heading', { name: 'Placement' }).waitFor();
  });

  test.each([1280, 390])('does not mention GPUs at a width of %i', async (width) => {
    const page = await open({ width });
    const job = start('newton');
    await page.locator('.badge.running').waitFor();
    expect(await page.locator('h2').allTextContents()).toEqual([
      'Nodes',
      'History',
      'Jobs from kepler',
    ]);
    expect(await page.content()).not.toMatch(/gpu/i);
    await page.getByRole('button', { name: 'table' }).click();
    await page.getByRole('table', { name: 'Nodes;' }).waitFor();
    expect(await page.content()).not.toMatch(/gpu/i);
    await job.stop();
  });

  test('renders command lines as text, not as HTML', async () => {
    const { page, errors } = await openPage(browser, url);
    const job = start('newton', '"<img src=x onerror=alert(1)>"');
    await page.getByText('<img src=x onerror=alert(1)>').first().waitFor();
    expect(await page.locator('main img').count()).toBe(0);
    expect(errors).toEqual([]);
    await job.stop();
  });

  test('can be operated with the keyboard alone', async () => {
    const page = await open();
    const focused = (): Promise<string> => page.evaluate('document.activeElement.textContent');
    for (let presses = 0; (await page.locator('.map a:focus').count()) === 0; presses += 1) {
      expect(presses).toBeLessThan(12);
      await page.keyboard.press('Tab');
    }
    const tabStops = await page.locator('.map a[tabindex="0"]').count();
    expect(tabStops).toBe(1);
    await page.keyboard.press('End');
    expect(await page.locator('.map a:focus').getAttribute('data-node')).toBe('newton');
    expect(await page.locator('.readout').textContent()).toMatch(/^newton: .* of 8 CPUs used, /);
    await page.keyboard.press('ArrowLeft');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'kepler', level: 1 }).waitFor();
    expect(await focused()).toContain('kepler');
    expect(await page.title()).toBe('dsh: node kepler');
  });

  test('shows the nodes in a table that can be sorted by column', async () => {
    const page = await open();
    await page.getByRole('button', { name: 'table' }).click();
    const names = page.getByRole('table', { name: 'Nodes;' }).locator('tbody th');
    expect(await names.allTextContents()).toEqual(['curie', 'galileo', 'kepler', 'newton']);
    await page.locator('thead button', { hasText: 'load' }).click();
    expect(await names.allTextContents()).toEqual(['newton', 'kepler', 'curie', 'galileo']);
    await page.locator('thead button', { hasText: 'load' }).click();
    expect(await names.first().textContent()).toBe('galileo');
    expect(await page.locator('th[aria-sort]').getAttribute('aria-sort')).toBe('descending');
  });

  test("reports that its daemon has exited, and then shows a job's page again", async () => {
    const page = await open();
    const job = start('newton', 'survivor');
    await page.locator('tbody tr', { hasText: 'survivor' }).locator('th a').click();
    await page.locator('tr.chosen').waitFor();
    const heading = await page.locator('h1').textContent();
    await lab.host('kepler').kill('dshd');
    await page.getByText('No update from dshd').waitFor();
    await lab.host('kepler').start();
    await page.getByText('has no record of its placement').waitFor();
    expect(await page.locator('h1').textContent()).toBe(heading);
    expect(await page.locator('#connection').textContent()).toBe('live');
    await job.stop();
  });

  test('is at the address that dshctl status prints', async () => {
    const { stdout } = await lab.runFrom('kepler', ['script', '-qc', 'dshctl status', '/dev/null']);
    expect(stdout).toContain(`web page: ${url}`);
  });

  test('shows that a long command is shortened, and fits its page to a phone', async () => {
    const page = await open({ width: 390 });
    const job = start('newton', `👩‍🔬 ${'x'.repeat(200)}`);
    await page.locator('tbody tr', { hasText: 'xxx' }).locator('th a').click();
    await page.locator('tr.chosen').waitFor();
    expect(await page.locator('pre').textContent()).toMatch(/^sh -c : 👩‍🔬 x+…$/u);
    const overflows = await page.evaluate(
      "[document.documentElement, document.querySelector('.wide')].map((e) => e.scrollWidth - e.clientWidth)",
    );
    expect(overflows).toEqual([0, 0]);
    await job.stop();
  });

  test('loads at most 100 KiB for the first paint, all from its own origin', async () => {
    const page = await browser.newPage();
    const sizes: Promise<number>[] = [];
    const hosts = new Set<string>();
    page.on('requestfinished', (request) => {
      hosts.add(new URL(request.url()).origin);
      sizes.push(request.sizes().then((size) => size.responseBodySize + size.responseHeadersSize));
    });
    await page.goto(url);
    await page.locator('.map li').first().waitFor();
    const bytes = (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
    const paints = await page.evaluate("performance.getEntriesByName('first-paint').length");
    expect(paints).toBe(1);
    console.log(`first paint: ${sizes.length} responses, ${bytes} bytes in total`);
    expect(bytes).toBeGreaterThan(10_000);
    expect(bytes).toBeLessThanOrEqual(FIRST_PAINT_BYTES_MAX);
    expect([...hosts]).toEqual([new URL(url).origin]);
  });

  const settings: [name: string, options: PageOptions][] = [
    ['the light theme', {}],
    ['the dark theme', { colorScheme: 'dark' }],
    ['a phone-sized screen', { width: 390, height: 844 }],
  ];
  test.each(settings)('has no serious accessibility violations with %s', async (_name, options) => {
    const { page, errors } = await openPage(browser, url, options);
    const job = start('newton');
    await page.locator('.badge.running').waitFor();
    expect(await findAccessibilityViolations(page)).toEqual([]);
    await page.getByRole('button', { name: 'table' }).click();
    expect(await findAccessibilityViolations(page)).toEqual([]);
    await page.getByRole('rowheader', { name: 'newton' }).getByRole('link').click();
    await page.getByRole('heading', { name: 'newton', level: 1 }).waitFor();
    expect(await findAccessibilityViolations(page)).toEqual([]);
    await page.goBack();
    await page.locator('.jobs th a').first().click();
    await page.locator('tr.chosen').waitFor();
    expect(await findAccessibilityViolations(page)).toEqual([]);
    // Only tables may be wider than the screen.
    expect(await page.evaluate('document.documentElement.scrollWidth - innerWidth')).toBeLessThan(
      1,
    );
    expect(errors).toEqual([]);
    await job.stop();
  });
});
