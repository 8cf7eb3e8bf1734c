/** Validates the request of `dsh --detach`, and converts it for the job service. */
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
  const { usesNodeSystem, skipsMount, nodeDirectories, nodeDirectoriesVariable } = request;
  const mayUseNodePrograms =
    usesNodeSystem || skipsMount || nodeDirectories.length > 0 || nodeDirectoriesVariable !== '';
  if (!request.missingProgram || mayUseNodePrograms) return undefined;
  return Object.assign(new Error(request.missingProgram), { status: exitStatuses.notFound });
}

/** Returns the job that a request describes. Its dependencies may have the prefix `node:`. */
export async function toSubmission(
  request: Request,
  launch: Launch,
  node = '',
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
    dependency: toDependency(request.after.join(), node),
    ifUnsatisfiable: 'failed',
    retries,
  };
}

async function listExclusions(request: Request, { environment }: Launch): Promise<string[]> {
  if (!request.syncsProject) return [];
  const daemon = await connectOrStartDaemon(fromEnvironmentEntries(environment));
  return daemon ? listImpliedExclusions(daemon, request).finally(daemon.close) : [];
}

/** Returns false without a daemon, and if `-H` names only hosts outside the cluster. */
async function hasQueue(only: readonly string[], launch: Launch): Promise<boolean> {
  const nodes = (await listNodeNames(launch)) ?? [];
  return nodes.some((name) => only.length === 0 || only.includes(name));
}

/** Returns the names of the cluster's nodes, or undefined without a daemon. */
async function listNodeNames({ environment }: Launch): Promise<string[] | undefined> {
  const daemon = await connectOrStartDaemon(fromEnvironmentEntries(environment));
  const nodes = await daemon?.nodes().finally(daemon.close);
  return nodes?.map(({ name }) => name);
}

const AFTER_SEPARATOR = /(?<=[,?:])/;
const BEFORE_BARE_ID = /(?<=^|[,?])(?=\d)/g;

/** Converts --after to Slurm's syntax: removes `node:`, and gives bare IDs the type `afterok`. */
function toDependency(after: string, node: string): string {
  const parts = after.split(AFTER_SEPARATOR).filter((part) => !node || part !== `${node}:`);
  return parts.join('').replaceAll(BEFORE_BARE_ID, 'afterok:');
}
