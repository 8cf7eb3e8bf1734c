/** Looks up the jobs that were handed over from this machine, in order to reach their hosts. */
import { callJobService } from '../../clients/jobs/job-client.ts';
import { formatJobId, type JobId, parseJobNumber } from '../../core/detached/job-id.ts';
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
  const jobs = await listFollowedJobs().catch(() => []);
  return jobs.some(({ source }) => source.node === node && source.destination !== undefined);
}

/** The way to a host, as a followed job has recorded it. A node needs only its name. */
export type JobHost =
  FollowedJob['source'] | { readonly node: string; readonly destination?: undefined };

/** Jobs of one host, in the order in which they were named. */
export interface HostGroup {
  readonly source: JobHost;
  readonly ids: readonly JobId[];
}

/** A remote command is one argument, for which Linux allows 128 KiB. */
const ID_CHARACTERS_MAX = 60_000;

/**
 * Groups the IDs of other nodes' jobs by host. Only its jobs tell how to reach a standalone host. For
 * an ID or a name that no followed job has, the latest job of that name's host decides.
 */
export async function groupByHost(ids: readonly JobId[]): Promise<HostGroup[]> {
  if (ids.length === 0) return [];
  const sources = new Map<string, JobHost>();
  // A node can be reached even if the job service has failed.
  for (const { id, name, source } of await listFollowedJobs().catch(() => [])) {
    for (const job of [id, name ?? id, '']) sources.set(`${source.node}:${job}`, source);
  }

  const located = ids.map((id) => {
    const keys = [parseJobNumber(id.job), id.job, ''].map((job) => `${id.node}:${job}`);
    const source = keys.map((key) => sources.get(key)).find(Boolean);
    return { id, source: source?.destination === undefined ? { node: id.node! } : source };
  });
  const groups = Map.groupBy(located, ({ source }) => getHostKey(source));
  return [...groups.values()].flatMap((group) =>
    splitIds(group.map(({ id }) => id)).map((part) => ({ source: group[0]!.source, ids: part })),
  );
}

function getHostKey(source: JobHost): string {
  if (source.destination === undefined) return source.node;
  return JSON.stringify([source.node, source.destination, source.identity, source.remoteShell]);
}

function splitIds(ids: readonly JobId[]): JobId[][] {
  let characters = 0;
  const parts = Map.groupBy(ids, (id) => {
    characters += formatJobId(id).length + 1;
    return Math.floor(characters / ID_CHARACTERS_MAX);
  });
  return [...parts.values()];
}

/**
 * Returns the host on which to run dshctl.
 *
 * @throws If the way to a standalone host now leads to another machine.
 */
export async function verifyHost(source: JobHost): Promise<DshctlHost> {
  if (source.destination === undefined) return { node: source.node };
  await expectSameHost(source);
  return source;
}
