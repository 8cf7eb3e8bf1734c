/** The GPUs of this node: what their drivers say, who has locked one, and who uses one without that. */
import { uptime } from 'node:os';
import {
  type GpuReading,
  type GpuUsage,
  judgeGpu,
  type OwnGpu,
  parseGpuLocks,
} from '../core/gpus.ts';
import { watchNvidia } from './nvidia.ts';
import type { DshdOptions } from './options.ts';
import { listNames, readLink, readText } from '../system/read-files.ts';

export interface GpuWatcher {
  read(): readonly OwnGpu[];
  close(): void;
}

export function watchGpus(options: Pick<DshdOptions, 'procfs' | 'sysfs'>): GpuWatcher {
  const { procfs, sysfs } = options;
  const nvidia = watchNvidia(process.env, sysfs);
  const readAmd = watchAmd(sysfs);
  const users = createUserNames(procfs);
  return {
    read() {
      const readings = [...nvidia.readings(), ...readAmd()];
      if (readings.length === 0) return [];
      const usage: GpuUsage = {
        locks: parseGpuLocks(readText(`${procfs}/net/unix`) ?? ''),
        processes: nvidia.processes(),
        uptimeSeconds: Math.floor(uptime()),
        nameUser: users.ofUser,
        userOf: users.ofProcess,
        isBelow: createAncestry(procfs),
      };
      return readings.map((reading) => judgeGpu(reading, usage));
    },
    close: nvidia.close,
  };
}

/** For one moment: it reads each process once. */
function createAncestry(procfs: string): GpuUsage['isBelow'] {
  const lines = new Map<number, readonly number[]>([[0, []]]);
  function listAncestors(pid: number): readonly number[] {
    if (!lines.has(pid)) {
      const parent = /^PPid:\s+(\d+)/m.exec(readText(`${procfs}/${pid}/status`) ?? '')?.[1];
      lines.set(pid, [pid, ...listAncestors(Number(parent ?? 0))]);
    }
    return lines.get(pid)!;
  }
  return (pid, ancestor) => listAncestors(pid).includes(ancestor);
}

interface UserNames {
  ofUser(uid: number): string;
  ofProcess(pid: number): string;
}

/** New users appear after this time. */
const KEEP_MS = 60_000;

/** Names users for display. Users that only a directory server knows appear with their numbers. */
function createUserNames(procfs: string): UserNames {
  let names = new Map<number, string>();
  let readMs = -Infinity;

  function ofUser(uid: number): string {
    if (performance.now() - readMs > KEEP_MS) {
      names = readNames();
      readMs = performance.now();
    }
    return names.get(uid) ?? String(uid);
  }

  return {
    ofUser,
    ofProcess(pid) {
      const uid = /^Uid:\s+(\d+)/m.exec(readText(`${procfs}/${pid}/status`) ?? '')?.[1];
      return uid === undefined ? '' : ofUser(Number(uid));
    },
  };
}

function readNames(): Map<number, string> {
  const rows = (readText('/etc/passwd') ?? '').split('\n').map((row) => row.split(':'));
  return new Map(rows.map(([name = '', , uid]) => [Number(uid), name]));
}

const AMD_VENDOR = '0x1002';
/** The GPU inside a processor has less memory of its own. */
const BYTES_MIN = 2 ** 31;

/** AMD's GPUs need no tool: sysfs has all. None is added to a running machine, so this looks for them once. */
function watchAmd(sysfs: string): () => readonly GpuReading[] {
  const cards = listCards(`${sysfs}/class/drm`);
  return () => cards.map(readCard);
}

interface Card {
  readonly device: string;
  /** The PCI address, such as 0000:62:00.0; it gives the order in which programs count. */
  readonly address: string;
}

function listCards(drm: string): readonly Card[] {
  return listNames(drm)
    .filter((name) => /^card\d+$/.test(name))
    .map((name) => {
      const device = `${drm}/${name}/device`;
      return { device, address: readLink(device)?.split('/').at(-1) ?? name };
    })
    .filter(({ device }) => readText(`${device}/vendor`)?.trim() === AMD_VENDOR)
    .filter(({ device }) => Number(readText(`${device}/mem_info_vram_total`)) >= BYTES_MIN)
    .toSorted((a, b) => (a.address < b.address ? -1 : 1));
}

function readCard({ device, address }: Card, index: number): GpuReading {
  const busyPercent = readText(`${device}/gpu_busy_percent`);
  return {
    index,
    id: address,
    kind: 'amd',
    model: readText(`${device}/product_name`)?.trim() || 'AMD GPU',
    totalBytes: Number(readText(`${device}/mem_info_vram_total`)),
    usedBytes: Number(readText(`${device}/mem_info_vram_used`)),
    ...(busyPercent !== undefined && { busyShare: Number(busyPercent) / 100 }),
    isUnusable: false,
  };
}
