/** Finds the project and its workspace, and runs one half of `synchronize.ts` on them. */
import { dirname, join, relative, resolve } from 'node:path';
import { isWithin } from '../core/text/path.ts';
import { formatSuggestion } from '../core/text/shell-command.ts';
import { createAccessCheck } from '../export-policy/path-access.ts';
import { recordDataHome } from '../installation/data-home.ts';
import { isWorkspace } from '../installation/node-storage.ts';
import { listUsedHosts, recordUsedHost } from '../installation/used-hosts.ts';
import {
  findLastRoot,
  findProject,
  openProject,
  type Project,
  readDecisions,
} from '../project/copy/identity.ts';
import { createPathFilter } from '../project/copy/path-filter.ts';
import { checkWords, createMoves } from '../project/copy/relocation.ts';
import { findAlias, findProjectRoot } from '../project/copy/root.ts';
import { selectProject } from '../project/copy/selection.ts';
import { checkDecided } from '../project/copy/undecided.ts';
import type { CommandContext } from './compare/comparison.ts';
import { checkProjectSize, readFileSet, selectFiles } from './compare/file-set.ts';
import { rememberIncludes } from '../project/copy/includes.ts';
import { migrateLateEdits } from './compare/migration.ts';
import { ListingCache } from './node/listing-cache.ts';
import {
  type Inspection,
  type InspectionRequest,
  type PreparedWorkspace,
  PROJECT_VARIABLE,
  type Reporter,
  type SyncRequest,
} from './protocol.ts';
import { startListing } from './node/remote-listing.ts';
import { listBuildNodes } from './state/build-hosts.ts';
import { locateListingCache, locateWorkspaceRecord } from './state/state-paths.ts';
import { collectResults, prepareWorkspace } from './synchronize.ts';
import { createWorkspace, type NodeAccess, reopenWorkspace } from './node/workspace.ts';

/** Examines a command's project without a node. Throws if the command must not start. */
export function inspectProject(request: InspectionRequest): Inspection {
  const project = enterProject(request.directory);
  if (request.checksDecisions) {
    const { filter } = rememberIncludes(project, request.includedPaths);
    checkDecided(project.root, selectProject(project.root, filter), filter, request.outputFiles);
  }
  return { projectId: project.id, buildNodes: listBuildNodes(project.id) };
}

/** Prepares a workspace, or fetches the results from a prepared one. Throws a one-line error. */
export async function handleRequest(
  request: SyncRequest,
  { peer, shell }: Pick<NodeAccess, 'peer' | 'shell'>,
  report: Reporter,
): Promise<PreparedWorkspace> {
  const { prepared, destination, directory } = request;
  const project = prepared ? reenterProject(prepared.project.id) : enterProject(directory);
  const cache = new ListingCache(shell, locateListingCache(destination, project.id));
  const node = { peer, shell, cache };
  if (!prepared) return await prepare(request, node, project, report);
  await collect(request, node, { ...prepared, project }, report);
  return prepared;
}

function enterProject(directory: string): Project {
  process.chdir(directory);
  return openProject(findProjectRoot());
}

/** Returns to a command's project. The command's own directory may be gone by now. */
function reenterProject(id: string): Project {
  const project = findProject(id);
  if (!project) throw new Error(`the project ${findLastRoot(id)} has been moved or deleted`);
  process.chdir(project.root);
  return project;
}

async function prepare(
  request: SyncRequest,
  node: NodeAccess,
  project: Project,
  report: Reporter,
): Promise<PreparedWorkspace> {
  const { destination, remoteShell, directory } = request;
  const { id, root } = project;
  const submittedId = request.jobId === undefined ? id : (process.env[PROJECT_VARIABLE] ?? id);
  if (submittedId !== id) {
    throw new Error(`${root} is no longer the project that the job was submitted in`);
  }
  migrateLateEdits(project);
  const { filter, given } = rememberIncludes(
    project,
    request.includedPaths,
    request.untrustedIdentity,
  );
  const known = listKnownDirectories(destination, id);

  // The node works while the files are listed, unless a refusal would leave a new workspace behind.
  const opening = known.length > 0 ? createWorkspace(node, project, known) : undefined;
  opening?.catch(() => {});
  const listing = opening && startListing(node.cache);
  const select = () => selectFiles(root, filter, relative(root, directory));
  const files = select();
  if (request.jobId === undefined) checkDecided(root, files, filter, request.outputFiles);
  if (!opening) checkProjectSize(files);
  const workspace = await (opening ?? createWorkspace(node, project, known));

  const { lockPath } = workspace;
  const storage = { path: id, directory: dirname(lockPath) };
  await recordUsedHost({ destination, remoteShell: [...remoteShell], storage });
  await reportLocation(destination, workspace.dataHome, storage.directory, report);
  const moves = createMoves([root, findAlias(root)], workspace.root);
  checkWords(request.argv, moves);
  const view = { ...createContext(request, project, lockPath, report), files, select, listing };
  return {
    project,
    repositories: files.repositories,
    directory: join(workspace.root, relative(root, directory)),
    moves,
    given,
    lockPath,
    recordDirectory: locateWorkspaceRecord(lockPath),
    start: await prepareWorkspace(workspace, view),
  };
}

function listKnownDirectories(destination: string, projectId: string): string[] {
  const hosts = listUsedHosts().filter((host) => host.destination === destination);
  return hosts
    .flatMap(({ storage }) => (storage?.path === projectId ? storage.directory : []))
    .filter(isWorkspace);
}

/** Records where the node keeps workspaces, or reports that this one is not where XDG_DATA_HOME says. */
async function reportLocation(
  destination: string,
  dataHome: string,
  directory: string,
  report: Reporter,
): Promise<void> {
  const isInDataHome =
    dataHome === '' || isWithin(resolve(directory), resolve(dataHome, 'dsh-workspaces'));
  const notice = isInDataHome
    ? await recordDataHome(destination, dataHome)
    : `the workspace stays in ${directory}, although XDG_DATA_HOME is ${dataHome}; to move it, run ${formatSuggestion(['dshctl', 'clean', `${destination}:${directory}`])}, and the next command creates it there`;
  if (notice) report('notice', notice);
}

async function collect(
  request: SyncRequest,
  node: NodeAccess,
  prepared: PreparedWorkspace,
  report: Reporter,
): Promise<void> {
  const { project, repositories, lockPath } = prepared;
  const opening = reopenWorkspace(node, project, lockPath);
  opening.catch(() => {});
  const listing = startListing(node.cache);
  const files = readFileSet(project.root, createPathFilter(readDecisions(project)), repositories);
  const view = { ...createContext(request, project, lockPath, report), files, listing };
  await collectResults(await opening, view, prepared, request);
}

function createContext(
  { busyLockPaths, rules, outputFiles }: SyncRequest,
  { id: projectId }: Project,
  lockPath: string,
  report: Reporter,
): CommandContext {
  const isShared = busyLockPaths.includes(lockPath);
  return { projectId, isShared, policy: createAccessCheck(rules), outputFiles, report };
}
