/** Tests the web page of a daemon that knows 1,000 nodes. */
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { connectDaemon } from '../../../src/clients/daemon/control-client.ts';
import { findAccessibilityViolations } from './fixtures/axe.ts';
import { openPage, startBrowser, takeScreenshot } from './fixtures/browser.ts';
import { type LargeCluster, startLargeCluster } from './fixtures/large-cluster.ts';
import { detachedJob } from './fixtures/queue.ts';

const NODES = 1000;
/** The number of nodes that never respond. On a busy host, others may be late too. */
const DOWN_NODES = 20;
/** The minimum size of a pointer target (WCAG 2.2, success criterion 2.5.8). */
const TARGET_PX = 24;

describe('the web page of a cluster with 1,000 nodes', { tags: ['chromium'] }, () => {
  let cluster: LargeCluster;
  let browser: Browser;

  beforeAll(async () => {
    cluster = await startLargeCluster(NODES, DOWN_NODES);
    browser = await startBrowser();
  });

  afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));

  afterAll(async () => {
    await browser.close();
    await cluster.close();
  });

  test('shows all nodes without scrolling on a wide screen', async () => {
    const { page, errors } = await openPage(browser, cluster.url, { height: 940 });
    await page.getByText(`${NODES - DOWN_NODES} of 1,000`).waitFor();
    const cells = page.locator('.map a');
    expect(await cells.count()).toBe(NODES);
    const [first, second] = await Promise.all(
      [cells.nth(0), cells.nth(1)].map((each) => each.boundingBox()),
    );
    expect(second!.x - first!.x).toBeGreaterThanOrEqual(TARGET_PX);
    const last = await cells.last().boundingBox();
    expect(last!.y + last!.height).toBeLessThan(940);
    expect((await takeScreenshot(page, 'page-thousand')).length).toBeLessThan(150 * 1024);
    expect(await findAccessibilityViolations(page)).toEqual([]);
    expect(errors).toEqual([]);
  });

  test('pages, filters and renumbers 10,000 pending jobs', async ({ onTestFinished }) => {
    const daemon = (await connectDaemon([cluster.socket], { DSH_SOCKET: cluster.socket }))!;
    onTestFinished(daemon.close);
    const jobs = Array.from({ length: 10_000 }, (_, index) => detachedJob(String(index + 1)));
    daemon.publish('ada', jobs, []);
    const { page, errors } = await openPage(browser, cluster.url);
    await page.getByText('10,000 pending').waitFor();
    await page.getByText('Show more').click();
    expect(await page.locator('.jobs tbody tr').count()).toBe(60);
    await page.getByLabel('Filter').fill('10000');
    daemon.publish('ada', [], ['1']);
    await page.getByText('CPU #9999').waitFor();
    expect(errors).toEqual([]);
  });

  test('stays usable while all nodes are updating', async () => {
    const { page } = await openPage(browser, cluster.url, { width: 390, height: 844 });
    await page.getByText(`${NODES - DOWN_NODES} of 1,000`).waitFor();
    await page.locator('.map a').first().focus();
    await page.keyboard.press('End');
    const name = await page.locator('.map a:focus').getAttribute('data-node');
    expect(name).toBe(`sim-${NODES - 1}`);
    await page.getByRole('button', { name: 'table' }).click();
    await page.locator('thead button', { hasText: 'memory' }).click();
    expect(await page.locator('.nodes tbody tr').count()).toBe(NODES);
  });
});
