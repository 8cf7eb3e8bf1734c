/**
 * Measures the local node's capacity and load from /proc and the cgroup filesystem.
 *
 * If a file is missing or malformed, these fallbacks keep the sample complete:
 *
 *     loadavg            the previous values; an error if there were none at startup
 *     meminfo            the previous values; initially those of node:os
 *     self/status        the CPUs that the system grants this process
 *     self/cgroup, self/mountinfo, cgroup files           no limit
 *     pressure/memory    no pressure (a kernel without PSI, or with psi=0)
 *
 * CPU and memory limits are read for the daemon's own process. The daemon must therefore run in the
 * same container as the jobs, and without limits of its own (CPUQuota=, MemoryMax=).
 */
import { readFileSync } from 'node:fs';
import { availableParallelism, freemem, totalmem } from 'node:os';
import type { Measurement } from '../../core/state/daemon-state.ts';
import {
  effectiveCpus,
  effectiveMemory,
  findMemoryGroups,
  locateCgroups,
  readMemoryUsage,
  readCpuQuota,
} from '../../core/proc/cgroups.ts';
import {
  type HostMemory,
  type LoadAverage,
  parseAffinityCount,
  parseLoadavg,
  parseMeminfo,
  parsePressure,
  parseTaskStatus,
  type TaskStatus,
} from '../../core/proc/proc-files.ts';
import { orUndefined } from '../../core/result.ts';
import { listNumericNames, readLink, readText } from '../../os/read-files.ts';
import { explainErrors } from '../log.ts';

/** A source of load and memory samples. */
export interface Measurer {
  /**
   * Returns the current load and capacity. This is cheap enough to call five times a second,
   * because memory figures are cached for 1 s, and CPU and memory limits for 10 s.
   */
  sample(): Measurement;
}

interface MeasurerOptions {
  /** The mount point of procfs, usually /proc. */
  readonly procfs: string;
  /**
   * The mount point of sysfs, usually /sys. It replaces the leading /sys in the paths of cgroup
   * mount points.
   */
  readonly sysfs: string;
  /** A monotonic clock. Default: `performance.now`. */
  readonly readClockMs?: () => number;
}

/**
 * Creates a measurer for the local node.
 *
 * @throws If `procfs` has no valid loadavg file.
 */
export function createMeasurer(options: MeasurerOptions): Measurer {
  const { procfs, sysfs, readClockMs = () => performance.now() } = options;
  let load = readInitialLoad(procfs);
  let hostMemory: HostMemory = { totalBytes: totalmem(), availableBytes: freemem() };

  function readHostMemory(): HostMemory {
    hostMemory = parseMeminfo(readText(`${procfs}/meminfo`) ?? '') ?? hostMemory;
    return hostMemory;
  }

  const getLimits = cacheFor(LIMITS_TTL_MS, readClockMs, () =>
    readLimits(procfs, sysfs, readHostMemory().totalBytes),
  );
  const getMemory = cacheFor(MEMORY_TTL_MS, readClockMs, () =>
    effectiveMemory(
      readHostMemory(),
      parsePressure(readText(`${procfs}/pressure/memory`) ?? '') ?? 0,
      getLimits().memoryGroups.map((group) => readMemoryUsage(readText, group)),
    ),
  );
  const isNested = isNestedPidNamespace(procfs);
  const countInNamespace = createRunnableCounter(procfs, readClockMs);

  return {
    sample() {
      load = parseLoadavg(readText(`${procfs}/loadavg`) ?? '') ?? load;
      return {
        // loadavg includes this process, which is running while it reads the file.
        runnable: isNested ? countInNamespace() : Math.max(0, load.runnable - 1),
        loadavg: load.oneMinute,
        cpus: getLimits().cpus,
        ...getMemory(),
      };
    },
  };
}

const MEMORY_TTL_MS = 1000;
const LIMITS_TTL_MS = 10_000;

function readInitialLoad(procfs: string): LoadAverage {
  const path = `${procfs}/loadavg`;
  const read = () => readFileSync(path, 'utf8');
  const text = explainErrors(`cannot read ${path}`, read, 'dshd needs a mounted /proc');
  const load = parseLoadavg(text);
  if (load) return load;
  const line = JSON.stringify(text.slice(0, 60));
  throw new Error(`${path}: expected a line such as "0.20 0.18 0.12 1/80 11206", not ${line}`);
}

