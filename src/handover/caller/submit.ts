/** Implements `dsh --detach=NODE`: copies a snapshot to NODE, and submits the job there. */
import { machine } from 'node:os';
import * as v from 'valibot';
import { unsigned } from '../../core/schema.ts';
import type { Launch } from '../../core/wire/job-service.ts';
import type { Request } from '../../core/wire/request.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { startJobService } from '../../clients/jobs/job-service-startup.ts';
import { toSubmission, validateRequest } from '../../clients/jobs/job-submission.ts';
import { isWithin } from '../../os/mounts/mount-table.ts';
import { findNode, withDaemon } from '../../clients/daemon/daemon-client.ts';
import { printDiagnostic, printLines } from '../../cli/output.ts';
import { identify } from '../paths.ts';
import { describeIgnored } from '../../project/selection.ts';
import { followRecordedJobs, writeRecord } from './records.ts';
import {
  checkImports,
  checkNodeDirectories,
  checkReferences,
  listNodeDirectories,
} from './references.ts';
import { type HandoverSession, withSession } from './session.ts';
import { nameEnvironments, planSnapshot, type Snapshot } from '../snapshot.ts';
import { uploadEnvironment, uploadProject } from './upload.ts';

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
  const [self, { destination, self: isLocal }] = await withDaemon(async (daemon) => [
    await findNode(daemon, undefined),
    await findNode(daemon, node),
  ]);
  const { remoteShell, only, exclude } = request;
  const directory = process.cwd();
  const target = { host: { name: node, destination, isLocal }, remoteShell };
  // All local preparation overlaps the login. Its errors surface where the results are needed.
  const planning = planSnapshot(request);
  void Promise.allSettled([planning, followRecordedJobs().then(startJobService)]);
  await withSession(target, notify, async (session) => {
    const probe = { remoteShell, only, exclude: isLocal ? exclude : [...exclude, self.name] };
    const snapshot = await planning;
    const architecture = await session.call('begin', probe);
    if (architecture !== machine() && snapshot.environments.length > 0) {
      throw new Error(`${node} has another architecture; deactivate the environment`);
    }
    const { record, job } = await upload(session, request, snapshot);
    const submission = await toSubmission(request, launch, node);
    const accepted = await session.call('submit', { ...job, submission, launch });
    const id = `${node}:${v.parse(unsigned, accepted.id)}`;
    writeRecord({ id, ...target, ...record, fetched: [] });
    if (!isLocal) {
      await callJobService({ op: 'follow', node, id: accepted.id, directory, remoteShell }).catch(
        ({ message }: Error) => printDiagnostic(`dshctl jobs may not list ${id}: ${message}`),
      );
    }
    await session.call('confirm').catch(({ message }: Error) => {
      throw new Error(`${message}; check dshctl jobs ${id} before you submit again`);
    });
    printLines([id]);
    for (const problem of accepted.unreachable) notify?.(problem);
    notify?.(
      `the job runs on ${accepted.nodes.join(', ')}, with the system software and home directory of ${node}; get its results with dshctl fetch ${id}`,
    );
  });
}

async function upload(session: HandoverSession, request: Request, snapshot: Snapshot) {
  const { project, environments, python, policy } = snapshot;
  const importedRoots = checkImports(snapshot);
  const { links, searchPath } = await checkReferences(session, request, snapshot);
  const ignored = describeIgnored(project.root, project.entries);
  if (ignored) session.notify?.(`skipped what git ignores (see --include): ${ignored}`);
  const names = nameEnvironments(snapshot, [importedRoots, request.allowedPaths]);
  const copies = await session.call('create', project.root, names);
  const trees = [project, ...environments].map((tree, at) => ({ ...copies[at]!, ...tree }));
  const directory = trees[0]!.path;
  const [remote] = await session.call('identify', [directory]);
  if (remote?.isNetwork && identify(directory)?.isNetwork === false) {
    throw new Error(`${session.node} gets ${directory} from this machine; see FILES in dshctl(1)`);
  }
  await session.call('link', directory, links, listMoves(trees));
  const submitted = await uploadProject(session, trees[0]!, policy);
  for (const [at, tree] of trees.entries()) {
    if (tree.staging === tree.path) continue;
    await uploadEnvironment(session, tree, policy);
    const moves = listMoves(trees.slice(1, at + 1));
    await session.call('install', copies[at]!, { links: tree.links, moves, importedRoots });
  }
  // Other nodes would look for the snapshot on their own disks.
  const hidesSnapshot = (path: string) =>
    [project.root, process.cwd()].includes(path) || isWithin(directory, path);
  const isNodeOnly = request.skipsMount || listNodeDirectories(request).some(hidesSnapshot);
  const job = {
    moves: listMoves(trees),
    searchPath,
    isNodeOnly,
    python: environments[0] && python,
  };
  return { job, record: { root: project.root, directory, submitted } };
}

function listMoves(trees: readonly Record<'root' | 'alias' | 'path', string>[]) {
  return trees.flatMap(({ root, alias, path }) =>
    [root, alias].map((from) => [from, path] as const),
  );
}
