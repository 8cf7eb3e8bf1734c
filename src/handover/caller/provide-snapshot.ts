/** Provides a job's snapshot on its node: uploads a new one, or joins that of an earlier job. */
import { isWithin } from '../../core/text/path.ts';
import { readCommandText } from '../../core/wire/command.ts';
import type { Request } from '../../core/wire/request.ts';
import { resolveAllowedPath } from '../../export-policy/path-access.ts';
import { listDataHomes, recordDataHome } from '../../installation/data-home.ts';
import { checkWords, createMoves } from '../../project/copy/relocation.ts';
import type { Handover } from '../node/job.ts';
import { nameEnvironments, type Snapshot } from '../snapshot.ts';
import { checkUnchanged } from './chain.ts';
import { checkDurable } from './durability.ts';
import { isBelow, listNodeDirectories } from './locations.ts';
import type { HandoverRecord, SnapshotManifest } from './record-format.ts';
import { checkImports, checkReferences } from './references.ts';
import type { HandoverSession } from './session.ts';
import { describeUnsharedPaths } from './unshared-paths.ts';
import { listMoves, type Upload, uploadEnvironments, uploadProject } from './upload.ts';

/** The settings with which a job uses its snapshot. */
export type SnapshotUse = Omit<Handover, 'submission' | 'launch'>;

/**
 * Uploads a snapshot.
 *
 * @throws If the job needs something that the node will not have, or if the transfer fails.
 */
export async function createSnapshot(
  session: HandoverSession,
  request: Request,
  snapshot: Snapshot,
): Promise<{ job: SnapshotUse; manifest: SnapshotManifest }> {
  const importedRoots = listImportedRoots(snapshot);
  const { links, ...references } = await checkReferences(session, request, snapshot);
  await printNotices(session, request, snapshot);

  const allowedPaths = request.allowedPaths.map(resolveAllowedPath);
  const names = nameEnvironments(snapshot, [importedRoots, allowedPaths]);
  const { project, environments } = await createRemoteSnapshot(session, request, snapshot, names);
  const environmentPaths = environments.map(({ path }) => path);
  const use = describeUse(request, snapshot, project.path, environmentPaths);
  await session.call('link', project.path, links, use.moves);
  const contents = await uploadProject(session, project, snapshot);
  await uploadEnvironments(session, environments, snapshot, importedRoots);

  const manifest = {
    ...contents,
    root: project.root,
    directory: project.path,
    links: project.links,
    environments: environmentPaths,
    allowedPaths,
  };
  return { job: { ...use, ...references }, manifest };
}

/**
 * Prepares a job for the snapshot of a chain. Nothing is uploaded.
 *
 * @param snapshot What a new snapshot would have.
 * @throws If that differs from the chain's, or if the job needs something that the node will not have.
 */
export async function joinSnapshot(
  session: HandoverSession,
  request: Request,
  snapshot: Snapshot,
  record: HandoverRecord,
): Promise<SnapshotUse> {
  const names = nameEnvironments(snapshot, [listImportedRoots(snapshot), record.allowedPaths]);
  const environmentPaths = checkUnchanged(record, snapshot, names);
  const { searchPath, softwareNames } = await checkReferences(session, request, snapshot, {
    isChained: true,
  });
  await printNotices(session, request, snapshot);
  await session.call('join', record.directory);
  return {
    ...describeUse(request, snapshot, record.directory, environmentPaths),
    searchPath,
    softwareNames,
  };
}

/** Returns the project's paths if it has editable packages. Throws like `checkImports`. */
export function listImportedRoots(snapshot: Snapshot): string[] {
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
  const unshared = await describeUnsharedPaths(session, request, snapshot);
  if (unshared) notify(unshared);
}

async function createRemoteSnapshot(
  session: HandoverSession,
  { remoteShell }: Request,
  { project, environments }: Snapshot,
  environmentNames: readonly string[],
): Promise<{ project: Upload; environments: Upload[] }> {
  const { destination } = session.peer.host;
  const [lastDataHome = ''] = listDataHomes(destination);
  const created = await session.call(
    'create',
    project.root,
    environmentNames,
    lastDataHome,
    session.node,
  );
  const notice = await recordDataHome(destination, created.dataHome);
  if (notice) session.notify?.(notice);

  const [projectCopy, ...copies] = created.copies;
  await checkDurable(session, projectCopy.path, { dataHome: created.dataHome, remoteShell });
  // The trees come last, so that the node cannot override what is sent.
  return {
    project: { ...projectCopy, ...project },
    environments: environments.map((tree, index) => ({ ...copies[index]!, ...tree })),
  };
}

/** Describes how a job uses a snapshot whose project and environments have these paths on the node. */
function describeUse(
  request: Request,
  { project, environments, python }: Snapshot,
  projectPath: string,
  environmentPaths: readonly string[],
): Omit<SnapshotUse, 'searchPath' | 'softwareNames'> {
  const copies = environments.map((tree, index) => ({ ...tree, path: environmentPaths[index]! }));
  const isCopied = python && environments.some((tree) => isBelow(tree, python.program));
  const moves = [...createMoves([project.root, project.alias], projectPath), ...listMoves(copies)];
  checkWords(readCommandText(request.command).argv, moves);
  return {
    moves,
    hasEnvironment: environments.length > 0,
    python: isCopied ? python : undefined,
    isNodeOnly: isNodeOnly(request, project.root, projectPath),
  };
}

/** Returns whether other nodes would look for the snapshot on their own disks. */
function isNodeOnly(request: Request, root: string, copy: string): boolean {
  const hidesSnapshot = (path: string): boolean =>
    path === root || path === process.cwd() || isWithin(copy, path);
  return request.files !== 'mount' || listNodeDirectories(request).some(hidesSnapshot);
}
