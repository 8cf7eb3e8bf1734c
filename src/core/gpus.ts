/**
 * The GPU model: classifies a node's GPUs from the driver's readings and the locks that jobs hold
 * on them (`GpuLock`), and builds a job's GPU environment variables.
 */
import * as v from 'valibot';
import { GPU_LOCK_PREFIX } from './names.ts';
import { exactOptionalField, type Infer, nonNegative, unsigned } from './schema.ts';

/** The state of a GPU on any node. */
export type Gpu = Infer<typeof gpuSchema>;
/** A GPU of the local node. Only these have an `id`, which is a UUID or a PCI address. */
export type LocalGpu = Gpu & { readonly id: string };
/** A GPU, or a share of one, that is assigned to a job. */
export type GrantedGpu = Infer<typeof grantedGpuSchema>;

/** The states of a GPU. The order is part of the wire format (`wire/gpu-list.ts`). */
export const gpuStates = [
  'free',
  'allocated',
  'used',
  'unusable',
  'unresponsive',
  'shared',
] as const;
const gpuKind = v.picklist(['nvidia', 'amd']);

/** The JSON representation of a GPU. */
export const gpuSchema = v.pipe(
  v.object({
    index: v.pipe(
      unsigned,
      v.description('GPU index, as in CUDA_VISIBLE_DEVICES or ROCR_VISIBLE_DEVICES.'),
    ),
    kind: gpuKind,
    model: v.string(),
    totalBytes: v.pipe(v.number(), v.description('Total memory; 0 for unified memory.')),
    usedBytes: v.number(),
    reservedBytes: v.pipe(
      v.number(),
      v.description(
        'Memory reserved by the jobs that share the GPU, or their usage if that is higher.',
      ),
    ),
    externalBytes: v.pipe(v.number(), v.description('Memory used by programs outside dsh.')),
    utilization: exactOptionalField(
      nonNegative,
      'Utilization in the last second, from 0 to 1, if known.',
    ),
    state: v.pipe(
      v.picklist(gpuStates),
      v.description(
        'allocated: to one dsh job. shared: by dsh jobs. used: by another program. unusable: ' +
          'partitioned (MIG) or needs a reset. unresponsive: the driver does not respond.',
      ),
    ),
    user: v.pipe(
      v.string(),
      v.description('Comma-separated user names, with ? for further, unknown users; may be empty.'),
    ),
    heldSeconds: v.pipe(v.number(), v.description('Time since the oldest job locked the GPU.')),
    id: exactOptionalField(v.string(), "UUID or PCI address; only for the daemon's own node."),
  }),
  v.description('A GPU of a node.'),
  v.metadata({ ref: 'Gpu' }),
);

/** The JSON representation of a `GrantedGpu`. */
export const grantedGpuSchema = v.object({
  index: unsigned,
  kind: gpuKind,
  id: v.string(),
  /**
   * The job's share and the GPU's total memory, both multiples of 1 MiB. Absent if the job gets the
   * whole GPU.
   */
  share: v.exactOptional(v.object({ bytes: nonNegative, capacityBytes: nonNegative })),
});

/** Returns a GPU's name, such as `h2/gpu3`. It must not look like a job ID, such as `h2:3`. */
export function formatGpuName(node: string, index: number): string {
  return `${node}/gpu${index}`;
}

/** Bytes per MiB, the granularity of GPU shares. */
export const MEBIBYTE = 2 ** 20;

/** What the driver reports about a GPU. Values that it does not provide are absent. */
export interface GpuReading
  extends Pick<LocalGpu, 'index' | 'id' | 'kind' | 'model' | 'utilization'> {
  readonly totalBytes?: number;
  readonly usedBytes?: number;
  readonly isUnusable: boolean;
  /** Whether the driver has stopped responding, so the values are stale or absent. */
  readonly isUnresponsive?: boolean;
}

/** A process that uses a GPU, according to the driver. `gpu` is the ID of that GPU. */
export interface GpuProcess {
  readonly gpu: string;
  readonly pid: number;
  readonly usedBytes?: number;
}

