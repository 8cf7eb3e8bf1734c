/** Implements `dsh --detach=NODE`: provides a snapshot on NODE, and submits the job there. */
import { machine } from 'node:os';
import * as v from 'valibot';
import { printDiagnostic, printLines } from '../../cli/output.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { startJobService } from '../../clients/jobs/job-service-startup.ts';
import {
  resolveAfter,
  toSubmission,
  validateExclusions,
  validateRequest,
} from '../../clients/jobs/job-submission.ts';
import { listSubmitters } from '../../clients/jobs/submitters.ts';
import { unsigned } from '../../core/schema.ts';
import type { Launch } from '../../core/wire/job-service.ts';
import type { Request } from '../../core/wire/request.ts';
import { openProject, type Project } from '../../project/copy/identity.ts';
import { rememberIncludes } from '../../project/copy/includes.ts';
import { takeMissingResults } from '../../project/copy/remote-results.ts';
import { findProjectRoot } from '../../project/copy/root.ts';
import { takeUnfetched } from '../../project/copy/unfetched.ts';
import { LoginError } from '../../ssh/filtered-login.ts';
import type { Handover } from '../node/job.ts';
import { planSnapshot, type Snapshot } from '../snapshot.ts';
import { findChain, inheritPaths } from './chain.ts';
import { createSnapshot, joinSnapshot } from './provide-snapshot.ts';
import {
  addToChain,
  findUnusedJobNumber,
  followRecordedJobs,
  toJobSource,
  withRecord,
  writeRecord,
} from './records.ts';
import { checkNodeDirectories } from './references.ts';
import { type HandoverSession, type SessionTarget, withSession } from './session.ts';
import { findUntrustedIdentity, resolveTarget, restrictLaunch, type Target } from './target.ts';
import { VirtualenvError } from './upload.ts';
import { checkStoredCredentials } from './stored-credentials.ts';
import { addInactiveVirtualenvs } from './virtualenvs.ts';

/** The inputs that stay the same if a submission is repeated. */
interface Preparation {
  readonly request: Request;
  readonly launch: Launch;
  readonly dependency: string;
  readonly project: Project;
  readonly target: Target;
  readonly untrustedIdentity: string | undefined;
  /**
   * The snapshot, which is planned during the login. Its errors surface where the result is needed.
   */
  readonly planning: Promise<Snapshot>;
}

/**
 * Hands a job over, and prints its ID.
 *
 * @throws A one-line error. The node then has neither the job nor its files.
 */
export async function handOver(
  name: string,
  given: Request,
  launch: Launch,
  notify: HandoverSession['notify'],
): Promise<void> {
  validateRequest(given);
  checkNodeDirectories(given);
  const project = openProject(findProjectRoot());
  const target = await resolveTarget(name, given);
  const untrustedIdentity = await findUntrustedIdentity(target);
  const { filter } = rememberIncludes(project, given.includedPaths, untrustedIdentity);
  const { host, isStandalone } = target.session;
  const missing = [
    ...takeMissingResults(project, filter, process.cwd()),
    ...takeUnfetched(project.id, (error) => notify?.((error as Error).message)),
  ];
  if (missing.length > 0) throw new Error(missing.join('; '));
  const request = isStandalone ? withoutCluster(given) : given;
  const dependency = await resolveAfter(
    request,
    launch,
    (query) => callJobService({ op: 'list', ...query }),
    host.isLocal ? undefined : host.name,
  );
  const notice = await validateExclusions(request, launch, true);
  if (notice) notify?.(notice);
  if (expectsLocalhost(request)) {
    notify?.(
      "--localhost does not reach this machine from a handed-over job; to reach a port of the job's node from here, use ssh -L",
    );
  }
  const planning = planSnapshot(request, filter);
  void Promise.allSettled([planning, followRecordedJobs().then(() => startJobService())]);

  const preparation = { request, launch, dependency, project, target, untrustedIdentity, planning };
  const attempt = (skipReason?: string): Promise<void> =>
    withSession(target.session, notify, (session) => submit(session, preparation, skipReason));
  try {
    await attempt();
  } catch (error) {
    if (error instanceof LoginError && target.suggestion) {
      error.message += ` (did you mean ${target.suggestion}?)`;
    }
    if (!(error instanceof VirtualenvError)) throw error;
    // Ending the first session has removed the partial copy, which may have filled the disk.
    await attempt(error.message);
  }
}

