/** A driver that stops answering, or never answers. */
import { ChildProcess } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type Nvidia, watchNvidia } from '../../../src/dshd/nvidia.ts';
import { eventually } from '../../fixtures/eventually.ts';
import { idleGpu, writeGpus } from '../../fixtures/scripted-gpus.ts';

let directory: string;
let nvidia: Nvidia | undefined;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'dsh-nvidia-'));
});
afterEach(() => {
  nvidia?.close();
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

function watch(): Nvidia {
  const environment = { ...process.env, PATH: `${directory}:${process.env['PATH']}` };
  return watchNvidia(environment, join(directory, 'sys'));
}

test('GPUs that were seen stay in the list, as silent', async () => {
  writeGpus(directory, [idleGpu('h1', 0), idleGpu('h1', 1)]);
  const own = (nvidia = watch());
  await eventually(() => expect(own.readings()).toHaveLength(2));
  expect(own.readings().some(({ isSilent }) => isSilent)).toBe(false);
  const laterMs = performance.now() + 60_000;
  vi.spyOn(performance, 'now').mockReturnValue(laterMs);
  expect(own.readings().map(({ index, isSilent }) => [index, isSilent])).toEqual([
    [0, true],
    [1, true],
  ]);
});

test('GPUs that the machine has are silent until their driver answers', () => {
  writeGpus(directory, []);
  const devices = {
    '0000:01:00.0': '0x030200',
    '0000:41:00.0': '0x030000',
    '0000:41:00.1': '0x040300',
  };
  for (const [address, kind] of Object.entries(devices)) {
    const device = join(directory, 'sys/bus/pci/devices', address);
    mkdirSync(device, { recursive: true });
    writeFileSync(join(device, 'vendor'), '0x10de\n');
    writeFileSync(join(device, 'class'), `${kind}\n`);
  }
  nvidia = watch();
  expect(nvidia.readings()).toMatchObject([
    { index: 0, id: '0000:01:00.0', isSilent: true },
    { index: 1, id: '0000:41:00.0', isSilent: true },
  ]);
});

test('a driver that never started gets no signal', () => {
  const kill = vi.spyOn(ChildProcess.prototype, 'kill').mockReturnValue(true);
  watchNvidia({ PATH: directory }, directory).close();
  expect(kill).not.toHaveBeenCalled();
});
