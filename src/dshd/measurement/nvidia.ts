/**
 * Reads the state of NVIDIA GPUs from a long-running nvidia-smi(1). Invoking the program for each
 * reading would initialize the GPUs each time, which takes seconds on some systems. nvidia-smi may
 * hang when a GPU has failed, and that must not block the daemon.
 */
import type { ChildProcess, IOType } from 'node:child_process';
import type { GpuProcess, GpuReading } from '../../core/gpus.ts';
import { readProgramOutput, startProcess } from '../../os/processes/child-process.ts';
import { createLineSplitter } from '../../os/streams/line-splitter.ts';
import { listNames, readText } from '../../os/read-files.ts';

/** A source of the latest readings from nvidia-smi. Its methods never block. */
export interface NvidiaMonitor {
  readings(): readonly GpuReading[];
  processes(): readonly GpuProcess[];
  close(): void;
}

const PROGRAM = 'nvidia-smi';
const PCI_VENDOR = '0x10de';
/** The PCI classes of VGA and 3D controllers. */
const PCI_CLASSES = /^0x030[02]/;
const FORMAT = '--format=csv,noheader,nounits';
/**
 * The age of its last reading at which a GPU counts as unresponsive. Readings arrive every second.
 */
const STALE_MS = 10_000;
/**
 * The bounds of the exponential backoff between restarts of nvidia-smi. The monitor never gives up,
 * because the driver may be loaded later.
 */
const BACKOFF_MS = { min: 1000, max: 60_000 } as const;
const PROCESS_POLL_INTERVAL_MS = 5000;
/**
 * The change in a GPU's memory use that causes an extra listing of the processes, to find its user.
 */
const MEMORY_CHANGE_BYTES = 256 * 2 ** 20;
const LINE_BYTES_MAX = 4096;

/**
 * Starts nvidia-smi, and restarts it whenever it exits.
 *
 * @param sysfs The mount point of sysfs, which lists the GPUs even if their driver does not respond.
 */
export function startNvidiaMonitor(environment: NodeJS.ProcessEnv, sysfs: string): NvidiaMonitor {
  const placeholderReadings = listPlaceholderReadings(sysfs);
  const readings = new Map<string, { readonly reading: GpuReading; readonly atMs: number }>();
  const poller = createProcessPoller(environment);
  const query = new GpuQuery(environment, (reading) => {
    readings.set(reading.id, { reading, atMs: performance.now() });
    poller.onReading(reading);
  });

  void query.start();
  return {
    readings() {
      if (readings.size === 0) return query.hasNvidiaSmi ? placeholderReadings : [];
      const staleBeforeMs = performance.now() - STALE_MS;
      return [...readings.values()].map(({ reading, atMs }) =>
        atMs < staleBeforeMs ? { ...reading, isUnresponsive: true } : reading,
      );
    },
    processes: poller.processes,
    close() {
      poller.close();
      query.close();
    },
  };
}

/** Keeps `nvidia-smi --query-gpu --loop` running, and reports its readings. */
class GpuQuery {
  readonly #environment: NodeJS.ProcessEnv;
  readonly #onReading: (reading: GpuReading) => void;
  #child: ChildProcess | undefined;
  #restartTimer: NodeJS.Timeout | undefined;
  #backoffMs: number = BACKOFF_MS.min;
  #isClosed = false;
  /** Whether nvidia-smi is available: false if the latest attempt to start it has failed. */
  hasNvidiaSmi = true;

  constructor(environment: NodeJS.ProcessEnv, onReading: (reading: GpuReading) => void) {
    this.#environment = environment;
    this.#onReading = onReading;
  }

  async start(): Promise<void> {
    const argv = [PROGRAM, `--query-gpu=${gpuFields}`, FORMAT, '--loop=1'];
    const stdio: IOType[] = ['ignore', 'pipe', 'ignore'];
    this.#child = await startProcess(argv, { env: this.#environment, stdio }).catch(
      () => undefined,
    );
    this.hasNvidiaSmi = this.#child !== undefined;
    if (!this.#child) {
      this.#scheduleRestart();
      return;
    }
    if (this.#isClosed) this.#child.kill('SIGKILL');

    const splitter = createLineSplitter(LINE_BYTES_MAX);
    this.#child.on('close', () => this.#scheduleRestart());
    this.#child.stdout!.on('data', (chunk: Buffer) => {
      for (const line of splitter.push(chunk)) this.#handleLine(line);
    });
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#restartTimer);
    this.#child?.kill('SIGKILL');
  }

  #handleLine(line: string): void {
    const reading = parseGpuRow(line);
    if (!reading) return;
    this.#backoffMs = BACKOFF_MS.min;
    this.#onReading(reading);
  }

  #scheduleRestart(): void {
    if (this.#isClosed) return;
    this.#restartTimer = setTimeout(() => void this.start(), this.#backoffMs);
    this.#backoffMs = Math.min(BACKOFF_MS.max, 2 * this.#backoffMs);
  }
}

