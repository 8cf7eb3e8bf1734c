/**
 * Monitors the local node's GPUs: driver readings, the locks with which dsh jobs claim their GPUs,
 * and processes that use a GPU without a lock.
 */
import { uptime } from 'node:os';
import {
  type GpuProcess,
  type GpuReading,
  type GpuUsage,
  classifyGpu,
  type LocalGpu,
  parseGpuLocks,
} from '../../core/gpus.ts';
import { startNvidiaMonitor } from './nvidia.ts';
import type { DshdOptions } from '../options.ts';
import { listNames, readLink, readText } from '../../os/read-files.ts';
import { getProcessOwner, getUserName } from './user-names.ts';

/** A source of the current state of all local GPUs. */
export interface GpuMonitor {
  read(): readonly LocalGpu[];
  close(): void;
}

/** Starts monitoring NVIDIA GPUs through nvidia-smi, and AMD GPUs through sysfs. */
export function startGpuMonitor(options: Pick<DshdOptions, 'procfs' | 'sysfs'>): GpuMonitor {
  const { procfs, sysfs } = options;
  const nvidia = startNvidiaMonitor(process.env, sysfs);
  // The cards are enumerated only once, because GPUs are not hot-plugged.
  const amdCards = listAmdCards(`${sysfs}/class/drm`);
  let owners: ReadonlyMap<number, string> = new Map();
  return {
    read() {
      const readings = [...nvidia.readings(), ...amdCards.map(readAmdCard)];
      if (readings.length === 0) return [];
      const processes = nvidia.processes();
      owners = updateOwners(owners, processes, procfs);
      const usage: GpuUsage = {
        locks: parseGpuLocks(readText(`${procfs}/net/unix`) ?? ''),
        processes,
        uptimeSeconds: Math.floor(uptime()),
        getUserName,
        getProcessOwner: (pid) => owners.get(pid)!,
        isDescendant: createAncestryTest(procfs),
      };
      return readings.map((reading) => classifyGpu(reading, usage));
    },
    close: nvidia.close,
  };
}

/**
 * Returns the owner of each process. One that has exited keeps its owner until the driver's readings
 * catch up, so that the GPU is not hidden from its user's next command.
 */
function updateOwners(
  previous: ReadonlyMap<number, string>,
  processes: readonly GpuProcess[],
  procfs: string,
): Map<number, string> {
  return new Map(
    processes.map(({ pid }) => [pid, getProcessOwner(procfs, pid) || (previous.get(pid) ?? '')]),
  );
}

/**
 * Returns a function that tests whether a process descends from another. The function caches each
 * process's parent forever, so create a new one for each sample.
 */
function createAncestryTest(procfs: string): GpuUsage['isDescendant'] {
  const ancestorsByPid = new Map<number, readonly number[]>([[0, []]]);
  function listAncestors(pid: number): readonly number[] {
    if (!ancestorsByPid.has(pid)) {
      const parent = /^PPid:\s+(\d+)/m.exec(readText(`${procfs}/${pid}/status`) ?? '')?.[1];
      ancestorsByPid.set(pid, [pid, ...listAncestors(Number(parent ?? 0))]);
    }
    return ancestorsByPid.get(pid)!;
  }
  return (pid, ancestor) => listAncestors(pid).includes(ancestor);
}

const AMD_VENDOR = '0x1002';
/** A card with less dedicated memory than this is taken to be an integrated GPU, and is ignored. */
const VRAM_BYTES_MIN = 2 ** 31;

interface AmdCard {
  /** The path of the card's device directory in sysfs. */
  readonly device: string;
  /** The PCI address, such as 0000:62:00.0. Programs number GPUs in order of this address. */
  readonly address: string;
}

function listAmdCards(drm: string): readonly AmdCard[] {
  return listNames(drm)
    .filter((name) => /^card\d+$/.test(name))
    .map((name) => {
      const device = `${drm}/${name}/device`;
      return { device, address: readLink(device)?.split('/').at(-1) ?? name };
    })
    .filter(({ device }) => readText(`${device}/vendor`)?.trim() === AMD_VENDOR)
    .filter(({ device }) => Number(readText(`${device}/mem_info_vram_total`)) >= VRAM_BYTES_MIN)
    .toSorted((a, b) => (a.address < b.address ? -1 : 1));
}

function readAmdCard({ device, address }: AmdCard, index: number): GpuReading {
  const busyPercent = readText(`${device}/gpu_busy_percent`);
  return {
    index,
    id: address,
    kind: 'amd',
    model: readText(`${device}/product_name`)?.trim() || 'AMD GPU',
    totalBytes: Number(readText(`${device}/mem_info_vram_total`)),
    usedBytes: Number(readText(`${device}/mem_info_vram_used`)),
    ...(busyPercent !== undefined && { utilization: Number(busyPercent) / 100 }),
    isUnusable: false,
  };
}
