/**
 * What this node has and how busy it is, from /proc and the cgroups.
 *
 * If a file lacks a value, a fallback is used, so that a sample is always complete:
 *
 *     loadavg            its last values; an error if there were none at the start
 *     meminfo            its last values; at first those of node:os
 *     self/status        the CPUs that the system grants this process
 *     self/cgroup, self/mountinfo, files of a cgroup      no limit
 *     pressure/memory    no pressure (a kernel without PSI, or with psi=0)
 *
 * The limits are those of the daemon's own process. So it must run in the same container as the
 * jobs, and without limits of its own (CPUQuota=, MemoryMax=).
 */
import { readFileSync } from 'node:fs';
import { availableParallelism, freemem, totalmem } from 'node:os';
import { performance } from 'node:perf_hooks';
import type { Measurement } from '../core/daemon-state.ts';
import {
  combineCpus,
  combineMemory,
  findMemoryGroups,
  type MemoryGroup,
  placeCgroups,
  readMemoryUsage,
  readQuota,
} from '../core/proc/cgroups.ts';
import {
  type HostMemory,
  type LoadAverage,
  parseAffinity,
  parseLoadavg,
  parseMeminfo,
  parsePressure,
  parseTaskStat,
  type TaskStat,
} from '../core/proc/proc-files.ts';
import { listNumbers, readLink, readText } from '../system/read-files.ts';

export interface Measurer {
  /** Cheap enough for five calls a second: it reads memory every second, and limits every ten. */
  sample(): Measurement;
}

interface MeasurerOptions {
  /** Where proc is mounted, usually /proc. */
  readonly procfs: string;
  /** Replaces /sys in the mount points of the cgroups; usually /sys itself. */
  readonly sysfs: string;
  /** A clock that never goes back; default: the system's. */
  readonly nowMs?: () => number;
}

/** Throws an `Error` of one line if `procfs` is not a proc file system. */
export function createMeasurer(options: MeasurerOptions): Measurer {
  const { procfs, sysfs, nowMs = () => performance.now() } = options;
  let load = readFirstLoad(procfs);
  let host: HostMemory = { totalBytes: totalmem(), availableBytes: freemem() };

  function readHostMemory(): HostMemory {
    host = parseMeminfo(readText(`${procfs}/meminfo`) ?? '') ?? host;
    return host;
  }

  const limits = keepFor(LIMITS_MS, nowMs, () =>
    readLimits(procfs, sysfs, readHostMemory().totalBytes),
  );
  const memory = keepFor(MEMORY_MS, nowMs, () =>
    combineMemory(
      readHostMemory(),
      parsePressure(readText(`${procfs}/pressure/memory`) ?? '') ?? 0,
      limits().memoryGroups.map((group) => readMemoryUsage(readText, group)),
    ),
  );
  const countRunnable = isOwnPidNamespace(procfs) ? createTaskCounter(procfs, nowMs) : undefined;

  return {
    sample() {
      load = parseLoadavg(readText(`${procfs}/loadavg`) ?? '') ?? load;
      return {
        // loadavg also counts this process, since it runs while it reads the file.
        runnable: countRunnable ? countRunnable() : Math.max(0, load.runnable - 1),
        loadavg: load.oneMinute,
        cpus: limits().cpus,
        ...memory(),
      };
    },
  };
}

const MEMORY_MS = 1000;
const LIMITS_MS = 10_000;

function readFirstLoad(procfs: string): LoadAverage {
  const path = `${procfs}/loadavg`;
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new Error(`cannot read ${path} (${code}): --path.procfs must name a mounted /proc`, {
      cause: error,
    });
  }
  const load = parseLoadavg(text);
  if (load) return load;
  const line = JSON.stringify(text.slice(0, 60));
  throw new Error(`${path}: expected a line such as "0.20 0.18 0.12 1/80 11206", not ${line}`);
}

interface Limits {
  readonly cpus: number;
  readonly memoryGroups: readonly MemoryGroup[];
}

