/**
 * Limits and measures the CPU time of each host in a lab (a simulated cluster). This applies to
 * labs whose hosts are network namespaces; see `netns.ts`. Each host has a cgroup, which is a child
 * of the lab's cgroup.
 */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import { locateCgroups } from '../../src/core/proc/cgroups.ts';
import { waitUntil } from './wait.ts';

/** A mounted cgroup hierarchy. */
export interface CgroupRoot {
  readonly version: 1 | 2;
  /** The mount point. */
  readonly directory: string;
}

/** A percentage of one CPU: the same for all hosts, or one for each. */
export type Quota = number | readonly number[];

/**
 * Creates a cgroup for each host, limited to `percent` of one CPU.
 *
 * @returns A function that lists the `cgroup.procs` files to which a host's processes must be
 *   added.
 * @throws If no hierarchy has the CPU controller.
 */
export function createQuotas(
  labDirectory: string,
  names: readonly string[],
  percent: Quota,
): (name: string) => readonly string[] {
  const [quotaRoot, ...otherRoots] = findCgroupRoots();
  if (!quotaRoot) {
    throw new Error('no cgroup hierarchy with the CPU controller is mounted: omit the quota');
  }

  const labCgroups = [quotaRoot, ...otherRoots].map((each) => labCgroupPath(each, labDirectory));
  const [quotaCgroup] = labCgroups;
  for (const each of labCgroups) {
    mkdirSync(each);
    for (const name of names) mkdirSync(`${each}/${name}`);
  }

  // In v2, a child group has a controller only if its parent enables it; v1 needs no such step.
  if (quotaRoot.version === 2) {
    for (const directory of [quotaRoot.directory, quotaCgroup]) {
      writeFileSync(`${directory}/cgroup.subtree_control`, '+cpu');
    }
  }
  for (const name of names) {
    const hostPercent = typeof percent === 'number' ? percent : percent[names.indexOf(name)]!;
    for (const [file, value] of quotaSettings(quotaRoot.version, hostPercent)) {
      writeFileSync(`${quotaCgroup}/${name}/${file}`, value);
    }
  }
  return (name) => labCgroups.map((each) => `${each}/${name}/cgroup.procs`);
}

/** The resource usage of one host. */
export interface HostUsage {
  /** The CPU time of all processes that have ever run on the host. */
  readonly cpuMs: number;
  /** The host's current processes. */
  readonly pids: readonly number[];
}

/**
 * Reads the usage of a host that has a quota.
 *
 * @throws If cgroup v2 is not mounted.
 */
export function readHostUsage(labDirectory: string, name: string): HostUsage {
  const root = findCgroupRoots().find(({ version }) => version === 2);
  if (!root) throw new Error('cannot measure CPU time: cgroup v2 is not mounted');
  const hostCgroup = `${labCgroupPath(root, labDirectory)}/${name}`;
  const [, cpuUs] =
    /^usage_usec (\d+)$/m.exec(readFileSync(`${hostCgroup}/cpu.stat`, 'utf8')) ?? [];
  const pids = readFileSync(`${hostCgroup}/cgroup.procs`, 'utf8').split('\n').filter(Boolean);
  return { cpuMs: Number(cpuUs) / 1_000, pids: pids.map(Number) };
}

/** Removes a lab's cgroups, if it has any. All of the lab's processes must have exited. */
export async function removeQuotas(labDirectory: string): Promise<void> {
  for (const root of findCgroupRoots()) {
    const labCgroup = labCgroupPath(root, labDirectory);
    if (!existsSync(labCgroup)) continue;
    const hostCgroups = readdirSync(labCgroup, { withFileTypes: true }).filter((entry) =>
      entry.isDirectory(),
    );
    for (const { name } of hostCgroups) await removeCgroup(`${labCgroup}/${name}`);
    await removeCgroup(labCgroup);
  }
}

/** Returns the control files and values that limit a cgroup to `percent` of one CPU. */
export function quotaSettings(
  version: CgroupRoot['version'],
  percent: number,
): readonly (readonly [file: string, value: string])[] {
  const quotaUs = Math.round((percent / 100) * PERIOD_US);
  if (version === 2) return [['cpu.max', `${quotaUs} ${PERIOD_US}`]];
  return [
    ['cpu.cfs_period_us', `${PERIOD_US}`],
    ['cpu.cfs_quota_us', `${quotaUs}`],
  ];
}

/**
 * The period over which a CPU quota is enforced. The value is the kernel's default. The kernel
 * rejects quotas below 1 % of this period.
 */
const PERIOD_US = 100_000;

/**
 * Returns the mounted cgroup hierarchies. The first one in the list enforces the quota. If both
 * cgroup v1 and v2 are mounted, v1 comes first, and v2 is used only to measure CPU time.
 */
function findCgroupRoots(): readonly CgroupRoot[] {
  const read = (name: string): string => readFileSync(`/proc/self/${name}`, 'utf8');
  const locations = locateCgroups(read('cgroup'), read('mountinfo'), '/sys');
  const directoriesByVersion = { 1: locations.cpu, 2: locations.unified } as const;
  return ([1, 2] as const).flatMap((version) => {
    const directory = directoriesByVersion[version].at(-1);
    return directory === undefined ? [] : [{ version, directory }];
  });
}

/**
 * Returns the path of a lab's cgroup. The path depends only on the lab's directory, so the cgroup
 * can be found even after the process that started the lab has crashed.
 */
function labCgroupPath(root: CgroupRoot, labDirectory: string): string {
  return `${root.directory}/${labDirectory.replace(/^\//, '').replaceAll('/', '-')}`;
}

/**
 * Removes a cgroup. Retries on EBUSY, because a process remains in its cgroup for a moment after it
 * exits.
 */
function removeCgroup(directory: string): Promise<void> {
  return waitUntil(`${directory} to be empty`, () => {
    try {
      rmdirSync(directory);
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EBUSY') return false;
      throw error;
    }
  });
}
