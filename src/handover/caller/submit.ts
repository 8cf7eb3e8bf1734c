/** Implements `dsh --detach=NODE`: provides a snapshot on NODE, and submits the job there. */
import { machine } from 'node:os';
import * as v from 'valibot';
import { printDiagnostic, printLines } from '../../cli/output.ts';
import { findNode, withDaemon } from '../../clients/daemon/daemon-client.ts';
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
import { findNearest } from '../../core/text/nearest.ts';
import { quoteIfNeeded } from '../../core/text/shell-command.ts';
import type { Launch } from '../../core/wire/job-service.ts';
import type { Request } from '../../core/wire/request.ts';
import type { Handover } from '../node/job.ts';
import type { ReachabilityRequest } from '../node/reachability.ts';
import { planSnapshot, type Snapshot } from '../snapshot.ts';
import { findChain, inheritPaths } from './chain.ts';
import { createSnapshot, joinSnapshot } from './provide-snapshot.ts';
import {
  addToChain,
  findUnusedJobNumber,
  followRecordedJobs,
  withRecord,
  writeRecord,
} from './records.ts';
import { checkNodeDirectories } from './references.ts';
import { type HandoverSession, type SessionTarget, withSession } from './session.ts';
import { VirtualenvError } from './upload.ts';
import { addInactiveVirtualenvs } from './virtualenvs.ts';

/** The inputs that stay the same if a submission is repeated. */
interface Preparation {
  readonly request: Request;
  readonly launch: Launch;
  readonly dependency: string;
  readonly target: SessionTarget;
  readonly probe: ReachabilityRequest;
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
  node: string,
  request: Request,
  launch: Launch,
  notify: HandoverSession['notify'],
): Promise<void> {
  validateRequest(request);
  checkNodeDirectories(request);
  const { target, probe } = await resolveNode(node, request);
  const dependency = await resolveAfter(
    request,
    launch,
    (query) => callJobService({ op: 'list', ...query }),
    target.host.isLocal ? undefined : node,
  );
  const notice = await validateExclusions(request, launch, true);
  if (notice) notify?.(notice);
  if (expectsLocalhost(request)) {
    notify?.(
      "--localhost does not reach this machine from a handed-over job; to reach a port of the job's node from here, use ssh -L",
    );
  }
  const planning = planSnapshot(request);
  void Promise.allSettled([planning, followRecordedJobs().then(startJobService)]);

  const preparation = { request, launch, dependency, target, probe, planning };
  try {
    await withSession(target, notify, (session) => submit(session, preparation, undefined));
  } catch (error) {
    if (!(error instanceof VirtualenvError)) throw error;
    // Ending the first session has removed the partial copy, which may have filled the disk.
    await withSession(target, notify, (session) => submit(session, preparation, error.message));
  }
}

/** Returns how to reach the node, and where it may run the job. The caller may be about to leave. */
function resolveNode(
  name: string,
  { remoteShell, only, exclude }: Request,
): Promise<{ target: SessionTarget; probe: ReachabilityRequest }> {
  return withDaemon(async (daemon) => {
    const caller = await findNode(daemon, undefined);
    const nodes = await daemon.nodes();
    const node = nodes.find((each) => each.name === name);
    const names = nodes.map((each) => each.name);
    if (!node) throw new Error(explainNonMember(name, names));
    const { destination, self: isLocal } = node;
    return {
      target: { host: { name, destination, isLocal }, remoteShell },
      probe: { remoteShell, only, exclude: isLocal ? exclude : [...exclude, caller.name] },
    };
  });
}

function explainNonMember(name: string, nodes: readonly string[]): string {
  const nearest = findNearest(name, nodes);
  const hint = nearest === undefined ? '' : ` (did you mean ${nearest}?)`;
  return `unknown node ${name}${hint}; to add that host to your cluster, run dshctl up ${quoteIfNeeded(name)}`;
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
  { request, launch, dependency, target, probe, planning }: Preparation,
  skipReason: string | undefined,
): Promise<void> {
  const { node } = session;
  const required = await planning;
  const architecture = await session.call('begin', probe);
  const mismatch = architecture === machine() ? undefined : `${node} has another architecture`;
  if (mismatch && required.environments.length > 0) {
    throw new Error(`${mismatch}, so the active environment cannot run there; deactivate it`);
  }

  const complete = (snapshot: Snapshot): Promise<Snapshot> =>
    addInactiveVirtualenvs(session, request, snapshot, skipReason ?? mismatch);
  const minimumId = findUnusedJobNumber(node);
  const submission = { ...(await toSubmission(request, launch, dependency)), minimumId };
  const firstId = await findChain(session, submission);
  if (firstId === undefined) {
    const { job, manifest } = await createSnapshot(session, request, await complete(required));
    const record = (id: string): void => writeRecord({ id, ...target, ...manifest });
    return startJob(session, target, { ...job, submission, launch }, record);
  }

  // The lock keeps `dshctl clean` from deleting the snapshot meanwhile.
  await withRecord(firstId, async (record) => {
    const inherited = inheritPaths(request, record);
    const snapshot = await complete(await planSnapshot(inherited));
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
  const verb = accepted.nodes.length > 1 ? 'may run' : 'runs';
  notify?.(
    `the job ${verb} on ${accepted.nodes.toSorted().join(', ')}, with the system software and home directory of ${node}; get its results with dshctl fetch ${id}`,
  );
}

/** Adds a job to the local list. A failure is only reported, because the job runs anyway. */
async function followJob(
  { host, remoteShell }: SessionTarget,
  id: number,
  name: string | undefined,
): Promise<void> {
  const job = {
    node: host.name,
    id,
    name,
    directory: process.cwd(),
    remoteShell,
    submittedMs: Date.now(),
  };
  await callJobService({ op: 'follow', ...job, submitters: listSubmitters() }).catch(
    ({ message }: Error) => {
      printDiagnostic(`dshctl jobs may not list ${host.name}:${id}: ${message}`);
    },
  );
}
