/** What the hosts of a lab with quotas do while something is measured. */
import type { Lab } from '../lab/cluster.ts';
import { type HostUsage, readUsage } from '../lab/cpu-quota.ts';
import { isRunnable } from './process-usage.ts';

export interface Observed<T> {
  readonly result: T;
  readonly ms: number;
  /** CPU time of each host. */
  readonly cpuMs: readonly number[];
  /** How many processes ran or waited for a CPU on each host, on average. */
  readonly load: readonly number[];
}

const PAUSE_MS = 1_000;

export async function observe<T>(lab: Lab, work: () => Promise<T>): Promise<Observed<T>> {
  const readAll = (): readonly HostUsage[] =>
    lab.hosts.map(({ name }) => readUsage(lab.directory, name));
  const samples: (readonly number[])[] = [];
  const timer = setInterval(() => {
    samples.push(readAll().map(({ pids }) => pids.filter(isRunnable).length));
  }, PAUSE_MS);
  const startMs = performance.now();
  const before = readAll();
  try {
    const result = await work();
    const cpuMs = readAll().map((after, index) => after.cpuMs - before[index]!.cpuMs);
    const load = before.map(
      (_, index) => samples.reduce((sum, each) => sum + each[index]!, 0) / (samples.length || 1),
    );
    return { result, ms: performance.now() - startMs, cpuMs, load };
  } finally {
    clearInterval(timer);
  }
}
