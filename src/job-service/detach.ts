/** Turns the request of `dsh --detach` into a job. */
import { hostname } from 'node:os';
import type { Writable } from 'node:stream';
import { checkDetachable } from '../core/locality/descriptors.ts';
import { exitStatuses } from '../core/outcome.ts';
import { readCommandText } from '../core/wire/command.ts';
import type { JobResponse } from '../core/wire/job-frames.ts';
import type { Launch, Submission } from '../core/wire/job-service.ts';
import type { Request } from '../core/wire/request.ts';
import { getMountNeed } from '../system/mount-need.ts';
import { fromBytes, fromEnvironmentEntries } from '../system/process-attributes.ts';
import { identifyProcess } from '../system/process-tree.ts';
import { connectOrStartDaemon } from '../system/repairs.ts';
import { checkCaller, readCallerLaunch } from './caller.ts';
import { getVariable } from './launch.ts';
import type { Service } from './service-state.ts';
import { submitJob } from './submit.ts';
import { bootId } from './supervision.ts';

/**
 * Submits the job, and returns what the client prints.
 *
 * @throws As `submitJob` does.
 */
export async function submitDetachedJob(
  service: Service,
  client: Writable,
  request: Request,
): Promise<JobResponse> {
  const { clientPid: pid, clientPidNamespace: pidNamespace = 0 } = request;
  validateRequest(request);
  checkCaller(service, { pid, pidNamespace });
  // A process submits only one job, so its identity also identifies a repeated request.
  const key = [bootId, pidNamespace, pid, identifyProcess(pid)?.startTicks].join('-');
  const launch = readCallerLaunch(pid);
  // With --detach=NODE, this is NODE, and the user knows its jobs as NODE:ID.
  const node = getVariable(launch, 'DSH_SUBMITTING_NODE');
  const submission = await toSubmission(request, launch, node);
  const id = await submitJob(service, client, key, { submission, launch });
  return {
    id: node ? `${node}:${id}` : String(id),
    message: `you may log out, but a running job may pause if ${node || hostname()} is suspended, and is lost if it is shut down`,
  };
}

/** Throws if the job cannot work, so that the user learns of a typo now and not after hours in the queue. */
function validateRequest(request: Request): void {
  const refusal = checkDetachable(request);
  if (refusal) throw new Error(refusal);
  const { usesNodeSystem, skipsMount, nodeDirectories, nodeDirectoriesVariable } = request;
  const mayUseNodePrograms =
    usesNodeSystem || skipsMount || nodeDirectories.length > 0 || nodeDirectoriesVariable !== '';
  if (request.missingProgram && !mayUseNodePrograms)
    throw Object.assign(new Error(request.missingProgram), { status: exitStatuses.notFound });
  // A script passes an empty ID if an earlier submission has failed.
  if (request.after.some((list) => list.split(',').includes('')))
    throw new Error('--after: a job ID is empty');
}

async function toSubmission(request: Request, launch: Launch, node: string): Promise<Submission> {
  const { only, exclude, cpus, memoryBytes, wait, remoteShell, array, retries } = request;
  const { argv } = readCommandText(request.command);
  const skipsQueue = request.isQueueOptional && !(await hasQueue(only, launch));
  const queueing = wait && !skipsQueue && { wait: { ...wait, waitedMs: 0 } };
  return {
    name: request.jobName,
    command: (request.isShellScript ? [argv[2], ...argv.slice(4)] : argv).join(' '),
    directory: fromBytes(launch.directory),
    constraints: { only, exclude, cpus, memoryBytes, ...getMountNeed(request), ...queueing },
    remoteShell,
    array,
    dependency: toDependency(request.after.join(), node),
    ifUnsatisfiable: 'failed',
    retries,
  };
}

/** Returns false without a daemon, and if `-H` names only hosts outside the cluster. */
async function hasQueue(only: readonly string[], { environment }: Launch): Promise<boolean> {
  const daemon = await connectOrStartDaemon(fromEnvironmentEntries(environment));
  const nodes = (await daemon?.nodes().finally(daemon.close)) ?? [];
  return nodes.some(({ name }) => only.length === 0 || only.includes(name));
}

function toDependency(after: string, node: string): string {
  const parts = after.split(/(?<=[,?:])/).filter((part) => !node || part !== `${node}:`);
  return parts.join('').replaceAll(/(?<=^|[,?])(?=\d)/g, 'afterok:');
}
