/** Implements `dsh --detach=NODE`: copies a snapshot to NODE, and submits the job there. */
import { machine } from 'node:os';
import * as v from 'valibot';
import { unsigned } from '../../core/schema.ts';
import type { Launch } from '../../core/wire/job-service.ts';
import type { Request } from '../../core/wire/request.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { listSubmitters } from '../../clients/jobs/submitters.ts';
import { startJobService } from '../../clients/jobs/job-service-startup.ts';
import {
  toSubmission,
  validateExclusions,
  validateRequest,
} from '../../clients/jobs/job-submission.ts';
import { findNode, withDaemon } from '../../clients/daemon/daemon-client.ts';
import { printDiagnostic, printLines } from '../../cli/output.ts';
import { identify } from '../paths.ts';
import { formatNames } from '../../core/text/name-list.ts';
import { describeOmitted } from '../../project/selection.ts';
import { isBelow, listNodeDirectories } from './locations.ts';
import { describeNamesakes } from './namesakes.ts';
import { followRecordedJobs, writeRecord, type HandoverRecord } from './records.ts';
import { checkImports, checkNodeDirectories, checkReferences } from './references.ts';
import { type HandoverSession, withSession, type SessionTarget } from './session.ts';
import { nameEnvironments, planSnapshot, type Snapshot } from '../snapshot.ts';
import {
  listMoves,
  type Upload,
  uploadEnvironments,
  uploadProject,
  VirtualenvError,
} from './upload.ts';
import { addInactiveVirtualenvs } from './virtualenvs.ts';
import type { Handover } from '../node/job.ts';
import type { ReachabilityRequest } from '../node/reachability.ts';
import { isWithin } from '../../core/text/path.ts';

/** What the node and the local record need to know about an uploaded snapshot. */
interface UploadedSnapshot {
  readonly job: Omit<Handover, 'submission' | 'launch'>;
  readonly record: Pick<HandoverRecord, 'root' | 'directory' | 'submitted'>;
}

/** What stays the same if a submission is repeated. */
interface Preparation {
  readonly request: Request;
  readonly launch: Launch;
  readonly target: SessionTarget;
  readonly probe: ReachabilityRequest;
  /** Overlaps the login. Its errors surface where the result is needed. */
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
  const notice = await validateExclusions(request, launch, true);
  if (notice) notify?.(notice);
  const planning = planSnapshot(request);
  void Promise.allSettled([planning, followRecordedJobs().then(startJobService)]);

  const preparation = { request, launch, target, probe, planning };
  try {
    await withSession(target, notify, (session) => submit(session, preparation, undefined));
  } catch (error) {
    if (!(error instanceof VirtualenvError)) throw error;
    // Ending the first session has removed the partial copy, which may have filled the disk.
    await withSession(target, notify, (session) => submit(session, preparation, error.message));
  }
}

/** @param obstacle Why the inactive virtualenvs must be skipped, if that is known. */
async function submit(
  session: HandoverSession,
  { request, launch, target, probe, planning }: Preparation,
  obstacle: string | undefined,
): Promise<void> {
  const { node, notify } = session;
  const required = await planning;
  const architecture = await session.call('begin', probe);
  const mismatch = architecture === machine() ? undefined : `${node} has another architecture`;
  if (mismatch && required.environments.length > 0) {
    throw new Error(`${mismatch}; deactivate the environment`);
  }

  const snapshot = await addInactiveVirtualenvs(session, request, required, obstacle ?? mismatch);
  const { record, job } = await uploadSnapshot(session, request, snapshot);
  const submission = await toSubmission(request, launch, node);
  const accepted = await session.call('submit', { ...job, submission, launch });
  const id = `${node}:${v.parse(unsigned, accepted.id)}`;
  await confirmJob(session, { id, ...target, ...record, fetched: [] }, accepted.id);

  printLines([id]);
  for (const problem of accepted.problems) notify?.(problem);
  notify?.(
    `the job runs on ${accepted.nodes.join(', ')}, with the system software and home directory of ${node}; get its results with dshctl fetch ${id}`,
  );
}

