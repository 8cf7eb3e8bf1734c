/**
 * Selects the runs that match a Slurm command's filter options, and computes each run's printable
 * fields. A _run_ is an ordinary job or one index of a job array (`job.ts`).
 */
import { resolve } from 'node:path';
import type { JobReport } from '../core/wire/control-report.ts';
import { connectDaemon } from '../system/control-client.ts';
import { listProcessTree } from '../system/process-tree.ts';
import { readUser } from '../system/user.ts';
import {
  findRuns,
  isFinished,
  arrayIndex,
  isDispatched,
  type Job,
  type JobRun,
  listRuns,
  formatRunId,
  rawJobId,
  stateCodes,
} from './job.ts';
import type { ParsedOptions } from './options.ts';
import { isOnSubmittingNode } from './scheduler-requests.ts';
import { createPendingReasonLookup, type SpoolSnapshot } from './scheduling-rules.ts';
import type { SpoolContents } from './spool.ts';
import { expandFilenamePattern, jobIdentityEnvironment } from './environment.ts';
import { formatDuration, formatTimestamp, parseHosts, splitHostList } from './value-formats.ts';

const user = readUser().name;

/**
 * Returns the runs that match filters such as --user, --name and --states. If `ids` is not empty,
 * only those jobs are considered.
 */
export function selectRuns(
  { allJobs, findJob }: SpoolContents,
  ids: readonly string[],
  options: ParsedOptions,
): readonly JobRun[] {
  const runsMatchingIds = splitHostList(ids.join(',')).flatMap((id) => findRuns(id, findJob));
  const runs =
    ids.length === 0
      ? listRuns(allJobs)
      : [...new Map(runsMatchingIds.map((jobRun) => [jobRun.run, jobRun])).values()];
  const states = options.list('states').map((state) => state.toUpperCase());
  const nodes = options.read('nodelist', parseHosts, 'nodes such as a,b[1-3]') ?? [];
  const matches = (wanted: readonly string[], ...values: readonly string[]): boolean =>
    wanted.length === 0 || values.some((value) => wanted.includes(value));
  return runs.filter(
    ({ job, run }) =>
      matches(options.list('user'), user, String(process.getuid!())) &&
      matches([...options.list('name'), ...options.list('jobname')], job.name) &&
      matches(options.list('partition'), ...job.partition.split(',')) &&
      matches(states, run.state, stateCodes[run.state], 'ALL') &&
      matches(nodes, run.node ?? ''),
  );
}

/** The printable fields of one run, formatted as Slurm formats them. */
export type RunFields = ReturnType<typeof describeRun>;

/** Returns the printable fields of each run, including its pending reason. */
export async function describeRuns(
  runs: readonly JobRun[],
  spool: SpoolSnapshot,
): Promise<readonly RunFields[]> {
  const reasonLookups = new Map(
    [...new Set(runs.map(({ job }) => job))].map((job) => [job, createReasonLookup(job, spool)]),
  );
  const isAnyRunning = runs.some(({ run }) => run.state === 'RUNNING');
  const disconnected = isAnyRunning && isOnSubmittingNode ? await listDisconnectedJobs() : [];
  return runs.map((jobRun) => {
    const fields = describeRun(jobRun, reasonLookups.get(jobRun.job)!(jobRun));
    const seconds = disconnected.find((each) => executesRun(each, jobRun))?.disconnectedSecondsAgo;
    return seconds === undefined ? fields : withOutage(fields, Date.now() - seconds * 1000);
  });
}

/** Returns the user's jobs that are in an outage, or none if the daemon does not respond. */
async function listDisconnectedJobs(): Promise<readonly JobReport[]> {
  const daemon = await connectDaemon();
  const jobs = (await daemon?.jobs().catch(() => [])) ?? [];
  daemon?.close();
  return jobs.filter((job) => job.user === user && job.disconnectedSecondsAgo !== undefined);
}

function executesRun({ id, clientPid }: JobReport, { job, run }: JobRun): boolean {
  if (run.state !== 'RUNNING') return false;
  if (!job.foregroundSrun) return id === run.detached?.id;
  return listProcessTree(job.foregroundSrun.pid).some(({ pid }) => pid === clientPid);
}