function readLimits(procfs: string, sysfs: string, totalBytes: number): Limits {
  const places = placeCgroups(
    readText(`${procfs}/self/cgroup`) ?? '',
    readText(`${procfs}/self/mountinfo`) ?? '',
    sysfs,
  );
  const affinity = parseAffinity(readText(`${procfs}/self/status`) ?? '');
  return {
    cpus: combineCpus(affinity ?? availableParallelism(), readQuota(readText, places)),
    memoryGroups: findMemoryGroups(readText, places, totalBytes),
  };
}

/** Computes a value on demand, and keeps it for `keepMs`. */
function keepFor<T>(keepMs: number, nowMs: () => number, compute: () => T): () => T {
  let value: T;
  let dueMs = -Infinity;
  return () => {
    const now = nowMs();
    if (now >= dueMs) {
      dueMs = now + keepMs;
      value = compute();
    }
    return value;
  };
}

/** Whether procfs shows a pid namespace other than the machine's initial one. */
function isOwnPidNamespace(procfs: string): boolean {
  const namespace = readLink(`${procfs}/self/ns/pid`);
  return namespace !== undefined && namespace !== FIRST_PID_NAMESPACE;
}

/**
 * Counts runnable threads in a pid namespace. There /proc/loadavg still counts those of the whole
 * machine, so this counts the threads in procfs one by one.
 *
 * Only state R counts, as in field 4 of loadavg, which is the kernel's nr_running(). The load
 * averages also include uninterruptible (D) threads. Those wait for a disk or an NFS server, not
 * for a CPU, and a server that is down would make every node look busy.
 *
 * Returns a function that does not count the daemon's own threads.
 */
function createTaskCounter(procfs: string, nowMs: () => number): () => number {
  let runnable = 0;
  let dueMs = -Infinity;
  return () => {
    if (nowMs() < dueMs) return runnable;
    const count = countTasks(procfs);
    dueMs = nowMs() + count.tasks * PAUSE_MS_PER_TASK;
    runnable = count.runnable;
    return runnable;
  };
}

/** PROC_PID_INIT_INO in the kernel's include/linux/proc_ns.h, which is part of its interface. */
const FIRST_PID_NAMESPACE = 'pid:[4026531836]';

/**
 * Limits a scan to about 8 ms, since a peer waits at most 20 ms for the answer to its probe. The
 * scan starts with the newest processes, since the jobs are among them.
 */
const TASKS_MAX = 500;

/**
 * Reading a thread takes about 15 us (Node 20, Linux 6.18, 2026), so this pause keeps the scans
 * below 0.5 % of a core. It depends on the count, not on the time of the scan. On a busy machine a
 * scan can take very long, just when the result matters.
 */
const PAUSE_MS_PER_TASK = 3;

function countTasks(procfs: string): { tasks: number; runnable: number } {
  let tasks = 0;
  let runnable = 0;
  for (const { state } of readTasks(procfs)) {
    tasks += 1;
    if (state === 'R') runnable += 1;
    if (tasks === TASKS_MAX) break;
  }
  return { tasks, runnable };
}

function* readTasks(procfs: string): Generator<TaskStat> {
  // Not process.pid, since the procfs may show another pid namespace, where this process has
  // another id.
  const self = readLink(`${procfs}/self`);
  for (const pid of listNumbers(procfs).reverse()) {
    const leader = pid === self ? undefined : readTask(`${procfs}/${pid}`);
    if (!leader) continue;
    yield leader;
    if (leader.threads > 1) yield* readThreads(procfs, pid);
  }
}

function* readThreads(procfs: string, pid: string): Generator<TaskStat> {
  for (const thread of listNumbers(`${procfs}/${pid}/task`)) {
    const task = thread === pid ? undefined : readTask(`${procfs}/${pid}/task/${thread}`);
    if (task) yield task;
  }
}

function readTask(directory: string): TaskStat | undefined {
  return parseTaskStat(readText(`${directory}/stat`) ?? '');
}
