/**
 * Screenshots for docs/ of a cluster of four that compiles. `DSH_SCREENSHOTS=1 npm run test:web`
 * keeps them, after some minutes of history. Otherwise this only checks that they can be taken and
 * are small.
 */
import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { drawFilm } from '../../../tools/bench/recording/svg-animation.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startEmbeddedLab } from '../../../tools/lab/loopback.ts';
import { ports } from '../../../tools/lab/network.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { openScreen } from '../../../tools/lab/tmux.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { askHttp } from '../../fixtures/http-client.ts';
import { gpuId, idleGpu, writeGpus } from '../../fixtures/scripted-gpus.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';
import { openPage, startBrowser, takeScreenshot } from './fixtures/browser.ts';

const BYTES_MAX = 200 * 1024;
const POINTS = process.env.DSH_SCREENSHOTS ? 16 : 1;
const DEADLINE_MS = 240_000;
const GIBIBYTE = 2 ** 30;

describe('screenshots', { tags: ['chromium', 'tmux'] }, () => {
  const folder = createTemporaryFolder();
  const bin = join(folder, 'bin');
  let lab: Lab;
  let browser: Browser;
  let isOver = false;

  beforeAll(async () => {
    writeLoads();
    mkdirSync(bin);
    // Takes as long as a compiler, but uses no CPU time.
    writeFileSync(join(bin, 'cc'), '#!/bin/sh\nexec sleep $(($$ % 9 + 4))\n');
    chmodSync(join(bin, 'cc'), 0o755);
    for (const [name, gpus] of Object.entries({ kepler: 0, newton: 4, galileo: 2, curie: 0 })) {
      // The locks of GPUs are there.
      symlinkSync('/proc/net', join(folder, name, 'net'));
      const rows = Array.from({ length: gpus }, (_, index) => idleGpu(name, index));
      writeGpus(join(folder, `${name}-bin`), rows);
    }
    writeTraining();
    lab = await startEmbeddedLab({
      hosts: ['kepler', 'newton', 'galileo', 'curie'],
      procfs: (name) => join(folder, name),
      daemonPrograms: (name) => join(folder, `${name}-bin`),
    });
    browser = await startBrowser();
  });

  afterAll(async () => {
    await browser.close();
    await lab.close();
  });

  function writeLoads(): void {
    const swing = Math.round(2 + 2 * Math.sin(performance.now() / 12_000));
    writeProcfs(join(folder, 'kepler'), { runnable: swing, cpus: 8, totalBytes: 32 * GIBIBYTE });
    writeProcfs(join(folder, 'newton'), { runnable: 1, cpus: 16, totalBytes: 64 * GIBIBYTE });
    writeProcfs(join(folder, 'galileo'), { runnable: 6 - swing, cpus: 8 });
    writeProcfs(join(folder, 'curie'), { runnable: 3, cpus: 4, freeBytes: GIBIBYTE / 4 });
  }

  /** One of several that compile one file after the other. */
  async function compile(next: Iterator<string>): Promise<void> {
    const environment = { PATH: `${bin}:${lab.directory}/bin:${process.env.PATH}` };
    for (let file = next.next(); !isOver && !file.done; file = next.next()) {
      writeLoads();
      await lab.runFrom('kepler', ['dsh', 'cc', '-O2', '-c', file.value], { environment });
    }
  }

  /** A program that keeps the first two GPUs of newton busy. */
  function writeTraining(): void {
    const own = join(folder, 'newton-bin');
    const busy = `${gpuId('newton', 0)}, NVIDIA H200, 143771, 97214, 98`;
    const also = `${gpuId('newton', 1)}, NVIDIA H200, 143771, 96102, 95`;
    writeGpus(`${own}/busy`, [busy, also, idleGpu('newton', 2), idleGpu('newton', 3)]);
    const lines = ['#!/bin/sh', `cp ${own}/gpus ${own}/idle`, `cp ${own}/busy/gpus ${own}/gpus`];
    lines.push('until [ -e over ]; do sleep 0.2; done', `cp ${own}/idle ${own}/gpus`);
    writeFileSync(join(bin, 'train'), `${lines.join('\n')}\n`, { mode: 0o755 });
  }

  async function drawTop(): Promise<string> {
    const screen = await openScreen(folder, lab.environment('kepler'), { rows: 16 });
    try {
      await screen.enter('dshctl top');
      await screen.shows(/started on this machine/);
      await screen.press('g');
      await screen.shows(/newton:0 +taken/);
      return drawFilm('dshctl top', [{ screens: [await screen.capture()], ms: 1000 }]);
    } finally {
      await screen.close();
    }
  }

  test(
    'show a build, why a job went where it went, and a phone',
    async () => {
      const place = { address: lab.host('kepler').address, port: ports.http };
      const url = `http://${place.address}:${place.port}/`;
      const next = listFiles();
      const compilers = Array.from({ length: 5 }, () => compile(next));
      const environment = { PATH: `${bin}:${lab.directory}/bin:${process.env.PATH}` };
      const training = lab.runFrom('kepler', ['dsh', '--gpus', '2', '-H', 'newton', 'train'], {
        environment,
        directory: folder,
        deadlineMs: DEADLINE_MS,
      });
      await waitUntil(
        'the history',
        async () => {
          const { body } = await askHttp(place, '/api/v1/history');
          return (JSON.parse(body) as { load: unknown[] }).load.length >= POINTS;
        },
        DEADLINE_MS,
      );
      const { page } = await openPage(browser, url, { height: 1400 });
      await page.locator('.chart canvas').first().waitFor();
      await page.locator('section.gpus').getByText('taken').first().waitFor();
      const top = await drawTop();
      if (process.env.DSH_SCREENSHOTS) {
        writeFileSync(`${projectDirectory}/docs/screenshots/top.svg`, top);
      }
      const sizes = [top.length, (await takeScreenshot(page, 'page')).length];
      // The training got the first node that had free GPUs, so nothing was compared for it.
      const compilation = page.locator('tr', { has: page.getByText(/^cc/) });
      await compilation.getByRole('link', { name: 'why there?' }).first().click();
      await page.locator('tr.chosen').waitFor();
      await page.setViewportSize({ width: 1280, height: 480 });
      sizes.push((await takeScreenshot(page, 'page-explained')).length);
      const phone = await openPage(browser, url, { width: 390, height: 900, colorScheme: 'dark' });
      await phone.page.locator('.chart canvas').first().waitFor();
      sizes.push((await takeScreenshot(phone.page, 'page-phone')).length);
      isOver = true;
      writeFileSync(join(folder, 'over'), '');
      await Promise.all([...compilers, training]);
      expect(Math.max(...sizes)).toBeLessThan(BYTES_MAX);
    },
    DEADLINE_MS,
  );
});

function* listFiles(): Generator<string> {
  const names = ['parser', 'lexer', 'vm', 'table', 'gc', 'string', 'debug', 'opcodes', 'dump'];
  for (let round = 0; ; round += 1) yield `src/${names[round % names.length]}.c`;
}
