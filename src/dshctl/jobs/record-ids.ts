/** Translates the jobs that a user names to the IDs under which this machine keeps their results. */
import { findFirstJob, hasPart } from '../../handover/caller/records.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { formatJobId, type JobId, toWholeJob } from '../../core/detached/job-id.ts';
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

/** Returns a job's ID with the local node's name only if it was handed over to that node. */
export async function toRecordId(id: JobId): Promise<JobId> {
  const localNode = await queryLocalNodeName();
  if (id.node !== undefined && id.node !== localNode) return id;
  const qualified = { ...id, node: localNode };
  return hasSnapshot(qualified) ? qualified : { ...id, node: undefined };
}

/** Returns whether this machine has the record of a job's snapshot. */
export function hasSnapshot(recordId: JobId): boolean {
  return hasPart(findSnapshotName(recordId), 'record');
}

/** Returns the name of the record of a job's snapshot, which the tasks and a chain's jobs share. */
export function findSnapshotName(recordId: JobId): string {
  return findFirstJob(formatJobId(toWholeJob(recordId)));
}

/** Returns those of some words that are the name of a job, with or without its node. */
export async function selectJobNames(words: readonly string[]): Promise<Set<string>> {
  if (words.length === 0) return new Set();
  const localNode = await queryLocalNodeName();
  const names = [...words, ...words.map((word) => word.slice(word.lastIndexOf(':') + 1))];
  const jobs = await callJobService({ op: 'list', names });
  const known = jobs.flatMap(({ name, source }) => [name, `${source?.node ?? localNode}:${name}`]);
  return new Set(words.filter((word) => known.includes(word)));
}
