/** Tests the NVIDIA monitor with a driver that stops responding or never responds. */
import { ChildProcess } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type NvidiaMonitor, startNvidiaMonitor } from '../../../../src/dshd/measurement/nvidia.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import { gpuId, idleGpu, writeGpus } from '../../../fixtures/scripted-gpus.ts';

let directory: string;
let nvidia: NvidiaMonitor | undefined;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'dsh-nvidia-'));
});
afterEach(() => {
  nvidia?.close();
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

function watch(): NvidiaMonitor {
  const environment = { ...process.env, PATH: `${directory}:${process.env['PATH']}` };
  return startNvidiaMonitor(environment, join(directory, 'sys'));
}

test('known GPUs stay listed as unresponsive when their readings stop', async () => {
  writeGpus(directory, [idleGpu('h1', 0), idleGpu('h1', 1)]);
  const monitor = watch();
  nvidia = monitor;
  await eventually(() => expect(monitor.readings()).toHaveLength(2));
  expect(monitor.readings().some(({ isUnresponsive }) => isUnresponsive)).toBe(false);
  const laterMs = performance.now() + 60_000;
  vi.spyOn(performance, 'now').mockReturnValue(laterMs);
  expect(monitor.readings().map(({ index, isUnresponsive }) => [index, isUnresponsive])).toEqual([
    [0, true],
    [1, true],
  ]);
});

test('a change in memory use lists the processes without waiting for the next interval', async () => {
  // Only the periodic poll has such a long timer.
  const { setTimeout: original } = globalThis;
  vi.spyOn(globalThis, 'setTimeout').mockImplementation((callback, delayMs) =>
    original(callback, delayMs === 5000 ? 3_600_000 : delayMs),
  );
  const id = gpuId('h1', 0);
  writeGpus(directory, [idleGpu('h1', 0)], [`${id}, 1, 10`]);
  const monitor = watch();
  nvidia = monitor;
  await eventually(() => expect(monitor.processes()).toMatchObject([{ pid: 1 }]));
  writeGpus(directory, [`${id}, NVIDIA H200, 143771, 9000, 50`], [`${id}, 2, 9000`]);
  await eventually(() => expect(monitor.processes()).toMatchObject([{ pid: 2 }]));
});

test('installed GPUs are unresponsive until their driver responds', () => {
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
    { index: 0, id: '0000:01:00.0', isUnresponsive: true },
    { index: 1, id: '0000:41:00.0', isUnresponsive: true },
  ]);
});

test('no signal is sent if nvidia-smi failed to start', () => {
  const kill = vi.spyOn(ChildProcess.prototype, 'kill').mockReturnValue(true);
  startNvidiaMonitor({ PATH: directory }, directory).close();
  expect(kill).not.toHaveBeenCalled();
});
