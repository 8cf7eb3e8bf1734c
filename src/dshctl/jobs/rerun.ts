/** Implements `dshctl rerun`, which makes finished jobs pending again under their old IDs. */
import pMap from 'p-map';
import * as v from 'valibot';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { listSubmitters } from '../../clients/jobs/submitters.ts';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printJson, printLines, reportError, printDiagnostic } from '../../cli/output.ts';
import {
  formatJobId,
  type JobId,
  parseJobNumber,
  withoutTaskSuffix,
} from '../../core/detached/job-id.ts';
import { formatTaskId, type JobTask } from '../../core/detached/job.ts';
import { type HostGroup, listFollowedJobs } from './followed-jobs.ts';
import { describeMissingJob, POLL_WAIT_MS, resolveOwnTasks } from './list.ts';
import type { RemoteTask } from '../../handover/protocol.ts';
import { TARGET_NODE_VARIABLE } from '../../core/names.ts';
import { checkCode, updateJob } from './rerun-snapshot.ts';
import { groupBySubmittingNode, queryJobsOn } from './submitting-node.ts';

/** The options that select each kind of rerun for a given job. */
const optionsByChange = {
  rerun: [],
  resume: ['--failed'],
  'rerun-failed': ['--failed', '--skip-canceled'],
} as const;

type RerunChange = keyof typeof optionsByChange;

/**
 * Reruns the given jobs, or with `failed` only their failed and canceled tasks. Without IDs, reruns
 * the failed tasks that were submitted in or below the current directory, but no canceled ones.
 * If one job cannot be rerun, the others still are.
 */
export async function rerun(
  jobs: readonly JobId[],
  { failed = false, skipCanceled = false, update = false, frozen = false, json = false },
): Promise<number> {
  const partialChange = skipCanceled || jobs.length === 0 ? 'rerun-failed' : 'resume';
  const change = failed ? partialChange : 'rerun';
  const ids = (jobs.length > 0 ? jobs : await listFailedJobs()).toSorted(byDependency);
  const { started, status } = update
    ? await updateAndRestart(ids, change)
    : await checkAndRestart(ids, change, { failed, frozen });

  if (json) printJson({ jobs: started.map((id) => ({ id })) });
  else printLines(started);
  return status;
}

/** The tasks that are pending again, and the exit status for those that could not be rerun. */
interface Outcome {
  readonly started: readonly string[];
  readonly status: number;
}

function combine(outcomes: readonly Outcome[]): Outcome {
  return {
    started: outcomes.flatMap(({ started }) => started),
    status: outcomes.findLast(({ status }) => status)?.status ?? dshctlStatuses.success,
  };
}

function toFailure(error: unknown): Outcome {
  return { started: [], status: reportError(error) };
}

async function checkAndRestart(
  ids: readonly JobId[],
  change: RerunChange,
  options: Parameters<typeof checkCode>[1],
): Promise<Outcome> {
  // The machine that has forwarded this command has made the decision.
  if (process.env[TARGET_NODE_VARIABLE]) return restart(ids, change);
  const accepted: JobId[] = [];
  const refusals: Outcome[] = [];
  for (const id of ids) {
    await checkCode(id, options).then(
      () => accepted.push(id),
      (error: unknown) => refusals.push(toFailure(error)),
    );
  }
  return combine([...refusals, await restart(accepted, change)]);
}

/** Updates the snapshot of each job, and reruns the job and those that wait for it. */
async function updateAndRestart(ids: readonly JobId[], change: RerunChange): Promise<Outcome> {
  const updated = new Map<string, readonly RemoteTask[]>();
  const outcomes: Outcome[] = [];
  const startedJobs = new Set<string>();
  const isWaiting = (id: JobId): boolean => !startedJobs.has(formatJobId(id));

  async function updateOne(id: JobId): Promise<Outcome> {
    const dependents = await updateJob(id, updated);
    const own = await restart([id], change);
    if (own.started.length === 0) return own;
    return combine([own, await restart(dependents.filter(isWaiting), 'rerun')]);
  }

  for (const id of ids.values().filter(isWaiting)) {
    const outcome = await updateOne(id).catch(toFailure);
    for (const each of outcome.started) startedJobs.add(withoutTaskSuffix(each));
    outcomes.push(outcome);
  }
  return combine(outcomes);
}