/** Returns how to reach the node, and where it may run the job. The caller may be about to leave. */
function resolveNode(
  name: string,
  { remoteShell, only, exclude }: Request,
): Promise<{ target: SessionTarget; probe: ReachabilityRequest }> {
  return withDaemon(async (daemon) => {
    const caller = await findNode(daemon, undefined);
    const { destination, self: isLocal } = await findNode(daemon, name);
    return {
      target: { host: { name, destination, isLocal }, remoteShell },
      probe: { remoteShell, only, exclude: isLocal ? exclude : [...exclude, caller.name] },
    };
  });
}

async function uploadSnapshot(
  session: HandoverSession,
  request: Request,
  snapshot: Snapshot,
): Promise<UploadedSnapshot> {
  const importedRoots = listImportedRoots(snapshot);
  const { links, searchPath } = await checkReferences(session, request, snapshot);
  await printNotices(session, request, snapshot);

  const names = nameEnvironments(snapshot, [importedRoots, request.allowedPaths]);
  const { project, environments } = await createRemoteSnapshot(session, snapshot, names);
  const moves = listMoves([project, ...environments]);
  await session.call('link', project.path, links, moves);
  const submitted = await uploadProject(session, project, snapshot);
  await uploadEnvironments(session, environments, snapshot, importedRoots);

  const { python } = snapshot;
  const isCopied = python && environments.some((tree) => isBelow(tree, python.program));
  return {
    job: {
      moves,
      searchPath,
      hasEnvironment: environments.length > 0,
      python: isCopied ? python : undefined,
      isNodeOnly: isNodeOnly(request, project),
    },
    record: { root: project.root, directory: project.path, submitted },
  };
}

/** Returns the project's paths if it has editable packages. Throws like `checkImports`. */
function listImportedRoots(snapshot: Snapshot): string[] {
  const { project, python, otherPythons } = snapshot;
  const results = [python ?? [], otherPythons].flat().map((each) => checkImports(snapshot, each));
  return results.includes(true) ? [project.root, project.alias] : [];
}

async function printNotices(
  session: HandoverSession,
  request: Request,
  snapshot: Snapshot,
): Promise<void> {
  const { notify } = session;
  if (!notify) return;
  const omitted = formatNames(describeOmitted(snapshot.project));
  if (omitted) notify(`left out or left empty what git ignores (see --include): ${omitted}`);
  const namesakes = await describeNamesakes(session, request, snapshot);
  if (namesakes) notify(namesakes);
}

async function createRemoteSnapshot(
  session: HandoverSession,
  { project, environments }: Snapshot,
  environmentNames: readonly string[],
): Promise<{ project: Upload; environments: Upload[] }> {
  const [projectCopy, ...copies] = await session.call('create', project.root, environmentNames);
  const { path } = projectCopy;
  const [remote] = await session.call('identify', [path]);
  if (remote?.isNetwork && identify(path)?.isNetwork === false) {
    throw new Error(`${session.node} gets ${path} from this machine; see FILES in dshctl(1)`);
  }
  // The trees come last, so that the node cannot override what is sent.
  return {
    project: { ...projectCopy, ...project },
    environments: environments.map((tree, index) => ({ ...copies[index]!, ...tree })),
  };
}

/** Returns whether other nodes would look for the snapshot on their own disks. */
function isNodeOnly(request: Request, project: Upload): boolean {
  const hidesSnapshot = (path: string): boolean =>
    path === project.root || path === process.cwd() || isWithin(project.path, path);
  return request.skipsMount || listNodeDirectories(request).some(hidesSnapshot);
}

/** Records the job locally first, because the node keeps only a confirmed job. */
async function confirmJob(
  session: HandoverSession,
  record: HandoverRecord,
  remoteId: number,
): Promise<void> {
  const { id, host, remoteShell } = record;
  writeRecord(record);
  if (!host.isLocal) {
    const job = { node: host.name, id: remoteId, directory: process.cwd(), remoteShell };
    await callJobService({ op: 'follow', ...job, submitters: listSubmitters() }).catch(
      ({ message }: Error) => {
        printDiagnostic(`dshctl jobs may not list ${id}: ${message}`);
      },
    );
  }
  await session.call('confirm').catch(({ message }: Error) => {
    throw new Error(`${message}; check dshctl jobs ${id} before you submit again`);
  });
}
