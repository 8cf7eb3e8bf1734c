/** Translates the jobs that a user names to the IDs under which this machine keeps their results. */
import { findFirstJob, hasPart } from '../../handover/caller/records.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { describeAmbiguity, findNamedJobs } from '../../core/detached/job-names.ts';
import { listFollowedJobs } from './followed-jobs.ts';
import { formatJobId, type JobId, parseJobId, toWholeJob } from '../../core/detached/job-id.ts';
import { selectOwnJobs } from './job-selection.ts';
import { queryLocalNodeName } from './submitting-node.ts';

/**
 * Returns `toRecordId` of the job that each word refers to.
 *
 * @throws Like `selectOwnJobs`.
 */
export async function selectRecordIds(words: readonly string[]): Promise<JobId[]> {
  return await Promise.all((await selectOwnJobs(words, 'refuse')).map(toRecordId));
}

/** Returns a job's ID with a node if it was handed over, even to the local node, and with no name. */
export async function toRecordId(id: JobId): Promise<JobId> {
  if (id.node !== undefined) return resolveName(id);
  const qualified = { ...id, node: await queryLocalNodeName() };
  return hasPart(findSnapshotName(qualified), 'record') ? qualified : id;
}

/** Returns the name of the record of a job's snapshot, which the tasks and a chain's jobs share. */
export function findSnapshotName(recordId: JobId): string {
  return findFirstJob(formatJobId(toWholeJob(recordId)));
}

/** Replaces the name in `NODE:NAME` with the ID of the job that was handed over under it. */
async function resolveName(id: JobId): Promise<JobId> {
  if (parseJobId(id.job)) return id;
  const named = findNamedJobs(await listFollowedJobs(), id.job).filter(
    ({ source }) => source!.node === id.node,
  );
  if (named.length > 1) throw new Error(describeAmbiguity(id.job, named));
  return named[0] ? { ...id, job: String(named[0].id) } : id;
}

/** Returns those of some words that are the name of a job, with or without its node. */
export async function selectJobNames(words: readonly string[]): Promise<Set<string>> {
  if (words.length === 0) return new Set();
  const jobs = [
    ...(await listFollowedJobs()),
    ...(await callJobService({ op: 'list', names: words })),
  ];
  const names = jobs.flatMap(({ name, source }) => [
    name,
    source && name && `${source.node}:${name}`,
  ]);
  return new Set(words.filter((word) => names.includes(word)));
}