/**
 * The memory use below which a GPU counts as idle, because the driver and a desktop's display
 * always use some memory.
 */
const IDLE_GPU_BYTES = 2 * 2 ** 30;
/**
 * The memory use above which a single process makes a GPU count as used. Desktop programs use less.
 */
const LARGE_PROCESS_BYTES = 100 * 2 ** 20;

/** What the node knows about GPU use, in addition to the driver's readings. */
export interface GpuUsage {
  readonly locks: readonly GpuLock[];
  readonly processes: readonly GpuProcess[];
  readonly uptimeSeconds: number;
  getUserName(uid: number): string;
  getProcessOwner(pid: number): string;
  isDescendant(pid: number, ancestor: number): boolean;
}

/**
 * Derives a GPU's state and memory accounting from the driver's reading and the node's locks.
 *
 * Utilization is ignored, because some idle GPUs report 100%. Memory that the driver attributes to
 * no process counts as used outside dsh.
 */
export function classifyGpu(reading: GpuReading, usage: GpuUsage): LocalGpu {
  const { isUnusable: _, isUnresponsive: __, totalBytes = 0, usedBytes = 0, ...others } = reading;
  const locks = usage.locks.filter(({ gpu }) => gpu === reading.id);
  const processes = usage.processes.filter(({ gpu }) => gpu === reading.id);
  const bytesPerJob = locks.map((lock) => {
    const jobProcesses = processes.filter(({ pid }) => usage.isDescendant(pid, lock.pid));
    return sum(jobProcesses.map((each) => each.usedBytes ?? 0));
  });
  const externalUsers = listExternalUsers(usedBytes, processes, usage);
  const users = locks.length > 0 ? locks.map(({ uid }) => usage.getUserName(uid)) : externalUsers;
  return {
    ...others,
    totalBytes,
    usedBytes,
    reservedBytes: sum(locks.map(({ shareBytes }, at) => Math.max(shareBytes, bytesPerJob[at]!))),
    externalBytes: Math.max(0, usedBytes - sum(bytesPerJob)),
    state: deriveState(reading, locks, externalUsers.length > 0),
    user: describeUsers(users),
    heldSeconds: Math.max(0, ...locks.map((lock) => usage.uptimeSeconds - lock.sinceSeconds)),
  };
}

/** Returns the owner of each large process, and an empty name for memory that no process explains. */
function listExternalUsers(
  usedBytes: number,
  processes: readonly GpuProcess[],
  usage: GpuUsage,
): string[] {
  const getBytes = (each: GpuProcess): number => each.usedBytes ?? Infinity;
  const owners = processes
    .filter((each) => getBytes(each) > LARGE_PROCESS_BYTES)
    .map(({ pid }) => usage.getProcessOwner(pid));
  const unexplainedBytes = usedBytes - (owners.length > 0 ? sum(processes.map(getBytes)) : 0);
  return unexplainedBytes >= IDLE_GPU_BYTES ? [...owners, ''] : owners;
}

function deriveState(
  { isUnresponsive, isUnusable }: GpuReading,
  locks: readonly GpuLock[],
  isInUse: boolean,
): Gpu['state'] {
  if (locks.some(({ shareBytes }) => shareBytes === 0)) return 'allocated';
  if (isUnresponsive) return 'unresponsive';
  if (isUnusable) return 'unusable';
  if (locks.length > 0) return 'shared';
  return isInUse ? 'used' : 'free';
}

/** Joins user names. An unknown user next to known ones is `?`, or the GPU would seem to be theirs alone. */
function describeUsers(names: readonly string[]): string {
  const known = [...new Set(names.filter(Boolean))].toSorted();
  return (known.length > 0 && names.includes('') ? [...known, '?'] : known).join(',');
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, each) => all + each, 0);
}

/**
 * Returns whether programs outside dsh use almost none of the GPU's memory, so that the GPU would
 * be free if its dsh jobs finished.
 */
export function hasNoExternalUse({ externalBytes }: Gpu): boolean {
  return externalBytes < IDLE_GPU_BYTES;
}

