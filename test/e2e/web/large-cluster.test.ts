/** The page of a daemon that knows a thousand nodes. */
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findBarriers } from './fixtures/axe.ts';
import { openPage, startBrowser, takeScreenshot } from './fixtures/browser.ts';
import { type LargeCluster, startLargeCluster } from './fixtures/large-cluster.ts';

const NODES = 1000;
/** Number of nodes that never answer; on a busy machine others may be late too. */
const SILENT = 20;
/** The smallest target that people can hit reliably (WCAG 2.2, 2.5.8). */
const TARGET_PX = 24;

describe('the page of a cluster of a thousand', { tags: ['chromium'] }, () => {
  let cluster: LargeCluster;
  let browser: Browser;

  beforeAll(async () => {
    cluster = await startLargeCluster(NODES, SILENT);
    browser = await startBrowser();
  });

  afterAll(async () => {
    await browser.close();
    await cluster.close();
  });

  test('shows all of them, on a wide screen at once', async () => {
    const { page, complaints } = await openPage(browser, cluster.url, { height: 940 });
    await page.getByText(/^\d+ of 1,000$/).waitFor();
    const cells = page.locator('.map a');
    expect(await cells.count()).toBe(NODES);
    const [first, second] = await Promise.all(
      [cells.nth(0), cells.nth(1)].map((each) => each.boundingBox()),
    );
    expect(second!.x - first!.x).toBeGreaterThanOrEqual(TARGET_PX);
    const last = await cells.last().boundingBox();
    expect(last!.y + last!.height).toBeLessThan(940);
    expect((await takeScreenshot(page, 'page-thousand')).length).toBeLessThan(150 * 1024);
    expect(await findBarriers(page)).toEqual([]);
    expect(complaints).toEqual([]);
  });

  test('can be used while all of them change', async () => {
    const { page } = await openPage(browser, cluster.url, { width: 390, height: 844 });
    await page.getByText(/^\d+ of 1,000$/).waitFor();
    await page.locator('.map a').first().focus();
    await page.keyboard.press('End');
    const name = await page.locator('.map a:focus').getAttribute('data-node');
    expect(name).toBe(`made-up-${NODES - 1}`);
    await page.getByRole('button', { name: 'table' }).click();
    await page.locator('thead button', { hasText: 'memory' }).click();
    expect(await page.locator('.nodes tbody tr').count()).toBe(NODES);
  });
});
