/** Looks up the jobs that were handed over from this machine, in order to reach their hosts. */
import { callJobService } from '../../clients/jobs/job-client.ts';
import { parseJobNumber } from '../../core/detached/job-id.ts';
import type { Job } from '../../core/detached/job.ts';
import { followRecordedJobs } from '../../handover/caller/records.ts';
import { expectSameHost } from '../../ssh/host-identity.ts';
import type { DshctlHost } from '../../ssh/remote-dshctl.ts';

/** The local copy of a job's record. */
export type FollowedJob = Job & { readonly source: NonNullable<Job['source']> };

/** Returns the followed jobs, without asking their hosts. */
export async function listFollowedJobs(): Promise<FollowedJob[]> {
  await followRecordedJobs();
  const jobs = await callJobService({ op: 'list', isLatest: true });
  return jobs.filter((job): job is FollowedJob => job.source !== undefined);
}

/** Returns whether jobs were handed over to a standalone host of this name. */
export async function isStandaloneHost(node: string): Promise<boolean> {
  return (await listJobsOn(node)).some(({ source }) => source.destination !== undefined);
}

/**
 * Returns the way to the host of `NODE:JOB`. Only its jobs tell how to reach a standalone host.
 *
 * @param job An ID or a name. If no followed job has it, the latest of that host decides.
 * @throws If that way now leads to another machine.
 */
export async function findJobHost(node: string, job: string): Promise<DshctlHost> {
  const jobs = await listJobsOn(node);
  const isNamed = ({ id, name }: Job): boolean => id === parseJobNumber(job) || name === job;
  const source = (jobs.findLast(isNamed) ?? jobs.at(-1))?.source;
  if (source?.destination === undefined) return { node };
  await expectSameHost(source);
  return source;
}

async function listJobsOn(node: string): Promise<FollowedJob[]> {
  // A node can be reached even if the job service has failed.
  const jobs = await listFollowedJobs().catch(() => []);
  return jobs.filter(({ source }) => source.node === node);
}
