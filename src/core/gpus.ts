/** The GPUs of a node, and whether a job may have them. */
import * as v from 'valibot';
import { type Infer, nonNegative, unsigned } from './schema.ts';

export type Gpu = Infer<typeof gpuSchema>;
/** A GPU of the local node. */
export type OwnGpu = Gpu & { readonly id: string };
/** What a job must know about its GPU. */
export type GrantedGpu = Infer<typeof grantedGpuSchema>;
type GpuKind = Gpu['kind'];

export const gpuStates = ['free', 'taken', 'used', 'unusable', 'silent', 'shared'] as const;
const gpuKind = v.picklist(['nvidia', 'amd']);

export const gpuSchema = v.pipe(
  v.object({
    index: v.pipe(unsigned, v.description('Its number, in the order of PCI addresses.')),
    kind: gpuKind,
    model: v.string(),
    totalBytes: v.pipe(v.number(), v.description('Its memory; 0 if it uses that of the node.')),
    usedBytes: v.number(),
    partBytes: v.pipe(
      v.number(),
      v.description('Memory reserved by the jobs that share it, or used by them if that is more.'),
    ),
    outsideBytes: v.pipe(v.number(), v.description('Memory used by programs outside dsh.')),
    busyShare: v.exactOptional(
      v.pipe(nonNegative, v.description('Utilization in the last second, from 0 to 1, if known.')),
    ),
    state: v.pipe(
      v.picklist(gpuStates),
      v.description(
        'taken: by one dsh job. shared: by dsh jobs. used: by another program. unusable: it is ' +
          'partitioned (MIG) or needs a reset. silent: its driver does not respond.',
      ),
    ),
    user: v.pipe(v.string(), v.description('Its users, separated by commas; may be empty.')),
    heldSeconds: v.pipe(v.number(), v.description('How long its oldest job has had it.')),
    id: v.exactOptional(
      v.pipe(v.string(), v.description("UUID or PCI address; only for the daemon's own node.")),
    ),
  }),
  v.description('A GPU of a node.'),
  v.metadata({ ref: 'Gpu' }),
);

export const grantedGpuSchema = v.object({
  index: unsigned,
  kind: gpuKind,
  id: v.string(),
  /** Both are whole mebibytes. Absent: the job gets the whole GPU. */
  part: v.exactOptional(v.object({ bytes: nonNegative, ofBytes: nonNegative })),
});

export const MEBIBYTE = 2 ** 20;

/** What the driver says of a GPU. An absent value is one that it does not give. */
export interface GpuReading {
  readonly index: number;
  readonly id: string;
  readonly kind: GpuKind;
  readonly model: string;
  readonly totalBytes?: number;
  readonly usedBytes?: number;
  readonly busyShare?: number;
  readonly isUnusable: boolean;
  /** The driver gave these values some time ago, or none at all, and does not answer now. */
  readonly isSilent?: boolean;
}

export interface GpuProcess {
  readonly gpu: string;
  readonly pid: number;
  readonly usedBytes?: number;
}

/** An idle GPU has some memory in use: by its driver, and on a desktop by the screen. */
const IDLE_BYTES = 2 * 2 ** 30;
/** A desktop's programs use less. */
const PROCESS_BYTES = 100 * 2 ** 20;

/** What the node knows besides the driver's readings. */
export interface GpuUsage {
  readonly locks: readonly GpuLock[];
  readonly processes: readonly GpuProcess[];
  readonly uptimeSeconds: number;
  nameUser(uid: number): string;
  userOf(pid: number): string;
  isBelow(pid: number, ancestor: number): boolean;
}

/**
 * What a job may have of this GPU. The share of time in which it computes says nothing: some idle GPUs
 * report 100 %. Memory of which the driver names no process counts as used without dsh.
 */
