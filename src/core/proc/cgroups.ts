/**
 * Determines the CPU and memory limits that cgroups v1 and v2 impose on a process.
 *
 * /proc/self/cgroup names the process's group, and /proc/self/mountinfo says where groups are
 * mounted. The cases are:
 *
 *     host            group /user.slice/a.scope, mounted from the root `/`
 *     namespace       group `/`, mounted from `/`: the mount is the container's own group
 *     docker v1       group /docker/ID, and the same /docker/ID is mounted
 *     foreign mount   group `/`, mounted from `/../..`: a container sees the host's mount
 *
 * Hybrid hosts have v1 hierarchies for `cpu` and `memory`, next to a v2 mount without those
 * controllers.
 *
 * @see cgroups(7), cgroup_namespaces(7).
 */
import { findNamedNumber, type HostMemory, parseNumber, parsePressure } from './proc-files.ts';

/**
 * For each hierarchy, the directory of a process's cgroup, followed by the directories of that
 * cgroup's ancestors.
 */
interface CgroupPaths {
  readonly unified: readonly string[];
  readonly cpu: readonly string[];
  readonly memory: readonly string[];
}

/** The unified hierarchy of cgroup v2, or one v1 controller. */
type Hierarchy = keyof CgroupPaths;

/**
 * Finds a process's cgroup directories from its /proc/PID/cgroup and mountinfo. A hierarchy that
 * cannot be located gets an empty list.
 *
 * @param sysfs The directory to substitute for /sys in mount points.
 */
export function locateCgroups(
  cgroupText: string,
  mountinfoText: string,
  sysfs: string,
): CgroupPaths {
  const mounts = parseMounts(mountinfoText, sysfs);
  const groups = parseMembership(cgroupText);
  const locate = (hierarchy: Hierarchy): string[] =>
    findDirectories(
      groups.get(hierarchy),
      mounts.filter((mount) => mount.hierarchies.includes(hierarchy)),
    );
  return { unified: locate('unified'), cpu: locate('cpu'), memory: locate('memory') };
}

interface CgroupMount {
  readonly hierarchies: readonly Hierarchy[];
  /** The group that appears at the mount point. */
  readonly root: string;
  readonly mountPoint: string;
}

/**
 * Parses mountinfo lines such as `35 31 0:32 / /sys/fs/cgroup/memory rw shared:9 - cgroup cgroup
 * rw,memory`.
 */
function parseMounts(text: string, sysfs: string): CgroupMount[] {
  return text.split('\n').flatMap((line) => {
    const [mount, filesystem] = line.split(' - ', 2);
    const [, , , root, mountPoint] = mount!.split(' ');
    const [type, , options = ''] = filesystem?.split(' ') ?? [];
    if (!root?.startsWith('/') || !mountPoint?.startsWith('/')) return [];
    if (type !== 'cgroup' && type !== 'cgroup2') return [];
    const hierarchies = type === 'cgroup2' ? ['unified' as const] : parseControllers(options);
    const path = unescapePath(mountPoint).replace(/^\/sys\//, () => `${sysfs}/`);
    return [{ hierarchies, root: unescapePath(root), mountPoint: path }];
  });
}

/** Parses `ID:CONTROLLER,CONTROLLER:PATH` lines. The v2 line has no controllers. */
function parseMembership(text: string): Map<Hierarchy, string> {
  const groups = new Map<Hierarchy, string>();
  for (const line of text.split('\n')) {
    const [, controllers, group] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (controllers === undefined || group === undefined) continue;
    const hierarchies = controllers === '' ? ['unified' as const] : parseControllers(controllers);
    for (const hierarchy of hierarchies) groups.set(hierarchy, group);
  }
  return groups;
}

function parseControllers(list: string): ('cpu' | 'memory')[] {
  return list.split(',').filter((name) => name === 'cpu' || name === 'memory');
}

function findDirectories(group: string | undefined, mounts: readonly CgroupMount[]): string[] {
  if (group === undefined || mounts.length === 0) return [];
  // The mount with the shortest root exposes the most ancestors.
  const mount = mounts
    .filter(({ root }) => isWithin(group, root))
    .sort((one, other) => one.root.length - other.root.length)[0];
  // The process's own group is not below any mount (the "foreign mount" case above). Use the group
  // at the mount point instead, because its limits apply to all groups below it.
  if (!mount) return [mounts[0]!.mountPoint];
  const directories = [mount.mountPoint];
  for (const name of group.slice(mount.root.length).split('/')) {
    if (name !== '') directories.unshift(`${directories[0]!}/${name}`);
  }
  return directories;
}

function isWithin(group: string, root: string): boolean {
  if (group.split('/').includes('..')) return false;
  return root === '/' || group === root || group.startsWith(`${root}/`);
}

/** Decodes the octal escapes that mountinfo uses for spaces and some other characters. */
export function unescapePath(path: string): string {
  return path.replace(/\\([0-7]{3})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 8)),
  );
}

/**
 * Returns a file's contents, or undefined if it is missing or unreadable. A missing limit file
 * means that there is no limit.
 */
type ReadText = (path: string) => string | undefined;

/** A cgroup whose memory limit is below the host's memory. */
export interface MemoryGroup {
  readonly directory: string;
  readonly version: 1 | 2;
  readonly limitBytes: number;
}