/** Slurm has no state for an outage, so the run stays RUNNING and gets a reason. */
function withOutage(fields: RunFields, sinceMs: number): RunFields {
  return {
    ...fields,
    reason: 'Disconnected',
    nodeOrReason: `${fields.node}(Disconnected)`,
    disconnectTime: formatTimestamp(sinceMs),
  };
}

function createReasonLookup(job: Job, spool: SpoolSnapshot): (jobRun: JobRun) => string {
  const pendingReasonOf = createPendingReasonLookup(job, spool, Date.now());
  const isAtConcurrencyLimit =
    job.runs.filter(isDispatched).length >= (job.array?.concurrencyLimit || Infinity);
  return ({ run }) => {
    if (run.reason !== undefined) return run.reason;
    if (run.state === 'FAILED') return 'NonZeroExitCode';
    if (run.state !== 'PENDING') return run.state === 'TIMEOUT' ? 'TimeLimit' : 'None';
    return isDispatched(run)
      ? 'Resources'
      : (pendingReasonOf(run) ?? (isAtConcurrencyLimit ? 'JobArrayTaskLimit' : 'Priority'));
  };
}

function describeRun(jobRun: JobRun, reason: string) {
  const { job, run } = jobRun;
  const { resources, streams, limitSeconds } = job;
  const { memoryMebibytes: memory, gpus, cpus } = resources;
  const endMs = isFinished(run) ? run.finishedMs! : Date.now();
  const seconds = Math.max(0, Math.floor((endMs - (run.startedMs ?? endMs)) / 1000));
  const environment = {
    ...jobIdentityEnvironment(jobRun),
    SLURMD_NODENAME: run.node,
    SLURM_PROCID: '0',
  };
  const resolveFilenamePattern = (pattern = '/dev/null'): string =>
    resolve(job.directory, expandFilenamePattern(pattern, environment));
  const memoryText = memory === 0 ? '0' : memory % 1024 === 0 ? `${memory / 1024}G` : `${memory}M`;
  return {
    id: formatRunId(jobRun),
    rawId: String(rawJobId(jobRun)),
    arrayId: String(job.id),
    arrayIndex: String(arrayIndex(jobRun) ?? 'N/A'),
    name: job.name,
    user,
    partition: job.partition,
    comment: job.comment,
    state: run.state,
    stateCode: stateCodes[run.state],
    reason,
    exitCode: run.exitCode ?? '0:0',
    restarts: String(run.restarts),
    dependency: job.dependency || '(null)',
    node: run.node ?? '',
    nodeOrReason: run.node ?? `(${reason})`,
    nodeCount: '1',
    priority: run.isHeld ? '0' : '1',
    detachedJobId: run.detached?.id ?? '(null)',
    tasks: String(resources.tasks),
    cpus: String(cpus),
    memory: memoryText,
    gres: gpus > 0 ? `gres:gpu:${gpus}` : 'N/A',
    tres: `cpu=${cpus},${gpus > 0 ? `gres/gpu=${gpus},` : ''}mem=${memoryText},node=1`,
    submit: formatTimestamp(job.submittedMs),
    start: formatTimestamp(run.startedMs),
    end: formatTimestamp(run.finishedMs),
    disconnectTime: '',
    elapsedSeconds: String(seconds),
    elapsed: formatDuration(seconds),
    cpuTime: formatDuration(seconds * cpus),
    timeLimit: limitSeconds > 0 ? formatDuration(limitSeconds) : 'UNLIMITED',
    timeLeft: limitSeconds > 0 ? formatDuration(Math.max(0, limitSeconds - seconds)) : 'UNLIMITED',
    command: job.command[0] ?? '(null)',
    directory: job.directory,
    input: resolveFilenamePattern(streams.input),
    output: resolveFilenamePattern(streams.output),
    error: resolveFilenamePattern(streams.error ?? streams.output),
    /** Placeholders for the fields that dsh neither records nor measures. */
    emptyPlaceholder: '',
    nullPlaceholder: '(null)',
  };
}
