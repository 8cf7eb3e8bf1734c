/**
 * Keeps nvidia-smi(1) running. Each new call would first have to initialise the GPUs, which takes
 * seconds on some machines. It may hang when a GPU has failed, and the daemon must not notice that.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import type { GpuProcess, GpuReading } from '../core/gpus.ts';
import { createLineSplitter } from '../system/line-splitter.ts';
import { listNames, readText } from '../system/read-files.ts';

export interface Nvidia {
  readings(): readonly GpuReading[];
  processes(): readonly GpuProcess[];
  close(): void;
}

const PROGRAM = 'nvidia-smi';
const VENDOR = '0x10de';
/** VGA and 3D controllers. */
const CLASSES = /^0x030[02]/;
const FORMAT = '--format=csv,noheader,nounits';
/** Readings come each second. Older ones say nothing about a GPU. */
const SILENT_MS = 10_000;
/** How long to wait before another try: twice as long each time, since the driver may be loaded later. */
const PAUSE_MS = { least: 1000, most: 60_000 } as const;
const PROCESSES_MS = 5000;
const LINE_BYTES_MAX = 4096;

/** @param sysfs lists the GPUs that the machine has, whether their driver answers or not. */
export function watchNvidia(environment: NodeJS.ProcessEnv, sysfs: string): Nvidia {
  const present = listPresent(sysfs);
  const readings = new Map<string, { readonly reading: GpuReading; readonly atMs: number }>();
  let processes: readonly GpuProcess[] = [];
  let child: ChildProcess | undefined;
  let timer: NodeJS.Timeout | undefined;
  let processTimer: NodeJS.Timeout | undefined;
  let isClosed = false;
  let hasTool = true;
  let pauseMs: number = PAUSE_MS.least;

  function start(): void {
    const splitter = createLineSplitter(LINE_BYTES_MAX);
    const started = spawn(PROGRAM, [`--query-gpu=${gpuFields}`, FORMAT, '--loop=1'], {
      env: environment,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    child = started;
    hasTool = true;
    started.on('error', () => {
      hasTool = false;
      plan();
    });
    started.on('close', () => plan());
    started.stdout.on('data', (piece: Buffer) => {
      for (const line of splitter.push(piece)) note(parseGpuRow(line));
    });
  }

  function note(reading: GpuReading | undefined): void {
    if (!reading) return;
    pauseMs = PAUSE_MS.least;
    readings.set(reading.id, { reading, atMs: performance.now() });
    processTimer ??= setTimeout(readProcesses, 0);
  }

  function readProcesses(): void {
    const words = [`--query-compute-apps=${processFields}`, FORMAT];
    execFile(PROGRAM, words, { env: environment, timeout: SILENT_MS }, (error, stdout) => {
      if (!error) processes = parseGpuProcesses(stdout);
      if (!isClosed) processTimer = setTimeout(readProcesses, PROCESSES_MS);
    });
  }

  function plan(): void {
    clearTimeout(timer);
    if (isClosed) return;
    timer = setTimeout(start, pauseMs);
    pauseMs = Math.min(PAUSE_MS.most, 2 * pauseMs);
  }

  start();
  return {
    readings() {
      if (readings.size === 0) return hasTool ? present : [];
      const oldestMs = performance.now() - SILENT_MS;
      return [...readings.values()].map(({ reading, atMs }) =>
        atMs < oldestMs ? { ...reading, isSilent: true } : reading,
      );
    },
    processes: () => processes,
    close() {
      isClosed = true;
      clearTimeout(timer);
      clearTimeout(processTimer);
      // In the turn in which a start fails, Node.js would send the signal to a random process, or to all of this group.
      if (child?.pid !== undefined) child.kill('SIGKILL');
    },
  };
}

function listPresent(sysfs: string): readonly GpuReading[] {
  const bus = `${sysfs}/bus/pci/devices`;
  return listNames(bus)
    .filter((address) => readText(`${bus}/${address}/vendor`)?.trim() === VENDOR)
    .filter((address) => CLASSES.test(readText(`${bus}/${address}/class`) ?? ''))
    .toSorted()
    .map((id, index) => ({
      index,
      id,
      kind: 'nvidia',
      model: 'NVIDIA GPU',
      isUnusable: false,
      isSilent: true,
    }));
}

/** What nvidia-smi is asked for, in the order in which the functions below read it. */
const gpuFields = 'index,uuid,name,memory.total,memory.used,utilization.gpu';
const processFields = 'gpu_uuid,pid,used_memory';

/** Undefined: the line is a message, such as one about an error of the driver. */
export function parseGpuRow(line: string): GpuReading | undefined {
  const fields = line.split(', ');
  const [index = '', id = '', model = '', total = '', used = '', busy = ''] = fields;
  if (fields.length !== 6 || !/^\d{1,3}$/.test(index) || !id.startsWith('GPU-')) return undefined;
  const totalBytes = readMebibytes(total);
  const usedBytes = readMebibytes(used);
  const busyPercent = readNumber(busy);
  return {
    index: Number(index),
    id,
    kind: 'nvidia',
    model: model.replace(/^NVIDIA /, ''),
    ...(totalBytes !== undefined && { totalBytes }),
    ...(usedBytes !== undefined && { usedBytes }),
    ...(busyPercent !== undefined && { busyShare: busyPercent / 100 }),
    // A GPU that needs a reset, or is divided (MIG), gives no load.
    isUnusable: busyPercent === undefined,
  };
}

export function parseGpuProcesses(text: string): GpuProcess[] {
  return text.split('\n').flatMap((line) => {
    const [gpu = '', pid = '', used = ''] = line.split(', ');
    const usedBytes = readMebibytes(used);
    if (!gpu.startsWith('GPU-') || !/^\d+$/.test(pid)) return [];
    return { gpu, pid: Number(pid), ...(usedBytes !== undefined && { usedBytes }) };
  });
}

function readMebibytes(text: string): number | undefined {
  const mebibytes = readNumber(text);
  return mebibytes === undefined ? undefined : mebibytes * 2 ** 20;
}

function readNumber(text: string): number | undefined {
  return /^\d+$/.test(text) ? Number(text) : undefined;
}
