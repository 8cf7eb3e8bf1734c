/** Selects the tasks that match a Slurm command's filters, and formats their fields as Slurm does. */
import { basename, resolve } from 'node:path';
import { splitHostList } from '../core/cluster/host-list.ts';
import { JOB_ID_PATTERN, type Job, type JobTask, type Task } from '../core/detached/job.ts';
import { MEBIBYTE } from '../core/gpus.ts';
import { cleanText } from '../core/text/clean-text.ts';
import { formatRowId, type JobRow } from '../clients/jobs/job-reports.ts';
import { readUser } from '../os/user.ts';
import { expandFilenamePattern, jobIdentityEnvironment } from './environment.ts';
import { callService, getBatchOptions, getExitCode, getSlurmState, stateCodes } from './job.ts';
import { queryNodes, readHosts, toNodeNames } from './nodes.ts';
import type { ParsedOptions } from './options.ts';
import { formatSlurmDuration, formatTimestamp } from './value-formats.ts';

const user = readUser().name;

/**
 * Returns jobs with only the tasks that match filters such as --user, --name and --states.
 *
 * @param idLists If empty, the unfinished tasks are considered, and those finished since `sinceMs`.
 */
export async function selectJobs(
  idLists: readonly string[],
  options: ParsedOptions,
  sinceMs?: number,
): Promise<readonly Job[]> {
  const ids = idLists.length > 0 ? splitHostList(idLists.join(',')) : undefined;
  const invalid = ids?.find((id) => !JOB_ID_PATTERN.test(id));
  if (invalid) throw new Error(`Invalid job id ${invalid}`);

  const states = options.list('states').map((state) => state.toUpperCase());
  const hosts = readHosts(options, 'nodelist');
  const nodes = hosts.length > 0 ? toNodeNames(hosts, await queryNodes()) : [];
  const matches = (wanted: readonly string[], ...values: readonly string[]): boolean =>
    wanted.length === 0 || values.some((value) => wanted.includes(value));
  const isWantedJob = (job: Job): boolean =>
    matches(options.list('user'), user, String(process.getuid!())) &&
    matches([...options.list('name'), ...options.list('jobname')], getName(job)) &&
    matches(options.list('partition'), ...getBatchOptions(job).partition.split(','));
  const isWantedTask = (task: Task): boolean =>
    matches(states, getSlurmState(task), stateCodes[getSlurmState(task)], 'ALL') &&
    matches(nodes, task.node ?? '');

  const jobs = await callService({ op: 'list', ids, sinceMs });
  return jobs.filter(isWantedJob).map((job) => ({ ...job, tasks: job.tasks.filter(isWantedTask) }));
}

function getName({ name, command }: Job): string {
  return name ?? basename(command.split(/\s/)[0]!);
}

/** The printable fields of a row. */
export type JobFields = ReturnType<typeof describeRow>;

/** Returns the printable fields of a row. */
export function describeRow(row: JobRow) {
  const { job, task, group } = row;
  const { partition, comment, command } = getBatchOptions(job);
  const reason = cleanText(getReason(task), Infinity);
  return {
    id: formatRowId(row),
    rawId: String(group ? job.id : task.number),
    arrayId: String(job.id),
    arrayIndex: String(group?.indices ?? task.index ?? 'N/A'),
    name: cleanText(getName(job), Infinity),
    user,
    partition,
    comment,
    state: getSlurmState(task),
    stateCode: stateCodes[getSlurmState(task)],
    reason,
    exitCode: getExitCode(task).join(':'),
    restarts: String(task.earlierAttempts.length),
    dependency: job.dependency || '(null)',
    node: task.node ?? '',
    nodeOrReason: task.node && !task.disconnectedMs ? task.node : `${task.node ?? ''}(${reason})`,
    priority: task.isHeld ? '0' : '1',
    command: cleanText(command[0] ?? '(null)', Infinity),
    directory: job.directory,
    /** Placeholders for the fields that dsh neither records nor measures. */
    emptyPlaceholder: '',
    nullPlaceholder: '(null)',
    ...describeResources(row),
    ...describeTimes(row),
    ...describeStreams(row),
  };
}

const pendingReasons = {
  held: 'JobHeldUser',
  begin: 'BeginTime',
  dependency: 'Dependency',
  unsatisfiable: 'DependencyNeverSatisfied',
  'array-limit': 'JobArrayTaskLimit',
  resources: 'Resources',
  priority: 'Priority',
};

function getReason(task: Task): string {
  const { pendingReason, disconnectedMs, result, state } = task;
  if (pendingReason) {
    return pendingReason.kind === 'error' ? pendingReason.text : pendingReasons[pendingReason.kind];
  }
  // Slurm has no state for an outage, so the job stays RUNNING and gets a reason.
  if (disconnectedMs) return 'Disconnected';
  if (state !== 'failed') return 'None';
  return getSlurmState(task) === 'TIMEOUT' ? 'TimeLimit' : (result?.message ?? 'NonZeroExitCode');
}

function describeResources({ job, task }: JobTask) {
  const { cpus } = task.grant ?? job.constraints;
  const { memoryBytes, wait } = job.constraints;
  const gpus = wait && !wait.isFractional ? wait.gpus : 0;
  const memory = formatMemory(memoryBytes);
  return {
    nodeCount: '1',
    tasks: String(getBatchOptions(job).tasks),
    cpus: String(cpus),
    memory,
    gres: gpus > 0 ? `gres:gpu:${gpus}` : 'N/A',
    tres: `cpu=${cpus},${gpus > 0 ? `gres/gpu=${gpus},` : ''}mem=${memory},node=1`,
  };
}

function formatMemory(bytes: number): string {
  const mebibytes = Math.ceil(bytes / MEBIBYTE);
  if (mebibytes === 0) return '0';
  return mebibytes % 1024 === 0 ? `${mebibytes / 1024}G` : `${mebibytes}M`;
}

function describeTimes({ job, task }: JobTask) {
  const limitSeconds = job.batch?.limitSeconds ?? 0;
  const endMs = task.finishedMs ?? Date.now();
  const seconds = Math.max(0, Math.floor((endMs - (task.startedMs ?? endMs)) / 1000));
  return {
    submit: formatTimestamp(job.submittedMs),
    start: formatTimestamp(task.startedMs),
    end: formatTimestamp(task.finishedMs),
    disconnectTime: task.disconnectedMs ? formatTimestamp(task.disconnectedMs) : '',
    elapsedSeconds: String(seconds),
    elapsed: formatSlurmDuration(seconds),
    cpuTime: formatSlurmDuration(seconds * (task.grant ?? job.constraints).cpus),
    timeLimit: limitSeconds > 0 ? formatSlurmDuration(limitSeconds) : 'UNLIMITED',
    timeLeft:
      limitSeconds > 0 ? formatSlurmDuration(Math.max(0, limitSeconds - seconds)) : 'UNLIMITED',
  };
}

function describeStreams({ job, task }: JobTask) {
  const { input, output, error } = getBatchOptions(job).streams;
  const environment = {
    SLURMD_NODENAME: task.node,
    SLURM_PROCID: '0',
    ...jobIdentityEnvironment({ job, task }),
  };
  const toPath = (pattern: string | undefined): string =>
    pattern ? resolve(job.directory, expandFilenamePattern(pattern, environment)) : '/dev/null';
  const outputPath = toPath(output);
  return { input: toPath(input), output: outputPath, error: error ? toPath(error) : outputPath };
}
