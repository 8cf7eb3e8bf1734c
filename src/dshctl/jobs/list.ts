/**
 * Lists the jobs of the local node, or of all nodes.
 *
 * Daemons do not share their job lists, because users must not see the commands on a node where
 * they have no login. To list a remote node's jobs, dshctl therefore logs in as the user and runs
 * `dshctl jobs` on that node.
 */
import { hostname } from 'node:os';
import * as v from 'valibot';
import { findTasks, type Job, type JobTask, listTasks } from '../../core/detached/job.ts';
import { orderJobs } from '../../core/jobs/job-order.ts';
import { isHoldingGpus, withGpuUtilization } from '../../core/jobs/job-gpus.ts';
import {
  isFinished,
  isForeground,
  jobKey,
  prefixJobIds,
  qualifyForViewer,
} from '../../core/jobs/job-state.ts';
import { downStates, type NodeStatus } from '../../core/wire/node-status.ts';
import { type JobReport, jobReportSchema } from '../../core/wire/control-report.ts';
import type { JobServiceRequest } from '../../core/wire/job-service.ts';
import type { DaemonLink } from '../../clients/daemon/control-client.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { toJobReport, toRows } from '../../clients/jobs/job-reports.ts';
import { dshctlCommand, parseRemoteJson } from '../../ssh/remote-dshctl.ts';
import { readUser } from '../../os/user.ts';
import type { RemoteShell } from '../../ssh/shell-options.ts';
import { mapWithProgress, failureReason, runOnHost } from '../../ssh/remote-command.ts';
import { tryQueryDaemon, withDaemon } from '../../clients/daemon/daemon-client.ts';
import { followRecordedJobs } from '../../handover/caller/records.ts';
import { compareNames } from '../nodes/node-order.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printDiagnostic } from '../../cli/output.ts';
import { type JobId, parseJobId, withoutTaskSuffix } from '../../core/detached/job-id.ts';

/** How long a listing waits for the nodes to which jobs were handed over. */
export const POLL_WAIT_MS = 5000;

/** Which of the user's finished detached jobs to list. By default, none. */
export type HistoryFilter = Pick<JobServiceRequest<'list'>, 'sinceMs' | 'limit' | 'pollWaitMs'>;

/**
 * Returns the jobs that were submitted from the local node, with the IDs that the user must type.
 * The daemon's copy of the user's detached jobs is delayed and abridged, so those come from the job
 * service.
 */
export async function listJobs(
  daemon: DaemonLink | undefined,
  history: HistoryFilter,
): Promise<readonly JobReport[]> {
  const { name } = readUser();
  await followRecordedJobs();
  const own = await callJobService({ op: 'list', pollWaitMs: POLL_WAIT_MS, ...history });
  const published = (await daemon?.jobs()) ?? [];
  const others = published.filter((job) => isForeground(job) || job.user !== name);
  const nowMs = Date.now();
  const reports = own.flatMap(toRows).map((row) => toJobReport(row, nowMs));
  const withGpus = reports.map((report) => withGpuIndexes(report, published));
  const nodes = daemon && withGpus.some(isHoldingGpus) ? await daemon.nodes() : [];
  const jobs = [...others, ...withGpus.map((report) => withGpuUtilization(report, nodes))];
  return orderJobs(jobs).map((job) => qualifyForViewer(job, name));
}

/** Adds the GPUs of a running detached job, which only the daemon that has placed it knows. */
export function withGpuIndexes(report: JobReport, published: readonly JobReport[]): JobReport {
  if (!report.gpus || report.state !== 'running' || report.gpuIndexes) return report;
  const row = published.find(
    (each) => jobKey(each) === jobKey(report) && each.node === report.node,
  );
  return { ...report, gpuIndexes: row?.gpuIndexes };
}

/** Returns the records of the user's jobs, with their GPUs, for the node that has handed them over. */
export async function listRecords(ids: readonly string[]): Promise<Job[]> {
  const jobs = await callJobService({ op: 'list', ids });
  const hasGpus = jobs.some(({ constraints }) => constraints.wait?.gpus);
  const published = (hasGpus && (await tryQueryDaemon((daemon) => daemon.jobs()))) || [];
  return jobs.map((job) => ({
    ...job,
    tasks: job.tasks.map((task) => {
      const { gpuIndexes } = withGpuIndexes(toJobReport({ job, task }, Date.now()), published);
      return { ...task, gpuIndexes };
    }),
  }));
}

/**
 * Calls `use` as `withDaemon` does, but tolerates a missing daemon if the user has detached jobs,
 * which need none.
 */
export async function withOptionalDaemon<Value>(
  use: (daemon?: DaemonLink) => Promise<Value>,
): Promise<Value> {
  try {
    return await withDaemon(use);
  } catch (error) {
    if ((error as { status?: number }).status !== dshctlStatuses.noDaemon) throw error;
    const jobs = await listJobs(undefined, { sinceMs: 0, limit: 1 });
    if (jobs.length === 0) throw error;
    return use();
  }
}

/**
 * Returns the user's unfinished jobs among those that `dshctl jobs` lists, each array only once.
 * Pending jobs come first, so that they are canceled before they can start. Disconnected ones come
 * last, so that they delay no others.
 */
