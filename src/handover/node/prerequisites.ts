/** Resolves the `--after` of a handover to the jobs whose snapshot the new job may need. */
import { existsSync } from 'node:fs';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { parseDependency } from '../../core/detached/dependencies.ts';
import type { Job } from '../../core/detached/job.ts';

/** A handed-over job that a new job waits for. */
export interface Prerequisite {
  readonly id: number;
  /** The job's working directory. */
  readonly directory: string;
  /** Whether that directory exists, which it does until the job is cleaned. */
  readonly hasDirectory: boolean;
}

/**
 * Returns the handed-over jobs that a new job would wait for.
 *
 * @param name The new job's name, which `singleton` refers to.
 * @throws If the dependency names a job that this node does not know.
 */
export async function listPrerequisites(
  dependency: string,
  name: string | null,
): Promise<Prerequisite[]> {
  const jobs: Job[] = [];
  for (const { kind, jobId } of parseDependency(dependency) ?? []) {
    if (kind === 'singleton') jobs.push(...(await listUnfinishedNamed(name)));
    else jobs.push(await findJob(jobId));
  }
  return jobs
    .filter(({ hasSnapshot }) => hasSnapshot)
    .map(({ id, directory }) => ({ id, directory, hasDirectory: existsSync(directory) }));
}

async function listUnfinishedNamed(name: string | null): Promise<Job[]> {
  const jobs = await callJobService({ op: 'list' });
  return jobs.filter((job) => (job.name ?? null) === name);
}

async function findJob(id: string): Promise<Job> {
  const [job] = await callJobService({ op: 'list', ids: [id] });
  if (job) return job;
  throw new Error(
    `--after: no such job ${id}; if it has expired, or a restart has erased the queue, fetch its results, copy them into the project, and use --include instead of --after`,
  );
}
