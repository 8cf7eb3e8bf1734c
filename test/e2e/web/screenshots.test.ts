/**
 * Takes the documentation's screenshots of a four-node cluster during a build. `DSH_SCREENSHOTS=1
 * npx vitest run screenshots` saves them, after collecting a few minutes of history. Otherwise, the
 * test only checks that they can be taken and are small.
 */
import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { isVariableOn } from '../../../src/core/text/boolean.ts';
import { connectDaemon } from '../../../src/clients/daemon/control-client.ts';
import { renderAnimation } from '../../../tools/bench/recording/svg-animation.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { ports } from '../../../tools/lab/network.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { openScreen } from '../../../tools/lab/tmux.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { requestHttp } from '../../fixtures/http-client.ts';
import { gpuId, idleGpu, writeGpus } from '../../fixtures/scripted-gpus.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { openPage, startBrowser, takeScreenshot } from './fixtures/browser.ts';
import { publishSampleQueue } from './fixtures/queue.ts';

const BYTES_MAX = 200 * 1024;
const POINTS = isVariableOn(process.env, 'DSH_SCREENSHOTS') ? 8 : 1;
const TIMEOUT_MS = 240_000;
const GIBIBYTE = 2 ** 30;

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
    for (const [name, gpus] of Object.entries({ kepler: 0, newton: 4, galileo: 2, curie: 0 })) {
      // GPU locks are listed under /proc/net.
      symlinkSync('/proc/net', join(directory, name, 'net'));
      const rows = Array.from({ length: gpus }, (_, index) => idleGpu(name, index));
      writeGpus(join(directory, `${name}-bin`), rows);
    }
    writeTraining();
    lab = await startLabWithoutSsh({
      hosts: ['kepler', 'newton', 'galileo', 'curie'],
      procfs: (name) => join(directory, name),
      extraPathDirectory: (name) => join(directory, `${name}-bin`),
    });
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
    writeProcfs(join(directory, 'galileo'), { runnable: 6 - swing, cpus: 8 });
    writeProcfs(join(directory, 'curie'), { runnable: 3, cpus: 4, freeBytes: GIBIBYTE / 4 });
  }

  /** Runs one build worker, which compiles files in sequence. */
  async function compile(next: Iterator<string>): Promise<void> {
    const environment = { PATH: `${bin}:${lab.directory}/bin:${process.env.PATH}` };
    for (let file = next.next(); !isOver && !file.done; file = next.next()) {
      writeLoads();
      await lab.runFrom('kepler', ['dsh', 'cc', '-O2', '-c', file.value], { environment });
    }
  }

  /** Writes a fake training program that makes the first two GPUs of newton look busy. */
  function writeTraining(): void {
    const gpuDirectory = join(directory, 'newton-bin');
    const busy = `${gpuId('newton', 0)}, NVIDIA H200, 143771, 97214, 98`;
    const alsoBusy = `${gpuId('newton', 1)}, NVIDIA H200, 143771, 96102, 95`;
    writeGpus(`${gpuDirectory}/busy`, [busy, alsoBusy, idleGpu('newton', 2), idleGpu('newton', 3)]);
    const lines = [
      '#!/bin/sh',
      `cp ${gpuDirectory}/gpus ${gpuDirectory}/idle`,
      `cp ${gpuDirectory}/busy/gpus ${gpuDirectory}/gpus`,
    ];
    lines.push(
      'until [ -e over ]; do sleep 0.2; done',
      `cp ${gpuDirectory}/idle ${gpuDirectory}/gpus`,
    );
    writeFileSync(join(bin, 'train'), `${lines.join('\n')}\n`, { mode: 0o755 });
  }

  async function drawTop(): Promise<string> {
    const screen = await openScreen(directory, lab.environment('kepler'), { rows: 17 });
    try {
      await screen.enter('dshctl top');
      await screen.waitFor(/pending from this node/);
      await screen.press('g');
      await screen.waitFor(/newton:0 +allocated/);
      return renderAnimation('dshctl top', [{ screens: [await screen.capture()], ms: 1000 }]);
    } finally {
      await screen.close();
    }
  }

  test(
    'capture a build, a placement explanation and the phone layout',
    async () => {
      const endpoint = { address: lab.host('kepler').address, port: ports.http };
      const url = `http://${endpoint.address}:${endpoint.port}/`;
      const next = listFiles();
      const compilers = Array.from({ length: 2 }, () => compile(next));
      const environment = { PATH: `${bin}:${lab.directory}/bin:${process.env.PATH}` };
      const training = lab.runFrom('kepler', ['dsh', '--gpus', '2', '-H', 'newton', 'train'], {
        environment,
        directory,
        timeoutMs: TIMEOUT_MS,
      });
      await waitUntil(
        'the history',
        async () => {
          const { body } = await requestHttp(endpoint, '/api/v1/history');
          return (JSON.parse(body) as { load: unknown[] }).load.length >= POINTS;
        },
        TIMEOUT_MS,
      );
      const labEnvironment = lab.environment('kepler');
      const daemon = (await connectDaemon([labEnvironment['DSH_SOCKET']!], labEnvironment))!;
      const top = await drawTop();
      // Reserve the resources of the sample's running job, so that the totals agree.
      const wait = { gpus: 2, gpuMemoryBytes: 0, waitedMs: 0 };
      const label = { user: 'ada', command: '', detached: '41_1' };
      await daemon.place(
        { only: ['newton'], exclude: [], cpus: 4, memoryBytes: 0, wait },
        { label },
      );
      publishSampleQueue(daemon);
      const { page } = await openPage(browser, url, { height: 1000 });
      await page.locator('.chart canvas').first().waitFor();
      await page.locator('section.gpus').getByText('allocated').first().waitFor();
      if (isVariableOn(process.env, 'DSH_SCREENSHOTS')) {
        writeFileSync(`${projectDirectory}/docs/screenshots/top.svg`, top);
      }
      const sizes = [top.length, (await takeScreenshot(page, 'page')).length];
      // Explain a compile job. The training job took the first node with free GPUs, so it has no
      // cost comparison.
      const compilation = page.locator('tr', { has: page.getByText(/^cc/) });
      await compilation.locator('th a').first().click();
      await page.locator('tr.chosen').waitFor();
      await page.setViewportSize({ width: 1280, height: 600 });
      sizes.push((await takeScreenshot(page, 'page-explained')).length);
      const phone = await openPage(browser, url, { width: 390, height: 1900, colorScheme: 'dark' });
      await phone.page.locator('.chart canvas').first().waitFor();
      sizes.push((await takeScreenshot(phone.page, 'page-phone')).length);
      daemon.close();
      isOver = true;
      writeFileSync(join(directory, 'over'), '');
      await Promise.all([...compilers, training]);
      expect(Math.max(...sizes)).toBeLessThan(BYTES_MAX);
    },
    TIMEOUT_MS,
  );
});

function* listFiles(): Generator<string> {
  const names = ['parser', 'lexer', 'vm', 'table', 'gc', 'string', 'debug', 'opcodes', 'dump'];
  for (let round = 0; ; round += 1) yield `src/${names[round % names.length]}.c`;
}