function readLimits(procfs: string, sysfs: string, totalBytes: number) {
  const cgroups = locateCgroups(
    readText(`${procfs}/self/cgroup`) ?? '',
    readText(`${procfs}/self/mountinfo`) ?? '',
    sysfs,
  );
  const affinity = parseAffinityCount(readText(`${procfs}/self/status`) ?? '');
  return {
    cpus: effectiveCpus(affinity ?? availableParallelism(), readCpuQuota(readText, cgroups)),
    memoryGroups: findMemoryGroups(readText, cgroups, totalBytes),
  };
}

/** Returns a function that computes a value on demand and caches it for `ttlMs`. */
export function cacheFor<T>(ttlMs: number, readClockMs: () => number, compute: () => T): () => T {
  let value: T;
  let expiresMs = -Infinity;
  return () => {
    const now = readClockMs();
    if (now >= expiresMs) {
      expiresMs = now + ttlMs;
      value = compute();
    }
    return value;
  };
}

/** Returns whether procfs belongs to a PID namespace other than the initial one. */
function isNestedPidNamespace(procfs: string): boolean {
  const namespace = readLink(`${procfs}/self/ns/pid`);
  return namespace !== undefined && namespace !== INITIAL_PID_NAMESPACE;
}

/**
 * Returns a function that counts the runnable threads in a PID namespace, except the daemon's own.
 * It scans procfs, because /proc/loadavg counts the threads of all namespaces.
 *
 * Only state R counts, as in field 4 of loadavg, which is the kernel's nr_running(). The load
 * averages also include uninterruptible (D) threads. Such threads wait for a disk or an NFS server,
 * not for a CPU, so counting them would make every node seem busy while an NFS server is down.
 */
function createRunnableCounter(procfs: string, readClockMs: () => number): () => number {
  let runnable = 0;
  let nextScanMs = -Infinity;
  return () => {
    if (readClockMs() < nextScanMs) return runnable;
    const count = countThreads(procfs);
    nextScanMs = readClockMs() + count.threads * PAUSE_MS_PER_THREAD;
    runnable = count.runnable;
    return runnable;
  };
}

/**
 * The link target of the initial PID namespace. Its number is PROC_PID_INIT_INO from the kernel's
 * include/linux/proc_ns.h, a stable interface.
 */
const INITIAL_PID_NAMESPACE = 'pid:[4026531836]';

/**
 * The most threads that one scan reads. A scan must be short, because a peer that requests a fresh
 * load report waits at most 20 ms. It starts with the newest processes, which include the jobs.
 */
const SCANNED_THREADS_MAX = 500;

/**
 * The delay before the next scan, for each thread that the last one has read. Reading a thread
 * takes about 35 us of CPU time on a busy host (process.cpuUsage, Node.js 26.15), so this pause
 * keeps the scans at about 1 % of a core. The pause depends on the thread count, not on the
 * measured duration of the scan. A scan can take very long on a busy node, which is just when fresh
 * counts matter most.
 */
const PAUSE_MS_PER_THREAD = 3;

function countThreads(procfs: string): { threads: number; runnable: number } {
  let threads = 0;
  let runnable = 0;
  for (const { state } of readThreads(procfs)) {
    threads += 1;
    if (state === 'R') runnable += 1;
    if (threads === SCANNED_THREADS_MAX) break;
  }
  return { threads, runnable };
}

function* readThreads(procfs: string): Generator<TaskStatus> {
  // Not process.pid, because procfs may belong to another PID namespace, in which this process has
  // a different PID.
  const self = readLink(`${procfs}/self`);
  for (const pid of listTasks(procfs).reverse()) {
    if (pid === self) continue;
    const leader = readThread(`${procfs}/${pid}`);
    if (!leader) continue;
    yield leader;
    if (leader.threads > 1) yield* readOtherThreads(procfs, pid);
  }
}

function* readOtherThreads(procfs: string, pid: string): Generator<TaskStatus> {
  for (const thread of listTasks(`${procfs}/${pid}/task`)) {
    if (thread === pid) continue;
    const status = readThread(`${procfs}/${pid}/task/${thread}`);
    if (status) yield status;
  }
}

function listTasks(directory: string): string[] {
  return orUndefined(() => listNumericNames(directory)) ?? [];
}

function readThread(directory: string): TaskStatus | undefined {
  return parseTaskStatus(readText(`${directory}/status`) ?? '');
}