export function judgeGpu(reading: GpuReading, usage: GpuUsage): OwnGpu {
  const { isUnusable, isSilent = false, totalBytes = 0, usedBytes = 0, ...others } = reading;
  const locks = usage.locks.filter(({ gpu }) => gpu === reading.id);
  const processes = usage.processes.filter(({ gpu }) => gpu === reading.id);
  const bytesOfJobs = locks.map((lock) =>
    sum(processes.map((each) => (usage.isBelow(each.pid, lock.pid) ? (each.usedBytes ?? 0) : 0))),
  );
  const large = processes.find(({ usedBytes: bytes = Infinity }) => bytes > PROCESS_BYTES);
  const states = [
    ['taken', locks.some(({ partBytes }) => partBytes === 0)],
    ['silent', isSilent],
    ['unusable', isUnusable],
    ['shared', locks.length > 0],
    ['used', large !== undefined || usedBytes >= IDLE_BYTES],
  ] as const;
  const holders = new Set(locks.map(({ uid }) => usage.nameUser(uid)));
  return {
    ...others,
    totalBytes,
    usedBytes,
    partBytes: sum(locks.map(({ partBytes }, at) => Math.max(partBytes, bytesOfJobs[at]!))),
    outsideBytes: Math.max(0, usedBytes - sum(bytesOfJobs)),
    state: states.find(([, isSo]) => isSo)?.[0] ?? 'free',
    user: [...holders].toSorted().join(',') || (large ? usage.userOf(large.pid) : ''),
    heldSeconds: Math.max(0, ...locks.map((lock) => usage.uptimeSeconds - lock.sinceSeconds)),
  };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, each) => all + each, 0);
}

/** Whether the GPU would be free if its jobs ended. */
export function hasOnlyJobs({ outsideBytes }: Gpu): boolean {
  return outsideBytes < IDLE_BYTES;
}

/** The largest part that a job can get now. */
export function spareBytes({ state, totalBytes, partBytes, outsideBytes }: Gpu): number {
  const isOpen = state === 'free' || state === 'shared' || state === 'used';
  return isOpen ? Math.max(0, totalBytes - partBytes - outsideBytes) : 0;
}

/**
 * A job has a GPU, or a part of one. The runner takes the lock (`native/runner/gpu-locks.c`), and the kernel frees it
 * when the job has ended. So nothing is given twice and nothing stays taken, whatever happens to daemons,
 * agents and connections.
 */
export interface GpuLock {
  readonly gpu: string;
  /** 0: the whole GPU. */
  readonly partBytes: number;
  readonly uid: number;
  /** The job's processes are below this one. */
  readonly pid: number;
  /** Counted from the boot of the machine. */
  readonly sinceSeconds: number;
}

/** What the runner is to lock: `ID/PART/ALL`, in mebibytes. */
export function formatGpuLock({ id, part = { bytes: 0, ofBytes: 0 } }: GrantedGpu): string {
  return `${id}/${part.bytes / MEBIBYTE}/${part.ofBytes / MEBIBYTE}`;
}

/** Reads /proc/net/unix, where each lock shows as the name of a socket. */
export function parseGpuLocks(text: string): GpuLock[] {
  const names = text.match(/@dsh-gpu\/[^/\n]+(\/\d{1,10}){4}$/gm) ?? [];
  // The list may change while it is read, and then a line may come twice.
  return [...new Set(names)].map((name) => {
    const [, gpu = '', ...numbers] = name.split('/');
    const [part = 0, uid = 0, pid = 0, sinceSeconds = 0] = numbers.map(Number);
    return { gpu, partBytes: part * MEBIBYTE, uid, pid, sinceSeconds };
  });
}

/**
 * The variables by which programs and containers see only their GPUs. Programs get numbers and not ids, since some
 * read them as numbers.
 */
export function gpuVariables(granted: readonly GrantedGpu[]): string[] {
  const gpus = granted.toSorted((a, b) => a.index - b.index);
  const indices = gpus.map(({ index }) => index).join(',');
  // Without these, JAX and TensorFlow take most of the memory at their start.
  const modest = gpus[0]?.part
    ? ['XLA_PYTHON_CLIENT_PREALLOCATE=false', 'TF_FORCE_GPU_ALLOW_GROWTH=true']
    : [];
  if (gpus[0]?.kind !== 'amd') {
    return [
      'CUDA_DEVICE_ORDER=PCI_BUS_ID',
      `CUDA_VISIBLE_DEVICES=${indices}`,
      `NVIDIA_VISIBLE_DEVICES=${gpus.map(({ id }) => id).join(',')}`,
      ...modest,
    ];
  }
  // HIP filters a second time, and counts only the GPUs that are left.
  const all = gpus.map((_, position) => position).join(',');
  return [
    `ROCR_VISIBLE_DEVICES=${indices}`,
    `HIP_VISIBLE_DEVICES=${all}`,
    `CUDA_VISIBLE_DEVICES=${all}`,
    `AMD_VISIBLE_DEVICES=${indices}`,
    ...modest,
  ];
}
