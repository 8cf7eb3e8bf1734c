/** Measures the CPU time of each host of a lab (a simulated cluster) while a task runs. */
import type { Lab } from '../lab/cluster.ts';
import { readHostUsage } from '../lab/cpu-quota.ts';

/** The result of a task, and the resources that the hosts used while it ran. */
export interface ResultWithUsage<T> {
  readonly result: T;
  /** The CPU time of each host, in the order of `lab.hosts`. */
  readonly cpuMs: readonly number[];
}

/**
 * Runs `task` and measures what the hosts use meanwhile. The lab must have CPU quotas, because
 * only hosts with a quota have cgroups.
 */
export async function measureHostUsage<T>(
  lab: Lab,
  task: () => Promise<T>,
): Promise<ResultWithUsage<T>> {
  const readAll = () => lab.hosts.map(({ name }) => readHostUsage(lab.directory, name).cpuMs);
  const before = readAll();
  const result = await task();
  const cpuMs = readAll().map((after, index) => after - before[index]!);
  return { result, cpuMs };
}