/** Returns the largest GPU share that a job could reserve now. */
export function shareableBytes({ state, totalBytes, reservedBytes, externalBytes }: Gpu): number {
  const isShareable = state === 'free' || state === 'shared' || state === 'used';
  return isShareable ? Math.max(0, totalBytes - reservedBytes - externalBytes) : 0;
}

/**
 * A job's lock on a whole or fractional GPU.
 *
 * The runner acquires the lock (`native/runner/supervisor/job-locks.c`), and the kernel releases it when the job
 * exits. A GPU is therefore never allocated twice or leaked, whatever happens to daemons, agents
 * and connections.
 */
export interface GpuLock {
  readonly gpu: string;
  /** The reserved memory, or 0 for the whole GPU. */
  readonly shareBytes: number;
  readonly uid: number;
  /** The process from which the job's processes descend. */
  readonly pid: number;
  /** When the lock was acquired, in seconds since boot. */
  readonly sinceSeconds: number;
}

/** Formats the lock that the runner must acquire as `ID/SHARE/CAPACITY`, with sizes in MiB. */
export function formatGpuLock({ id, share = { bytes: 0, capacityBytes: 0 } }: GrantedGpu): string {
  return `${id}/${share.bytes / MEBIBYTE}/${share.capacityBytes / MEBIBYTE}`;
}

/** Parses the GPU locks in /proc/net/unix, where each appears as an abstract socket name. */
export function parseGpuLocks(text: string): GpuLock[] {
  // A name has the form `@dsh-gpu/ID/SHARE/UID/PID/SINCE`.
  const lockPattern = new RegExp(String.raw`@${GPU_LOCK_PREFIX}[^/\n]+(/\d{1,10}){4}$`, 'gm');
  const names = text.match(lockPattern) ?? [];
  // The file may change while it is read, in which case a line can appear twice.
  return [...new Set(names)].map((name) => {
    const [, gpu = '', ...numbers] = name.split('/');
    const [share = 0, uid = 0, pid = 0, sinceSeconds = 0] = numbers.map(Number);
    return { gpu, shareBytes: share * MEBIBYTE, uid, pid, sinceSeconds };
  });
}

/** Returns the `NAME=value` variables that restrict programs and containers to the granted GPUs. */
export function gpuEnvironment(granted: readonly GrantedGpu[]): string[] {
  const gpus = granted.toSorted((a, b) => a.index - b.index);
  const { kind = 'nvidia', share } = gpus[0] ?? {};
  const indexes = gpus.map(({ index }) => index);
  const forContainers =
    kind === 'amd'
      ? `AMD_VISIBLE_DEVICES=${indexes.join(',')}`
      : `NVIDIA_VISIBLE_DEVICES=${gpus.map(({ id }) => id).join(',')}`;
  // By default, JAX and TensorFlow allocate most of the GPU's memory at startup.
  const noPreallocation = share
    ? ['XLA_PYTHON_CLIENT_PREALLOCATE=false', 'TF_FORCE_GPU_ALLOW_GROWTH=true']
    : [];
  return [...restrictToGpus(kind, indexes), forContainers, ...noPreallocation];
}

/** The conventional value for no GPU. Scripts often treat an empty variable as unset. */
const NO_DEVICES = '-1';

/**
 * Returns the `NAME=value` variables that restrict programs to some GPUs, or to none. Programs get
 * indexes rather than UUIDs, because some parse the values as numbers.
 */
export function restrictToGpus(kind: Gpu['kind'], indexes: readonly number[]): string[] {
  const devices = indexes.join(',') || NO_DEVICES;
  if (kind !== 'amd') return ['CUDA_DEVICE_ORDER=PCI_BUS_ID', `CUDA_VISIBLE_DEVICES=${devices}`];
  // HIP filters the GPUs after ROCR has done so. HIP's indexes therefore refer to positions in the
  // list that ROCR leaves visible.
  const positions = indexes.map((_, position) => position).join(',') || NO_DEVICES;
  return [
    `ROCR_VISIBLE_DEVICES=${devices}`,
    `HIP_VISIBLE_DEVICES=${positions}`,
    `CUDA_VISIBLE_DEVICES=${positions}`,
  ];
}
