/** Debian's Chromium, without a window, driven by playwright-core. */
import { join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
import { projectDirectory } from '../../../../tools/lab/project.ts';
import { DEADLINE_MS } from '../../../../tools/lab/wait.ts';

export function startBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: '/usr/bin/chromium',
    // Root cannot set up its sandbox, and most containers do not allow it either.
    args: ['--no-sandbox'],
  });
}

export interface OpenedPage {
  readonly page: Page;
  /** Errors that the page reported: of scripts, of the content policy, of loading. */
  readonly complaints: readonly string[];
  /** Every address that the page requested. */
  readonly requests: readonly string[];
}

export interface PageOptions {
  readonly width?: number;
  readonly height?: number;
  readonly colorScheme?: 'light' | 'dark';
}

/** Opens the page and waits until the daemon has told it of its nodes. */
export async function openPage(
  browser: Browser,
  url: string,
  { width = 1280, height = 900, colorScheme = 'light' }: PageOptions = {},
): Promise<OpenedPage> {
  const page = await browser.newPage({ viewport: { width, height }, colorScheme });
  // Uses the same deadline as the other tests: the machine may be busy.
  page.setDefaultTimeout(DEADLINE_MS);
  const [complaints, requests]: [string[], string[]] = [[], []];
  page.on('console', (message) => {
    if (message.type() === 'error') complaints.push(message.text());
  });
  page.on('pageerror', (error) => complaints.push(String(error)));
  page.on('request', (request) => requests.push(request.url()));
  await page.goto(url);
  await page.locator('.map li').first().waitFor();
  return { page, complaints, requests };
}

/** Takes a screenshot of the visible part of the page. Saves it in docs/ if DSH_SCREENSHOTS is set. */
export async function takeScreenshot(page: Page, name: string): Promise<Buffer> {
  const path = join(projectDirectory, 'docs/screenshots', `${name}.png`);
  return page.screenshot({ scale: 'css', ...(process.env.DSH_SCREENSHOTS && { path }) });
}
