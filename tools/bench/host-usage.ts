/** Measures the CPU time and load of each host of a lab (a simulated cluster) while a task runs. */
import type { Lab } from '../lab/cluster.ts';
import { type HostUsage, readHostUsage } from '../lab/cpu-quota.ts';
import { isRunnable } from './process-usage.ts';

/** The result of a task, and the resources that the hosts used while it ran. */
export interface ResultWithUsage<T> {
  readonly result: T;
  /** The elapsed time. */
  readonly elapsedMs: number;
  /** The CPU time of each host, in the order of `lab.hosts`. */
  readonly cpuMs: readonly number[];
  /** The mean number of runnable processes on each host. */
  readonly load: readonly number[];
}

const SAMPLE_INTERVAL_MS = 1_000;

/**
 * Runs `task` and measures what the hosts use meanwhile, sampling their cgroups once a second. The
 * lab must have CPU quotas, because only hosts with a quota have cgroups.
 */
export async function measureHostUsage<T>(
  lab: Lab,
  task: () => Promise<T>,
): Promise<ResultWithUsage<T>> {
  const readAll = (): readonly HostUsage[] =>
    lab.hosts.map(({ name }) => readHostUsage(lab.directory, name));
  const samples: (readonly number[])[] = [];
  const timer = setInterval(() => {
    samples.push(readAll().map(({ pids }) => pids.filter(isRunnable).length));
  }, SAMPLE_INTERVAL_MS);
  const startMs = performance.now();
  const before = readAll();
  try {
    const result = await task();
    const cpuMs = readAll().map((after, index) => after.cpuMs - before[index]!.cpuMs);
    const load = before.map(
      (_, index) => samples.reduce((sum, each) => sum + each[index]!, 0) / (samples.length || 1),
    );
    return { result, elapsedMs: performance.now() - startMs, cpuMs, load };
  } finally {
    clearInterval(timer);
  }
}
