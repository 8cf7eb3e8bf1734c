/**
 * Takes the documentation's screenshots of a four-node GPU lab during a build. `DSH_SCREENSHOTS=1
 * npx vitest run screenshots` saves them, after collecting a few minutes of history. Otherwise, the
 * test only checks that they can be taken and are small.
 */
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { isVariableOn } from '../../../src/core/text/boolean.ts';
import { renderAnimation } from '../../../tools/bench/recording/svg-animation.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { ports } from '../../../tools/lab/network.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { openScreen } from '../../../tools/lab/tmux.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { requestHttp } from '../../fixtures/http-client.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { openPage, startBrowser, takeScreenshot } from './fixtures/browser.ts';
import { type GpuJob, registerGpuJobs, startGpuLab } from './fixtures/gpu-lab.ts';
import { detachedJob } from './fixtures/queue.ts';

const BYTES_MAX = 240 * 1024;
const POINTS = isVariableOn(process.env, 'DSH_SCREENSHOTS') ? 8 : 1;
const TIMEOUT_MS = 240_000;
const GIBIBYTE = 2 ** 30;

const gpuJobs: readonly GpuJob[] = [
  {
    user: 'ada',
    id: '41',
    name: 'pretrain',
    node: 'newton',
    busy: { 0: 98, 1: 96 },
    usedMiB: 97_214,
    seconds: 1560,
  },
  {
    user: 'ben',
    id: '12',
    name: 'notebook',
    node: 'newton',
    busy: { 2: 0 },
    usedMiB: 18_300,
    seconds: 1140,
  },
  {
    user: 'carl',
    id: '7',
    name: 'eval',
    node: 'galileo',
    busy: { 0: 71 },
    usedMiB: 41_800,
    seconds: 240,
  },
  { user: 'dora', node: 'curie', busy: { 0: 88 }, usedMiB: 120_500, seconds: 780 },
];

describe('screenshots', { tags: ['chromium', 'tmux'] }, () => {
  const directory = createTemporaryDirectory();
  const bin = join(directory, 'bin');
  let lab: Lab;
  let browser: Browser;
  let isOver = false;

  beforeAll(async () => {
    writeLoads();
    mkdirSync(bin);
    // A fake compiler that takes as long as a real one but uses no CPU time.
    writeFileSync(join(bin, 'cc'), '#!/bin/sh\nexec sleep $(($$ % 9 + 4))\n');
    chmodSync(join(bin, 'cc'), 0o755);
    lab = await startGpuLab(directory, { kepler: 0, newton: 4, galileo: 2, curie: 2 }, gpuJobs);
    browser = await startBrowser();
  });

  afterAll(async () => {
    await browser.close();
    await lab.close();
  });

  function writeLoads(): void {
    const swing = Math.round(2 + 2 * Math.sin(performance.now() / 12_000));
    writeProcfs(join(directory, 'kepler'), { runnable: swing, cpus: 8, totalBytes: 32 * GIBIBYTE });
    writeProcfs(join(directory, 'newton'), { runnable: 1, cpus: 16, totalBytes: 64 * GIBIBYTE });
    writeProcfs(join(directory, 'galileo'), {
      runnable: 6 - swing,
      cpus: 8,
      totalBytes: 64 * GIBIBYTE,
    });
    writeProcfs(join(directory, 'curie'), { runnable: 3, cpus: 4, totalBytes: 32 * GIBIBYTE });
  }

  /** Runs one build worker, which compiles files in sequence. */
  async function compile(next: Iterator<string>): Promise<void> {
    const environment = { PATH: `${bin}:${lab.directory}/bin:${process.env.PATH}` };
    for (let file = next.next(); !isOver && !file.done; file = next.next()) {
      writeLoads();
      await lab.runFrom('kepler', ['dsh', 'cc', '-O2', '-c', file.value], { environment });
    }
  }

  async function drawTop(): Promise<string> {
    const screen = await openScreen(directory, lab.environment('kepler'), { rows: 27 });
    try {
      await screen.enter('dshctl top');
      await screen.waitFor(/newton\/gpu0 +allocated.* ada\/41 /);
      return renderAnimation('dshctl top', [{ screens: [await screen.capture()], ms: 1000 }]);
    } finally {
      await screen.close();
    }
  }

  test(
    'capture a GPU lab, a placement explanation and the phone layout',
    async () => {
      const endpoint = { address: lab.host('kepler').address, port: ports.http };
      const url = `http://${endpoint.address}:${endpoint.port}/`;
      const build = compile(listFiles());
      const daemon = await registerGpuJobs(lab, 'kepler', gpuJobs);
      const reason = 'waiting for 4 GPUs: 1 of 4 free on newton';
      daemon.publish('ben', [detachedJob('13', { name: 'finetune-70b', gpus: 4, reason })], []);
      await waitUntil(
        'the history',
        async () => {
          const { body } = await requestHttp(endpoint, '/api/v1/history');
          return (JSON.parse(body) as { load: unknown[] }).load.length >= POINTS;
        },
        TIMEOUT_MS,
      );
      const top = await drawTop();
      const { page } = await openPage(browser, url, { height: 1142 });
      await page.locator('.chart canvas').first().waitFor();
      await page.locator('section.gpus').getByText('allocated').first().waitFor();
      if (isVariableOn(process.env, 'DSH_SCREENSHOTS')) {
        writeFileSync(`${projectDirectory}/docs/images/top.svg`, top);
      }
      const sizes = [top.length, (await takeScreenshot(page, 'page')).length];
      // Explain a compile job, because only those were placed by comparing costs.
      const compilation = page.locator('tr', { has: page.getByText(/^cc/) });
      await compilation.locator('th a').first().click();
      await page.locator('tr.chosen').waitFor();
      await page.setViewportSize({ width: 1280, height: 600 });
      sizes.push((await takeScreenshot(page, 'page-explained')).length);
      const phone = await openPage(browser, url, { width: 390, height: 2300, colorScheme: 'dark' });
      await phone.page.locator('.chart canvas').first().waitFor();
      sizes.push((await takeScreenshot(phone.page, 'page-phone')).length);
      daemon.close();
      isOver = true;
      await build;
      expect(Math.max(...sizes)).toBeLessThan(BYTES_MAX);
    },
    TIMEOUT_MS,
  );
});

function* listFiles(): Generator<string> {
  const names = ['parser', 'lexer', 'vm', 'table', 'gc', 'string', 'debug', 'opcodes', 'dump'];
  for (let round = 0; ; round += 1) yield `src/${names[round % names.length]}.c`;
}
