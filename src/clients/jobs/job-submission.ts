/** Validates the request of `dsh --detach`, and converts it for the job service. */
import { hostname } from 'node:os';
import { toAfterQuery, toDependency } from '../../core/detached/after-option.ts';
import { parseJobId } from '../../core/detached/job-id.ts';
import type { Job } from '../../core/detached/job.ts';
import { checkDetachable } from '../../core/locality/descriptors.ts';
import { exitStatuses } from '../../core/outcome.ts';
import { checkExclusions, hasExclusions } from '../../core/placement/exclusions.ts';
import { readCommandText } from '../../core/wire/command.ts';
import type { Launch, Submission } from '../../core/wire/job-service.ts';
import type { Request } from '../../core/wire/request.ts';
import { readConfiguredNodes } from '../../installation/membership.ts';
import { listImpliedExclusions } from '../daemon/implied-exclusions.ts';
import { getMountNeed } from '../daemon/mount-need.ts';
import { fromBytes, fromEnvironmentEntries } from '../../os/processes/process-attributes.ts';
import { connectOrStartDaemon } from '../daemon/repairs.ts';

/** Throws if the job cannot work, so that the user learns of a typo now and not after hours in the queue. */
export function validateRequest(request: Request): void {
  const refusal = checkDetachable(request);
  if (refusal) throw new Error(refusal);

  const { jobName } = request;
  if (jobName !== undefined && parseJobId(jobName)) {
    throw new Error(`--name ${jobName}: that has the form of a job ID; use a name such as run-1`);
  }

  // A script passes an empty ID if an earlier submission has failed.
  if (request.after.some((list) => list.split(',').includes(''))) {
    throw new Error('--after: a job ID is empty');
  }
}

/**
 * Checks the names that a new job excludes, and returns a notice if one is due.
 *
 * @throws If `-x` names something that is no node.
 */
export async function validateExclusions(
  request: Request,
  launch: Launch,
  copiesProject?: boolean,
): Promise<string | undefined> {
  if (!hasExclusions(request)) return undefined;
  const nodes =
    (await listNodeNames(launch)) ??
    readConfiguredNodes(fromEnvironmentEntries(launch.environment));
  const { refusal, notice } = checkExclusions(request, nodes, copiesProject);
  if (refusal) throw new Error(refusal);
  return notice;
}

/** Returns the error for a program that the local node lacks, unless the options select a node's programs. */
export function findMissingProgramError(request: Request): Error | undefined {
  const { usesNodeSystem, files, nodeDirectories, nodeDirectoriesVariable } = request;
  const mayUseNodePrograms =
    usesNodeSystem ||
    files !== 'mount' ||
    nodeDirectories.length > 0 ||
    nodeDirectoriesVariable !== '';
  if (!request.missingProgram || mayUseNodePrograms) return undefined;
  return Object.assign(new Error(request.missingProgram), { status: exitStatuses.notFound });
}

/**
 * Returns the job that a request describes.
 *
 * @param dependency The result of `resolveAfter`.
 */
export async function toSubmission(
  request: Request,
  launch: Launch,
  dependency: string,
): Promise<Submission> {
  const { only, cpus, memoryBytes, wait, remoteShell, array, retries } = request;
  const { argv } = readCommandText(request.command);
  const exclude = [...request.exclude, ...(await listExclusions(request, launch))];
  const skipsQueue = request.isQueueOptional && !(await hasQueue(only, launch));
  const queueing = wait && !skipsQueue ? { wait: { ...wait, waitedMs: 0 } } : {};
  // Of `SHELL -c SCRIPT NAME ARGUMENT...`, show only the script and its arguments.
  const words = request.isShellScript ? [argv[2], ...argv.slice(4)] : argv;

  return {
    name: request.jobName,
    command: words.join(' '),
    directory: fromBytes(launch.directory),
    constraints: { only, exclude, cpus, memoryBytes, ...getMountNeed(request), ...queueing },
    remoteShell,
    array,
    dependency,
    ifUnsatisfiable: 'failed',
    retries,
  };
}

async function listExclusions(request: Request, { environment }: Launch): Promise<string[]> {
  if (request.files !== 'sync') return [];
  const daemon = await connectOrStartDaemon(fromEnvironmentEntries(environment));
  return daemon ? listImpliedExclusions(daemon, request).finally(daemon.close) : [];
}

/**
 * Returns whether a job can wait in a daemon's queue: false without a daemon, and if `-H` names
 * only hosts outside the cluster.
 */
async function hasQueue(only: readonly string[], launch: Launch): Promise<boolean> {
  const nodes = (await listNodeNames(launch)) ?? [];
  return nodes.some((name) => only.length === 0 || only.includes(name));
}

/** Returns the names of the cluster's nodes, or undefined without a daemon. */
export async function listNodeNames({ environment }: Launch): Promise<string[] | undefined> {
  const daemon = await connectOrStartDaemon(fromEnvironmentEntries(environment));
  const nodes = await daemon?.nodes().finally(daemon.close);
  return nodes?.map(({ name }) => name);
}

/**
 * Converts `--after` to the dependency of a new job.
 *
 * @param listJobs Answers a `list` request from the caller's job store.
 * @param target The node to which the job is handed over, if that is not the local one.
 * @throws If it names no job, several jobs, or a job of another node.
 */
export async function resolveAfter(
  request: Request,
  launch: Launch,
  listJobs: (query: ReturnType<typeof toAfterQuery>) => Promise<readonly Job[]> | readonly Job[],
  target?: string,
): Promise<string> {
  const after = request.after.join();
  if (after === '') return '';
  const node = target ?? (await querySubmittingNode(launch));
  const jobs = await listJobs(toAfterQuery(after));
  const dependency = toDependency(after, { node, isLocal: target === undefined, jobs });
  if (!dependency.ok) throw new Error(dependency.reason);
  return dependency.value;
}

async function querySubmittingNode({ environment }: Launch): Promise<string> {
  const daemon = await connectOrStartDaemon(fromEnvironmentEntries(environment));
  return (await daemon?.about().finally(daemon.close))?.node ?? hostname();
}
