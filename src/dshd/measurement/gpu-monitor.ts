/**
 * Monitors the local node's GPUs: driver readings, the locks with which dsh jobs claim their GPUs,
 * and processes that use a GPU without a lock.
 */
import { existsSync } from 'node:fs';
import { uptime } from 'node:os';
import {
  type GpuProcess,
  type GpuUsage,
  classifyGpu,
  type LocalGpu,
  parseGpuLocks,
} from '../../core/gpus.ts';
import { type GpuChoice, selectOfferedGpus } from '../../core/offered-gpus.ts';
import { canOpen, listAmdCards, readAmdCard } from './amd.ts';
import { startNvidiaMonitor } from './nvidia.ts';
import type { DshdOptions } from '../options.ts';
import { readText } from '../../os/read-files.ts';
import { getProcessOwner, getUserName } from './user-names.ts';

/** A source of the current state of the GPUs that the local node offers. */
export interface GpuMonitor {
  read(choice: GpuChoice | undefined): readonly LocalGpu[];
  close(): void;
}

/** Starts monitoring NVIDIA GPUs through nvidia-smi, and AMD GPUs through sysfs. */
export function startGpuMonitor(
  options: Pick<DshdOptions, 'procfs' | 'sysfs' | 'mountProbeFile'>,
): GpuMonitor {
  const { procfs, sysfs } = options;
  // The daemon of the systemd unit lacks its users' access to devices.
  const isSandboxed = options.mountProbeFile !== undefined;
  const nvidia = startNvidiaMonitor(process.env, sysfs);
  // The cards are enumerated only once, because GPUs are not hot-plugged.
  const amdCards = listAmdCards(sysfs, isSandboxed ? existsSync : canOpen);
  const readAmdCards = (isIntegrated: boolean) =>
    amdCards.filter((card) => card.isIntegrated === isIntegrated).map(readAmdCard);
  let owners: ReadonlyMap<number, string> = new Map();
  return {
    read(choice) {
      // A reading may wake integrated graphics from their power saving.
      const integrated = choice === 'integrated' ? readAmdCards(true) : [];
      const all = { nvidia: nvidia.readings(), amd: readAmdCards(false), integrated };
      const readings = selectOfferedGpus(all, choice, process.env);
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