export async function listOwnJobIds(hasForeground: boolean): Promise<JobId[]> {
  const all = hasForeground ? await tryQueryDaemon((daemon) => listJobs(daemon, {})) : undefined;
  const { name } = readUser();
  const jobs = all ?? (await listJobs(undefined, {}));
  const ids = jobs
    .filter((job) => job.user === name && !isFinished(job))
    .toReversed()
    .toSorted((a, b) => (a.disconnectedSecondsAgo ?? 0) - (b.disconnectedSecondsAgo ?? 0))
    .map(({ id }) => withoutTaskSuffix(id));
  return [...new Set(ids)].map((id) => parseJobId(id)!);
}

/**
 * Returns the user's tasks that an ID selects.
 *
 * @throws If there are none.
 */
export async function findOwnTasks(id: string): Promise<readonly JobTask[]> {
  const tasks = listTasks(await callJobService({ op: 'list', ids: [id] }));
  if (tasks.length === 0) throw await describeMissingJob(id);
  return tasks;
}

/** Returns the user's tasks that each ID selects, possibly none, with one request for all of them. */
export async function resolveOwnTasks(ids: readonly JobId[]): Promise<Map<JobId, JobTask[]>> {
  const request = { op: 'list', names: [], ids: ids.map(({ job }) => job) } as const;
  const jobs = ids.length > 0 ? await callJobService(request) : [];
  const byNumber = new Map(jobs.map((job) => [job.id, job]));
  for (const { job, task } of listTasks(jobs)) byNumber.set(task.number, job);
  return new Map(ids.map((id) => [id, findTasks(id.job, (number) => byNumber.get(number))]));
}

/** Returns what `resolveOwnTasks` does, but throws if an ID selects no task. */
export async function expectOwnTasks(ids: readonly JobId[]): Promise<Map<JobId, JobTask[]>> {
  const tasksById = await resolveOwnTasks(ids);
  const missing = ids.find((id) => tasksById.get(id)!.length === 0);
  if (missing) throw await describeMissingJob(missing.job);
  return tasksById;
}

/** Returns the error for an ID that selects no task. */
export async function describeMissingJob(id: string): Promise<Error> {
  const fix = process.getuid!() === 0 ? await suggestOwners(id) : 'see dshctl jobs --all';
  return new Error(`you have no detached job ${id} on ${hostname()}; ${fix}`);
}

/** Tells root how to reach another user's job. Each user numbers their jobs, so an ID may have several owners. */
async function suggestOwners(id: string): Promise<string> {
  const published = (await tryQueryDaemon((daemon) => daemon.jobs())) ?? [];
  const owners = published
    .filter(
      (job) => withoutTaskSuffix(job.id) === withoutTaskSuffix(id) && job.user !== readUser().name,
    )
    .map(({ user }) => user);
  if (owners.length === 0) return "see dshctl jobs --all, or for another user's job, use sudo -u";

  const args = process.argv.slice(2).join(' ');
  const commands = [...new Set(owners)].map((user) => `sudo -u ${user} dshctl ${args}`);
  return `to reach another user's job on that node, run ${commands.join(', or ')}`;
}

/**
 * Returns the jobs of all nodes, sorted by the node from which they were submitted, and with IDs
 * that are valid on the local node. Each node that is down or does not respond is reported on
 * stderr.
 *
 * @param filterArgs The filter options for the remote dshctl.
 */
export async function listClusterJobs(
  daemon: DaemonLink,
  shell: RemoteShell,
  filterArgs: readonly string[],
  history: HistoryFilter,
): Promise<{ readonly jobs: (JobReport & { from: string })[]; readonly isComplete: boolean }> {
  const nodes = await daemon.nodes();
  const responses = new Map<string, readonly JobReport[]>();
  await mapWithProgress('querying nodes', nodes, async (node) => {
    const { name, self } = node;
    const query = self ? listJobs(daemon, history) : queryNodeJobs(node, shell, filterArgs);
    const response = await query;
    if (typeof response === 'string') printDiagnostic(`${name}: ${response}`);
    else responses.set(name, response);
  });

  const jobs = nodes.toSorted(compareNames).flatMap(({ name, self }) =>
    (responses.get(name) ?? []).flatMap((job) => {
      const owningNode = parseJobId(job.id)?.node;
      // A job that was handed over is listed by its own node, if that has responded.
      if (owningNode !== undefined && responses.has(owningNode)) return [];
      return { ...(self || owningNode ? job : prefixJobIds(job, `${name}:`)), from: name };
    }),
  );
  return { jobs, isComplete: responses.size === nodes.length };
}

/** Returns the jobs of a remote node, or the reason why the query failed. */
async function queryNodeJobs(
  { name, destination, state }: NodeStatus,
  shell: RemoteShell,
  filterArgs: readonly string[],
): Promise<readonly JobReport[] | string> {
  // A login would probably wait for the whole timeout.
  if (downStates.has(state)) return `its jobs are not listed, because its state is ${state}`;
  const host = { name, destination, isLocal: false };
  const result = await runOnHost(
    host,
    shell,
    dshctlCommand(host, ['jobs', '--json', ...filterArgs]),
  );
  if (result.status !== 0) return failureReason(result);
  // Login scripts may have printed other lines.
  const line = result.stdout.split('\n').findLast((each) => each.startsWith('{')) ?? '';
  return parseJobList(line) ?? failureReason(result);
}

/**
 * Parses the output of `dshctl jobs --json` from a remote node, which may run a different version
 * of dsh. Returns undefined if the output is not a valid job list.
 */
export function parseJobList(text: string): readonly JobReport[] | undefined {
  const result = v.safeParse(v.object({ jobs: v.array(jobReportSchema) }), parseRemoteJson(text));
  return result.success ? result.output.jobs : undefined;
}