/** Makes jobs pending again, with one request to each submitting node. */
async function restart(ids: readonly JobId[], change: RerunChange): Promise<Outcome> {
  const { local, remote } = await groupBySubmittingNode(ids);
  const outcomes = local.length > 0 ? [await rerunLocal(local, change)] : [];
  for (const group of remote) outcomes.push(await rerunRemote(group, change).catch(toFailure));
  return combine(outcomes);
}

async function listFailedJobs(): Promise<JobId[]> {
  const prefix = process.cwd().replace(/\/?$/, '/');
  const jobs = await callJobService({ op: 'list', sinceMs: 0, pollWaitMs: POLL_WAIT_MS });
  const ids = jobs
    .filter((job) => `${(job.source ?? job).directory}/`.startsWith(prefix) && !job.batch?.owner)
    .filter(({ tasks }) => tasks.some(({ state }) => state === 'failed'))
    .map(({ id, source }) => ({ node: source?.node, job: String(id) }));
  if (ids.length === 0) printDiagnostic('no detached job has failed in this directory');
  return ids;
}

/**
 * Puts a job before those that may wait for it, because it must be pending again first. Local jobs come
 * first, so that an unreachable node does not delay them.
 */
function byDependency(a: JobId, b: JobId): number {
  return (
    (a.node ?? '').localeCompare(b.node ?? '') || parseJobNumber(a.job) - parseJobNumber(b.job) || 0
  );
}

async function rerunRemote(group: HostGroup, change: RerunChange): Promise<Outcome> {
  const args = ['rerun', ...optionsByChange[change]];
  const { jobs, status } = await queryJobsOn(group, args, v.object({ id: v.string() }));
  const started = jobs.map(({ id }) => id);
  const numbers = new Set(started.map(parseJobNumber));
  const submitters = listSubmitters();
  // The service does not poll for a job that it has seen finish.
  for (const { source } of await listFollowedJobs()) {
    if (source.node === group.source.node && numbers.has(source.id)) {
      await callJobService({ ...source, submitters });
    }
  }
  return { started, status };
}

async function rerunLocal(ids: readonly JobId[], change: RerunChange): Promise<Outcome> {
  const request = { ids: ids.map(({ job }) => job), change, submitters: listSubmitters() };
  let changed: Set<string>;
  try {
    changed = new Set(await callJobService({ op: 'change', ...request }));
  } catch (error) {
    if (ids.length === 1) return toFailure(error);
    // One job that the service refuses must not hold up the others.
    return combine(await pMap(ids, (id) => rerunLocal([id], change), { concurrency: 1 }));
  }

  const outcomes: Outcome[] = [];
  for (const [id, tasks] of await resolveOwnTasks(ids)) {
    const own = tasks.map(formatTaskId).filter((each) => changed.delete(each));
    const started = own.map((job) => formatJobId({ ...id, job }));
    const status =
      own.length > 0 ? dshctlStatuses.success : await explainUnchanged(id, tasks[0], change);
    outcomes.push({ started, status });
  }
  return combine(outcomes);
}

/** Prints why none of a job's tasks was rerun, and returns the exit status for that. */
async function explainUnchanged(
  jobId: JobId,
  first: JobTask | undefined,
  change: RerunChange,
): Promise<number> {
  if (!first) return reportError(await describeMissingJob(jobId.job));
  const isRefused = change === 'rerun' || first.job.batch?.owner;
  let reason = change === 'rerun' ? `still ${first.task.state}` : 'no task has failed';
  if (first.job.batch?.owner) reason = 'it needs the terminal of its srun; run srun again';
  printDiagnostic(`job ${formatJobId(jobId)}: ${reason}`);
  return isRefused ? dshctlStatuses.failure : dshctlStatuses.success;
}