/** Returns the request for a standalone host, which always has a queue, and knows no other node. */
function withoutCluster(request: Request): Request {
  const exclusions = { exclude: [], excludeVariable: undefined };
  return { ...request, ...exclusions, remoteShell: 'ssh', isQueueOptional: false };
}

/** Returns whether the user has asked for a local port or socket. */
function expectsLocalhost({ localhostLists, localhostVariable }: Request): boolean {
  const last = localhostLists.at(-1) ?? localhostVariable;
  return last !== '' && last !== 'node';
}

/**
 * Submits the job with a new snapshot, or with that of the jobs that it waits for.
 *
 * @param skipReason Why the inactive virtualenvs must be skipped, if that is known.
 */
async function submit(
  session: HandoverSession,
  preparation: Preparation,
  skipReason: string | undefined,
): Promise<void> {
  const { request, dependency, project, untrustedIdentity, planning } = preparation;
  const { session: target, probe } = preparation.target;
  const { node } = session;
  const required = await planning;
  const launch = await restrictLaunch(
    preparation.launch,
    target,
    untrustedIdentity,
    session.notify,
  );
  const architecture = await session.call('begin', probe ?? null);
  const mismatch = architecture === machine() ? undefined : `${node} has another architecture`;
  if (mismatch && required.environments.length > 0) {
    throw new Error(`${mismatch}, so the active environment cannot run there; deactivate it`);
  }

  async function complete(snapshot: Snapshot): Promise<Snapshot> {
    const whole = await addInactiveVirtualenvs(session, request, snapshot, skipReason ?? mismatch);
    if (untrustedIdentity !== undefined) checkStoredCredentials(whole, node);
    return whole;
  }

  const minimumId = findUnusedJobNumber(node);
  const submission = { ...(await toSubmission(request, launch, dependency)), minimumId };
  const firstId = await findChain(session, submission);
  if (firstId === undefined) {
    const { job, manifest } = await createSnapshot(
      session,
      { ...request, remoteShell: target.remoteShell },
      await complete(required),
    );
    const record = (id: string): void =>
      writeRecord({ id, ...target, projectId: project.id, ...manifest });
    return startJob(session, target, { ...job, submission, launch }, record);
  }

  // The lock keeps `dshctl clean` from deleting the snapshot meanwhile.
  await withRecord(firstId, async (record) => {
    const inherited = inheritPaths(request, project, record);
    const snapshot = await complete(await planSnapshot(inherited, required.filter));
    const job = await joinSnapshot(session, inherited, snapshot, record);
    await startJob(session, target, { ...job, submission, launch }, (id) =>
      addToChain(firstId, id),
    );
    session.notify?.(
      `the job runs in the snapshot of ${firstId}, so it sees that job's files and can overwrite them; their results share one directory`,
    );
  });
}

/**
 * Submits a job whose snapshot is on the node, and prints its ID.
 *
 * @param record Records the job locally. That comes first, because the node keeps only a confirmed job.
 */
async function startJob(
  session: HandoverSession,
  target: SessionTarget,
  handover: Handover,
  record: (id: string) => void,
): Promise<void> {
  const { node, notify } = session;
  const accepted = await session.call('submit', handover);
  const id = `${node}:${v.parse(unsigned, accepted.id)}`;
  record(id);
  if (!target.host.isLocal) await followJob(target, accepted.id, handover.submission.name);
  await session.call('confirm').catch((cause: Error) => {
    throw new Error(`${cause.message}; check dshctl jobs ${id} before you submit again`, { cause });
  });

  printLines([id]);
  for (const problem of accepted.problems) notify?.(problem);
}

/** Adds a job to the local list. A failure is only reported, because the job runs anyway. */
async function followJob(
  target: SessionTarget,
  id: number,
  name: string | undefined,
): Promise<void> {
  const job = {
    ...toJobSource(target),
    id,
    name,
    directory: process.cwd(),
    submittedMs: Date.now(),
  };
  await callJobService({ op: 'follow', ...job, submitters: listSubmitters() }).catch(
    ({ message }: Error) => {
      printDiagnostic(`dshctl jobs may not list ${job.node}:${id}: ${message}`);
    },
  );
}
