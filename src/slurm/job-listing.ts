/** Which runs a command is asked about, and what it can print of them. */
import { resolve } from 'node:path';
import { readUser } from '../system/user.ts';
import {
  findRuns,
  hasEnded,
  indexOf,
  isLive,
  type Job,
  type JobRun,
  listRuns,
  nameOf,
  numberOf,
  stateCodes,
} from './job.ts';
import type { Given } from './options.ts';
import { findObstacles, type Queue } from './scheduling-rules.ts';
import type { Spooled } from './spool.ts';
import { fillPattern, variablesOfRun } from './environment.ts';
import { formatDuration, formatMoment, parseHosts, splitList } from './value-formats.ts';

const user = readUser().name;

/** The runs of these jobs, or of all if there are none, that match the options --user, --name, --states and the like. */
export function selectRuns(
  { all, findJob }: Spooled,
  ids: readonly string[],
  given: Given,
): readonly JobRun[] {
  const named = splitList(ids.join(',')).flatMap((id) => findRuns(id, findJob));
  const runs =
    ids.length === 0 ? listRuns(all) : [...new Map(named.map((each) => [each.run, each])).values()];
  const states = given.list('states').map((state) => state.toUpperCase());
  const nodes = given.read('nodelist', parseHosts, 'nodes such as a,b[1-3]') ?? [];
  const has = (wanted: readonly string[], ...values: readonly string[]): boolean =>
    wanted.length === 0 || values.some((value) => wanted.includes(value));
  return runs.filter(
    ({ job, run }) =>
      has(given.list('user'), user, String(process.getuid!())) &&
      has([...given.list('name'), ...given.list('jobname')], job.name) &&
      has(given.list('partition'), ...job.partition.split(',')) &&
      has(states, run.state, stateCodes[run.state], 'ALL') &&
      has(nodes, run.node ?? ''),
  );
}

export type Facts = ReturnType<typeof describeRun>;

export function describeRuns(runs: readonly JobRun[], queue: Queue): readonly Facts[] {
  const reasons = new Map(
    [...new Set(runs.map(({ job }) => job))].map((job) => [job, findReasons(job, queue)]),
  );
  return runs.map((each) => describeRun(each, reasons.get(each.job)!(each)));
}

function findReasons(job: Job, queue: Queue): (each: JobRun) => string {
  const obstacleOf = findObstacles(job, queue, Date.now());
  const isFull = job.runs.filter(isLive).length >= (job.array?.most || Infinity);
  return ({ run }) => {
    if (run.reason !== undefined) return run.reason;
    if (run.state === 'FAILED') return 'NonZeroExitCode';
    if (run.state !== 'PENDING') return run.state === 'TIMEOUT' ? 'TimeLimit' : 'None';
    return isLive(run)
      ? 'Resources'
      : (obstacleOf(run) ?? (isFull ? 'JobArrayTaskLimit' : 'Priority'));
  };
}

function describeRun(each: JobRun, reason: string) {
  const { job, run } = each;
  const { resources, streams, limitSeconds } = job;
  const { memoryMebibytes: memory, gpus, cpus } = resources;
  const endMs = hasEnded(run) ? run.endedMs! : Date.now();
  const seconds = Math.max(0, Math.floor((endMs - (run.startedMs ?? endMs)) / 1000));
  const variables = { ...variablesOfRun(each), SLURMD_NODENAME: run.node, SLURM_PROCID: '0' };
  const path = (pattern = '/dev/null'): string =>
    resolve(job.directory, fillPattern(pattern, variables));
  const size = memory === 0 ? '0' : memory % 1024 === 0 ? `${memory / 1024}G` : `${memory}M`;
  return {
    id: nameOf(each),
    number: String(numberOf(each)),
    arrayId: String(job.id),
    index: String(indexOf(each) ?? 'N/A'),
    name: job.name,
    user,
    partition: job.partition,
    comment: job.comment,
    state: run.state,
    code: stateCodes[run.state],
    reason,
    exitCode: run.exitCode ?? '0:0',
    restarts: String(run.restarts),
    dependency: job.dependency || '(null)',
    node: run.node ?? '',
    place: run.node ?? `(${reason})`,
    nodes: '1',
    priority: run.isHeld ? '0' : '1',
    detached: run.detached?.name ?? '(null)',
    tasks: String(resources.tasks),
    cpus: String(cpus),
    memory: size,
    gres: gpus > 0 ? `gres:gpu:${gpus}` : 'N/A',
    tres: `cpu=${cpus},${gpus > 0 ? `gres/gpu=${gpus},` : ''}mem=${size},node=1`,
    submit: formatMoment(job.submittedMs),
    start: formatMoment(run.startedMs),
    end: formatMoment(run.endedMs),
    seconds: String(seconds),
    elapsed: formatDuration(seconds),
    cpuTime: formatDuration(seconds * cpus),
    limit: limitSeconds > 0 ? formatDuration(limitSeconds) : 'UNLIMITED',
    left: limitSeconds > 0 ? formatDuration(Math.max(0, limitSeconds - seconds)) : 'UNLIMITED',
    command: job.command[0] ?? '(null)',
    directory: job.directory,
    input: path(streams.input),
    output: path(streams.output),
    error: path(streams.error ?? streams.output),
    /** For what dsh neither keeps nor measures. */
    none: '',
    null: '(null)',
  };
}