/** Periodically lists the processes that use a GPU. */
interface ProcessPoller extends Pick<NvidiaMonitor, 'processes' | 'close'> {
  /** Polls at once if this is a GPU's first reading, or if its memory use has changed. */
  onReading(reading: GpuReading): void;
}

function createProcessPoller(environment: NodeJS.ProcessEnv): ProcessPoller {
  /** The memory use of each GPU when it last caused a poll. */
  const polledBytes = new Map<string, number>();
  let processes: readonly GpuProcess[] = [];
  let timer: NodeJS.Timeout | undefined;
  let phase: 'waiting' | 'polling' | 'closed' = 'waiting';

  function schedule(delayMs: number): void {
    clearTimeout(timer);
    timer = setTimeout(() => void poll(), delayMs);
  }

  async function poll(): Promise<void> {
    phase = 'polling';
    const argv = [PROGRAM, `--query-compute-apps=${processFields}`, FORMAT];
    const output = await readProgramOutput(argv, { env: environment, timeout: STALE_MS });
    if (output !== undefined) processes = parseGpuProcesses(output);
    if (phase !== 'polling') return;
    phase = 'waiting';
    schedule(PROCESS_POLL_INTERVAL_MS);
  }

  return {
    onReading({ id, usedBytes = 0 }) {
      const changeBytes = Math.abs(usedBytes - (polledBytes.get(id) ?? Infinity));
      if (phase !== 'waiting' || changeBytes < MEMORY_CHANGE_BYTES) return;
      polledBytes.set(id, usedBytes);
      schedule(0);
    },
    processes: () => processes,
    close() {
      phase = 'closed';
      clearTimeout(timer);
    },
  };
}

/**
 * Lists the NVIDIA GPUs on the PCI bus, marked as unresponsive. These placeholders are reported
 * until nvidia-smi delivers its first reading.
 */
function listPlaceholderReadings(sysfs: string): readonly GpuReading[] {
  const bus = `${sysfs}/bus/pci/devices`;
  return listNames(bus)
    .filter((address) => readText(`${bus}/${address}/vendor`)?.trim() === PCI_VENDOR)
    .filter((address) => PCI_CLASSES.test(readText(`${bus}/${address}/class`) ?? ''))
    .toSorted()
    .map((id, index) => ({
      index,
      id,
      kind: 'nvidia',
      model: 'NVIDIA GPU',
      isUnusable: false,
      isUnresponsive: true,
    }));
}

/** The fields queried from nvidia-smi, in the order in which the parsers below expect them. */
const gpuFields = 'index,uuid,name,memory.total,memory.used,utilization.gpu,mig.mode.current';
const processFields = 'gpu_uuid,pid,used_memory';
/** Jetson's UUIDs have no prefix. */
const GPU_ID = /^(?:GPU-\S+|[\da-f-]{36})$/;

/** Parses one line of `--query-gpu` output. Returns undefined for other lines, such as errors. */
export function parseGpuRow(line: string): GpuReading | undefined {
  const fields = line.split(', ');
  const [index = '', id = '', model = '', total = '', used = '', busy = '', mig = ''] = fields;
  const isRow = busy !== '' && fields.length <= 7 && /^\d{1,3}$/.test(index);
  if (!isRow || !GPU_ID.test(id)) return undefined;

  const totalBytes = parseMebibytes(total);
  const usedBytes = parseMebibytes(used);
  const busyPercent = parseInteger(busy);
  return {
    index: Number(index),
    id,
    kind: 'nvidia',
    model: model.replace(/^NVIDIA /, ''),
    ...(totalBytes !== undefined && { totalBytes }),
    ...(usedBytes !== undefined && { usedBytes }),
    ...(busyPercent !== undefined && { utilization: busyPercent / 100 }),
    isUnusable: mig === 'Enabled' || (busyPercent === undefined && !lacksUtilization(fields)),
  };
}

/**
 * Returns whether a GPU has no utilization only because it measures none, as on Jetson. One that needs
 * a reset says so instead, and only one with its own memory can be partitioned (MIG).
 */
function lacksUtilization([, , , total, , busy, mig]: readonly string[]): boolean {
  const isAbsent = (text = ''): boolean => /^\[(?:N\/A|Not Supported)\]$/.test(text);
  return isAbsent(busy) && (mig === 'Disabled' || isAbsent(mig) || isAbsent(total));
}

/** Parses `--query-compute-apps` output, skipping malformed lines. */
export function parseGpuProcesses(text: string): GpuProcess[] {
  return text.split('\n').flatMap((line) => {
    const [gpu = '', pid = '', used = ''] = line.split(', ');
    const usedBytes = parseMebibytes(used);
    if (!GPU_ID.test(gpu) || !/^\d+$/.test(pid)) return [];
    return { gpu, pid: Number(pid), ...(usedBytes !== undefined && { usedBytes }) };
  });
}

function parseMebibytes(text: string): number | undefined {
  const mebibytes = parseInteger(text);
  return mebibytes === undefined ? undefined : mebibytes * 2 ** 20;
}

function parseInteger(text: string): number | undefined {
  return /^\d+$/.test(text) ? Number(text) : undefined;
}
