/** Completes a job's stored launch for one attempt. */
import { existsSync } from 'node:fs';
import { formatAttemptName, formatTaskId, type Job, type JobTask } from '../core/detached/job.ts';
import { findVariable, NICE_OFFSET } from '../core/wire/command.ts';
import type { JobResponse } from '../core/wire/job-frames.ts';
import type { JobServiceRequest, Launch } from '../core/wire/job-service.ts';
import { installationRoot } from '../installation/installation.ts';
import { listLogSegments } from '../clients/jobs/job-log.ts';
import {
  fromBytes,
  fromEnvironmentEntries,
  isCredential,
  toByteString,
} from '../os/processes/process-attributes.ts';
import type { Service } from './service-state.ts';

/** Returns the response to a new supervisor. */
export function buildLaunch(service: Service, { job, task }: JobTask): JobResponse {
  const launch = service.store.readLaunch(job);
  const environment = buildEnvironment(service, { job, task }, launch);
  const args = job.batch ? buildBatchArguments({ job, task }).map(toByteString) : launch.arguments;
  const toBuffer = (bytes: string): Buffer => Buffer.from(bytes, 'latin1');
  return {
    id: formatTaskId({ job, task }),
    ageMs: Math.max(0, Date.now() - job.submittedMs),
    logSegment: listLogSegments(task.number).at(-1),
    hasWithheldInput: launch.hasWithheldInput,
    hasChannel: launch.script !== undefined,
    isNodeGranted: task.grant !== undefined && job.constraints.only.length === 0,
    umask: launch.umask,
    nice: launch.nice + NICE_OFFSET,
    limits: launch.limits.flat().join(' '),
    directory: toBuffer(launch.directory),
    argv: ['dsh', ...args].map(toBuffer),
    environment: environment.map(toBuffer),
  };
}

function buildEnvironment(service: Service, { job, task }: JobTask, launch: Launch): string[] {
  const inherited = renewCredentials(service, launch.environment);
  const environment = inherited.filter((entry) => !/^DSH_(?:JOB_ID|ARRAY_INDEX)=/.test(entry));
  environment.push(`DSH_JOB_ID=${formatTaskId({ job, task })}`);
  if (task.index !== undefined) environment.push(`DSH_ARRAY_INDEX=${task.index}`);
  // Python buffers output that goes to a pipe, which would delay the log.
  if (findVariable(launch.environment, 'PYTHONUNBUFFERED') === undefined) {
    environment.push('PYTHONUNBUFFERED=1');
  }
  return environment;
}

/**
 * Returns the arguments of the dsh that runs a batch job. They are not stored, because the
 * installation that has submitted the job may be gone by now.
 */
function buildBatchArguments({ job, task }: JobTask): string[] {
  const { only, exclude, cpus, memoryBytes, wait } = job.constraints;
  const { gpus, gpuMemoryBytes, isFractional, skipsCpuWait } = wait!;
  const hosts = task.grant ? [task.grant.node] : only;
  const gpuMemoryOption = isFractional ? '--gpu-mem' : '--min-gpu-mem';

  const options = ['--detach', '--wait', `--mem=${memoryBytes}`];
  if (!skipsCpuWait) options.push(`--cpus=${task.grant?.cpus ?? cpus}`);
  if (gpus > 0 && !isFractional) options.push(`--gpus=${gpus}`);
  if (gpuMemoryBytes > 0) options.push(`${gpuMemoryOption}=${gpuMemoryBytes}`);
  for (const node of hosts) options.push(`--host=${node}`);
  for (const node of exclude) options.push(`--exclude=${node}`);

  const program = `${installationRoot()}/bin/slurm/dsh-slurm`;
  return [...options, program, '--batch', formatAttemptName({ job, task })];
}

/** Substitutes the credentials of a later login, if that of the submitter has ended. */
function renewCredentials({ credentials }: Service, entries: readonly string[]): readonly string[] {
  const paths = entries.filter(isCredential).map((entry) => entry.replace(/^[^/]*/, ''));
  if (credentials.length === 0 || paths.every((path) => !path || existsSync(path))) return entries;
  return [...entries.filter((entry) => !isCredential(entry)), ...credentials];
}

/** Returns the environment with which to reach a job's cluster. */
export function readClusterEnvironment(service: Service, job: Job): NodeJS.ProcessEnv {
  const { environment = [] } = job.source ?? service.store.readLaunch(job);
  return fromEnvironmentEntries(renewCredentials(service, environment));
}

/** Handles an `upgrade` request durably, or throws. */
export function upgradeEnvironments(
  { store }: Service,
  { ids, environments }: JobServiceRequest<'upgrade'>,
): void {
  function upgrade(text: string): string {
    return environments.map(toByteString).reduce((result, path) => {
      const stem = RegExp.escape(path.slice(0, path.lastIndexOf('-') + 1));
      return result.replaceAll(new RegExp(`${stem}[\\da-f]+`, 'g'), () => path);
    }, text);
  }

  for (const job of ids.flatMap((id) => store.find(Number(id)) ?? [])) {
    const launch = store.readLaunch(job);
    const [args, environment] = [launch.arguments.map(upgrade), launch.environment.map(upgrade)];
    store.replaceLaunch(job, { ...launch, arguments: args, environment });
  }
}

/** Returns one of a job's environment variables, or an empty string. */
export function getVariable({ environment }: Pick<Launch, 'environment'>, name: string): string {
  return fromBytes(findVariable(environment, name) ?? '');
}
