/** Implements `dshctl rerun`, which makes finished jobs pending again under their old IDs. */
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
import { findOwnTasks, POLL_WAIT_MS } from './list.ts';
import type { RemoteTask } from '../../handover/protocol.ts';
import { TARGET_NODE_VARIABLE } from '../../core/names.ts';
import { checkCode, updateJob } from './rerun-snapshot.ts';
import { findLocalNodeName, queryJobsOn } from './submitting-node.ts';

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
  const localNode = await findLocalNodeName(ids);

  const started: string[] = [];
  const updated = new Map<string, readonly RemoteTask[]>();
  // The machine that has forwarded this command has made the decision.
  const checksCode = !update && !process.env[TARGET_NODE_VARIABLE];
  const restart = (id: JobId, how: RerunChange): Promise<string[]> =>
    id.node !== undefined && id.node !== localNode ? rerunRemote(id, how) : rerunLocal(id, how);

  async function rerunJob(id: JobId): Promise<void> {
    if (checksCode) await checkCode(id, { failed, frozen });
    const dependents = update ? await updateJob(id, updated) : [];
    const own = await restart(id, change);
    started.push(...own);
    for (const each of own.length > 0 ? dependents.filter((other) => !hasStarted(other)) : []) {
      started.push(...(await restart(each, 'rerun')));
    }
  }

  function hasStarted(id: JobId): boolean {
    return update && started.some((each) => withoutTaskSuffix(each) === formatJobId(id));
  }

  let status: number = dshctlStatuses.success;
  for (const id of ids) {
    try {
      if (!hasStarted(id)) await rerunJob(id);
    } catch (error) {
      status = reportError(error);
    }
  }

  if (json) printJson({ jobs: started.map((id) => ({ id })) });
  else printLines(started);
  return status;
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

async function rerunRemote(id: JobId, change: RerunChange): Promise<string[]> {
  const args = ['rerun', ...optionsByChange[change]];
  const started = await queryJobsOn(id, args, v.object({ id: v.string() }));
  // `id` may be a name.
  const number = parseJobNumber(started[0]?.id ?? id.job);
  // The service does not poll for a job that it has seen finish.
  for (const { source } of await callJobService({ op: 'list', sinceMs: 0, pollWaitMs: 0 })) {
    if (source && source.node === id.node && source.id === number) {
      await callJobService({ ...source, submitters: listSubmitters() });
    }
  }
  return started.map((each) => each.id);
}

async function rerunLocal(jobId: JobId, change: RerunChange): Promise<string[]> {
  const id = formatJobId(jobId);
  const started = await callJobService({
    op: 'change',
    ids: [jobId.job],
    change,
    submitters: listSubmitters(),
  });
  if (started.length > 0) return started.map((job) => formatJobId({ ...jobId, job }));
  const { job, task } = (await findOwnTasks(jobId.job))[0]!;
  if (job.batch?.owner) {
    throw new Error(`job ${id}: it needs the terminal of its srun; run srun again`);
  }
  if (change === 'rerun') throw new Error(`job ${id}: still ${task.state}`);
  printDiagnostic(`job ${id}: no task has failed`);
  return [];
}
