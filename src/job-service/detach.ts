/** Turns the request of `dsh --detach` into a job. */
import { hostname } from 'node:os';
import type { Writable } from 'node:stream';
import { explainBuildNode } from '../core/placement/build-node.ts';
import type { JobResponse } from '../core/wire/job-frames.ts';
import type { Request } from '../core/wire/request.ts';
import {
  findMissingProgramError,
  resolveAfter,
  toSubmission,
  validateExclusions,
  validateRequest,
} from '../clients/jobs/job-submission.ts';
import { listSubmitters } from '../clients/jobs/submitters.ts';
import { readLaunch } from '../os/processes/process-attributes.ts';
import { identifyProcess } from '../os/processes/process-tree.ts';
import { checkCaller } from './caller.ts';
import { queryJobs } from './queries.ts';
import type { Service } from './service-state.ts';
import { submitJob } from './submit.ts';
import { bootId } from './supervision.ts';
import { admitJobToProject } from './synced-project.ts';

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
  const missingProgram = findMissingProgramError(request);
  if (missingProgram) throw missingProgram;
  checkCaller(service, { pid, pidNamespace });
  // A process submits only one job, so its identity also identifies a repeated request.
  const key = [bootId, pidNamespace, pid, identifyProcess(pid)?.startTicks].join('-');
  const launch = { ...readLaunch(pid), hasWithheldInput: request.hasWithheldInput };
  const notice = await validateExclusions(request, launch);
  const dependency = await resolveAfter(request, launch, (query) => queryJobs(service, query));
  const { launch: admitted, buildNode } =
    request.files === 'sync' ? await admitJobToProject(request, launch) : { launch };
  const placed = buildNode ? { ...request, only: [buildNode] } : request;
  const submission = await toSubmission(placed, launch, dependency);
  const job = { submission, launch: admitted, submitters: listSubmitters(pid) };
  const id = await submitJob(service, client, key, job).catch((error: Error) => {
    if (buildNode) error.message += `; ${explainBuildNode(buildNode)}`;
    throw error;
  });
  return { id: String(id), notice, message: describeDependence(request) };
}

/** Returns the reminder of what a job needs from this machine. */
function describeDependence({ files }: Request): string {
  return files === 'sync'
    ? `the job copies the project when it starts, and its results arrive while ${hostname()} is awake`
    : `the job reads your live files, so edits affect it, and it pauses while ${hostname()} sleeps; --detach=NODE hands NODE a snapshot instead`;
}
