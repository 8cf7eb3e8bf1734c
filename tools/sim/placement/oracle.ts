/**
 * The reference for placement quality. The oracle knows each node's true speed and every job's
 * remaining work, without delay. It plays each node's future through, and chooses by the resulting
 * finish times. It does not know which jobs will arrive later.
 *
 * This file must import nothing from `src/`, or it could not expose a wrong cost formula.
 */
import { type HostSpec, type JobSpec, SYSTEM_MEMORY_FRACTION } from '../host.ts';
import type { PlacementStrategy } from './placers.ts';

/**
 * The two variants of the oracle. Neither wins on all workloads, so the reference is the better of
 * the two. The first chooses the node on which the job finishes first, which crowds the fast nodes
 * of a busy cluster. The second does so only among the nodes where the job delays others least.
 */
export const oracleStrategies = [createOracle(0), createOracle(1e6)] as const;

/**
 * Creates a strategy that places jobs with full knowledge of every node's remaining work.
 * @param delayWeight How much a delay to other jobs counts, relative to the job's own run time.
 */
function createOracle(delayWeight: number): PlacementStrategy {
  return {
    name: 'oracle',
    usesDaemons: false,
    create(world) {
      const starting = world.nodes.map(() => new Set<JobSpec>());
      return {
        place(_submittingNode, job, onPlaced) {
          const [best] = world.nodes
            .filter(({ downSinceMs }) => downSinceMs === undefined)
            .map(({ index, spec, host }) => {
              const others = [...host.listRemainingWork(), ...starting[index]!];
              return {
                index,
                missingBytes: countMissingBytes(spec, [job, ...others]),
                costMs: Math.round(forecastCostMs(spec, job, others, delayWeight)),
                idleCpus: spec.cpus - countThreads(others),
              };
            })
            .sort(
              (a, b) =>
                a.missingBytes - b.missingBytes || a.costMs - b.costMs || b.idleCpus - a.idleCpus,
            );
          if (!best) return onPlaced(undefined);
          const jobs = starting[best.index]!.add(job);
          const remove = (): void => void jobs.delete(job);
          onPlaced({ node: best.index, started: remove, finished: remove, unreachable: remove });
        },
      };
    },
  };
}

function forecastCostMs(
  host: HostSpec,
  job: JobSpec,
  others: readonly JobSpec[],
  delayWeight: number,
): number {
  const finishesMs = forecastFinishes(host, [job, ...others]);
  const delaysMs = [...forecastFinishes(host, others)].map(
    ([other, ms]) => finishesMs.get(other)! - ms,
  );
  return finishesMs.get(job)! + delayWeight * sum(delaysMs);
}

/** Returns in how many milliseconds each finite job finishes, if all threads share the CPUs equally. */
export function forecastFinishes(
  { cpus, speed }: HostSpec,
  jobs: readonly JobSpec[],
): Map<JobSpec, number> {
  const getThreadWorkMs = (job: JobSpec): number => job.workMs / job.threads;
  const finite = jobs.filter(({ workMs }) => workMs < Infinity);
  const finishesMs = new Map<JobSpec, number>();
  let [elapsedMs, doneMs, threads] = [0, 0, countThreads(jobs)];
  for (const job of finite.sort((a, b) => getThreadWorkMs(a) - getThreadWorkMs(b))) {
    elapsedMs += (getThreadWorkMs(job) - doneMs) / (speed * Math.min(1, cpus / threads));
    doneMs = getThreadWorkMs(job);
    threads -= job.threads;
    finishesMs.set(job, elapsedMs);
  }
  return finishesMs;
}

function countMissingBytes({ totalBytes }: HostSpec, jobs: readonly JobSpec[]): number {
  const usedBytes = sum(jobs.map(({ memoryBytes }) => memoryBytes));
  return Math.max(0, usedBytes - totalBytes * (1 - SYSTEM_MEMORY_FRACTION));
}

function countThreads(jobs: readonly JobSpec[]): number {
  return sum(jobs.map(({ threads }) => threads));
}

function sum(values: Iterable<number>): number {
  return [...values].reduce((total, value) => total + value, 0);
}
