/** CPU quotas for the hosts of a netns lab: each host has a cgroup below the lab's own. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import { placeCgroups } from '../../src/core/proc/cgroups.ts';
import { waitUntil } from './wait.ts';

export interface CgroupRoot {
  readonly version: 1 | 2;
  /** Where the hierarchy with the CPU controller is mounted. */
  readonly directory: string;
}

/** Makes the groups; returns a function that gives the files to which a host's processes are added. */
export function createQuotas(
  labDirectory: string,
  names: readonly string[],
  percent: number,
): (name: string) => readonly string[] {
  const [root, ...others] = findCgroupRoots();
  if (!root) {
    throw new Error('no cgroup hierarchy with the CPU controller is mounted: leave out the quota');
  }
  const labs = [root, ...others].map((each) => labGroup(each, labDirectory));
  const [lab] = labs;
  for (const each of labs) {
    mkdirSync(each);
    for (const name of names) mkdirSync(`${each}/${name}`);
  }
  // In v2, a child group has a controller only if its parent enables it; v1 needs no such step.
  if (root.version === 2) {
    for (const directory of [root.directory, lab]) {
      writeFileSync(`${directory}/cgroup.subtree_control`, '+cpu');
    }
  }
  for (const name of names) {
    for (const [file, value] of quotaFiles(root.version, percent)) {
      writeFileSync(`${lab}/${name}/${file}`, value);
    }
  }
  return (name) => labs.map((each) => `${each}/${name}/cgroup.procs`);
}

export interface HostUsage {
  /** CPU time of all that has run there, in milliseconds. */
  readonly cpuMs: number;
  /** The processes that are there now. */
  readonly pids: readonly number[];
}

/** What a host with a quota uses. */
export function readUsage(labDirectory: string, name: string): HostUsage {
  const root = findCgroupRoots().find(({ version }) => version === 2);
  if (!root) throw new Error('no cgroup hierarchy of version 2 is mounted, which counts CPU time');
  const group = `${labGroup(root, labDirectory)}/${name}`;
  const [, cpuUs] = /^usage_usec (\d+)$/m.exec(readFileSync(`${group}/cpu.stat`, 'utf8')) ?? [];
  const pids = readFileSync(`${group}/cgroup.procs`, 'utf8').split('\n').filter(Boolean);
  return { cpuMs: Number(cpuUs) / 1_000, pids: pids.map(Number) };
}

/** Removes the groups of a lab whose processes have all ended. Does nothing if there are none. */
export async function removeQuotas(labDirectory: string): Promise<void> {
  for (const root of findCgroupRoots()) {
    const lab = labGroup(root, labDirectory);
    if (!existsSync(lab)) continue;
    const groups = readdirSync(lab, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    for (const { name } of groups) await removeGroup(`${lab}/${name}`);
    await removeGroup(lab);
  }
}

/** The files to write in a group; 100 percent is one CPU. */
export function quotaFiles(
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

/** The kernel's default. The kernel rejects quotas below a hundredth of it. */
const PERIOD_US = 100_000;

/** The first one limits; on a machine with both versions, the second one counts. */
function findCgroupRoots(): readonly CgroupRoot[] {
  const read = (name: string): string => readFileSync(`/proc/self/${name}`, 'utf8');
  const places = placeCgroups(read('cgroup'), read('mountinfo'), '/sys');
  const versions = { 1: places.cpu, 2: places.unified } as const;
  return ([1, 2] as const).flatMap((version) => {
    const directory = versions[version].at(-1);
    return directory === undefined ? [] : [{ version, directory }];
  });
}

/** The name depends only on the lab's directory, so the group is found even after its starter crashed. */
function labGroup(root: CgroupRoot, labDirectory: string): string {
  return `${root.directory}/${labDirectory.replace(/^\//, '').replaceAll('/', '-')}`;
}

/** For a moment, a group still counts processes that have ended. */
function removeGroup(directory: string): Promise<void> {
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