interface MemoryUsage {
  readonly limitBytes: number;
  /** The memory in use, excluding the caches that the kernel can reclaim. */
  readonly usedBytes: number;
  /** The group's memory pressure from 0 to 1, as `parsePressure` returns it. */
  readonly pressure: number;
}

/**
 * Returns the lowest CPU quota of the process's groups, in CPUs, or Infinity if none has a quota.
 */
export function readCpuQuota(read: ReadText, paths: CgroupPaths): number {
  const unified = paths.unified.map((directory) => parseCpuMax(read(`${directory}/cpu.max`)));
  const cpu = paths.cpu.map((directory) =>
    quotaToCpus(read(`${directory}/cpu.cfs_quota_us`), read(`${directory}/cpu.cfs_period_us`)),
  );
  return Math.min(...unified, ...cpu, Infinity);
}

/**
 * Returns the groups whose memory limit is below `totalBytes`, the host's memory. This omits
 * unlimited v1 groups, which report a kernel-dependent number near 2^63.
 */
export function findMemoryGroups(
  read: ReadText,
  paths: CgroupPaths,
  totalBytes: number,
): MemoryGroup[] {
  const readGroups = (directories: readonly string[], version: 1 | 2, limitFile: string) =>
    directories.map((directory) => ({
      directory,
      version,
      limitBytes: parseBytes(read(`${directory}/${limitFile}`)),
    }));
  return [
    ...readGroups(paths.unified, 2, 'memory.max'),
    ...readGroups(paths.memory, 1, 'memory.limit_in_bytes'),
  ].filter((group) => group.limitBytes > 0 && group.limitBytes < totalBytes);
}

/** Reads a group's memory usage and pressure. A missing file counts as 0. */
export function readMemoryUsage(read: ReadText, group: MemoryGroup): MemoryUsage {
  const files = memoryFiles[group.version];
  const used = parseBytes(read(`${group.directory}/${files.usage}`), 0);
  const stat = read(`${group.directory}/memory.stat`) ?? '';
  const cache = files.caches.reduce((sum, key) => sum + (findNamedNumber(stat, key) ?? 0), 0);
  const pressure = parsePressure(read(`${group.directory}/memory.pressure`) ?? '') ?? 0;
  return { limitBytes: group.limitBytes, usedBytes: Math.max(0, used - cache), pressure };
}

/**
 * For each cgroup version: the file that holds the memory usage, and the memory.stat keys of the
 * reclaimable caches. A page that was read twice is active, and stays so until memory is short. A tmpfs
 * is in neither list. In v1, only the `total_` keys include child groups. In v2, all keys do.
 */
const memoryFiles = {
  1: { usage: 'memory.usage_in_bytes', caches: ['total_inactive_file ', 'total_active_file '] },
  2: { usage: 'memory.current', caches: ['inactive_file ', 'active_file ', 'slab_reclaimable '] },
} as const;

/** Parses cpu.max: `50000 100000` is half a CPU, and `max 100000` is unlimited. */
function parseCpuMax(text: string | undefined): number {
  const [quota, period] = text?.trim().split(' ') ?? [];
  return quotaToCpus(quota, period);
}

const DEFAULT_PERIOD_US = 100_000;

/**
 * Converts a quota to a number of CPUs, or to Infinity if the quota is unlimited (`max` in v2, -1
 * in v1).
 */
function quotaToCpus(quotaUs: string | undefined, periodUs: string | undefined): number {
  const quota = parseNumber(quotaUs?.trim());
  const period = parseNumber(periodUs?.trim()) ?? DEFAULT_PERIOD_US;
  return quota && period ? quota / period : Infinity;
}

function parseBytes(text: string | undefined, fallback = Infinity): number {
  return parseNumber(text?.trim()) ?? fallback;
}

/** The floor for a node's CPU count. Below it, load per CPU would be meaningless. */
export const QUOTA_CPUS_MIN = 0.01;

/**
 * Returns how many CPUs the process can use: the number of CPUs in its affinity mask, or its CPU
 * quota if that is lower. The result may be fractional, but is never 0.
 */
export function effectiveCpus(affinityCpus: number, quotaCpus: number): number {
  return Math.max(QUOTA_CPUS_MIN, Math.min(affinityCpus, quotaCpus));
}

/** The memory that a process can use. */
export interface MemoryCapacity {
  readonly totalBytes: number;
  readonly freeBytes: number;
  /**
   * The highest memory pressure among the host and the cgroups that have a memory limit, from 0 to
   * 1.
   */
  readonly memoryPressure: number;
}

/**
 * Returns the memory that the process can use. It compares the host and each cgroup that has a
 * memory limit, and takes the smallest total and the smallest free amount.
 */
export function effectiveMemory(
  host: HostMemory,
  hostPressure: number,
  groups: readonly MemoryUsage[],
): MemoryCapacity {
  const headroom = groups.map(({ limitBytes, usedBytes }) => limitBytes - usedBytes);
  return {
    totalBytes: Math.min(host.totalBytes, ...groups.map(({ limitBytes }) => limitBytes)),
    freeBytes: Math.max(0, Math.min(host.availableBytes, ...headroom)),
    memoryPressure: Math.max(hostPressure, ...groups.map((group) => group.pressure)),
  };
}
