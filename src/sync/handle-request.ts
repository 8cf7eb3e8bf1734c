/** Finds the project and its workspace, and runs one half of `synchronize.ts` on them. */
import { dirname, join, relative, resolve } from 'node:path';
import { isWithin } from '../core/text/path.ts';
import { quoteForShell } from '../core/text/shell-command.ts';
import { createAccessCheck } from '../export-policy/path-access.ts';
import { recordDataHome } from '../installation/data-home.ts';
import { isWorkspace } from '../installation/node-storage.ts';
import { listUsedHosts, recordUsedHost } from '../installation/used-hosts.ts';
import { findAlias, findProjectRoot } from '../project/copy/selection.ts';
import type { CommandContext } from './compare/comparison.ts';
import { checkProjectSize, readFileSet, selectFiles } from './compare/file-set.ts';
import { rememberIncludes, resolveIncluded } from './includes.ts';
import { ListingCache } from './node/listing-cache.ts';
import { readProjectRecord } from './state/project-record.ts';
import type { PreparedWorkspace, Reporter, SyncRequest } from './protocol.ts';
import { startListing } from './node/remote-listing.ts';
import { locateListingCache, locateWorkspaceRecord } from './state/state-paths.ts';
import { collectResults, prepareWorkspace } from './synchronize.ts';
import { createWorkspace, type NodeAccess, reopenWorkspace } from './node/workspace.ts';

/** Prepares a workspace, or fetches the results from a prepared one. Throws a one-line error. */
export async function handleRequest(
  request: SyncRequest,
  { peer, shell }: Pick<NodeAccess, 'peer' | 'shell'>,
  report: Reporter,
): Promise<PreparedWorkspace> {
  const { prepared, destination, directory } = request;
  const root = prepared?.project ?? findRoot(directory);
  const cache = new ListingCache(shell, locateListingCache(destination, root));
  const node = { peer, shell, cache };
  if (!prepared) return await prepare(request, node, root, report);
  await collect(request, node, prepared, report);
  return prepared;
}

async function prepare(
  request: SyncRequest,
  node: NodeAccess,
  root: string,
  report: Reporter,
): Promise<PreparedWorkspace> {
  const { destination, remoteShell, directory } = request;
  const givenNames = request.includedPaths.map((path) => resolveIncluded(root, directory, path));
  const includes = rememberIncludes(root, givenNames, request, report);
  const includedNames = includes.map(({ name }) => name);
  const known = listKnownDirectories(destination, root);

  // The node works while the files are listed, unless a refusal would leave a new workspace behind.
  const opening = known.length > 0 ? createWorkspace(node, root, known) : undefined;
  opening?.catch(() => {});
  const listing = opening && startListing(node.cache);
  const select = () => selectFiles(root, includedNames, relative(root, directory));
  const files = select();
  if (!opening) checkProjectSize(files);
  const workspace = await (opening ?? createWorkspace(node, root, known));

  const { lockPath } = workspace;
  const storage = { path: root, directory: dirname(lockPath) };
  await recordUsedHost({ destination, remoteShell: [...remoteShell], storage });
  await reportLocation(destination, workspace.dataHome, storage.directory, report);
  const project = {
    ...createContext(request, lockPath, report),
    includes,
    givenNames,
    files,
    select,
    listing,
  };
  return {
    project: root,
    repositories: files.repositories,
    directory: join(workspace.root, relative(root, directory)),
    moves: [...new Set([root, findAlias(root)])].map((path) => [path, workspace.root]),
    givenNames,
    lockPath,
    recordDirectory: locateWorkspaceRecord(lockPath),
    start: await prepareWorkspace(workspace, project),
  };
}

function findRoot(directory: string): string {
  process.chdir(directory);
  return findProjectRoot();
}

function listKnownDirectories(destination: string, root: string): string[] {
  const hosts = listUsedHosts().filter((host) => host.destination === destination);
  return hosts
    .flatMap(({ storage }) => (storage?.path === root ? storage.directory : []))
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
    : `the workspace stays in ${directory}, although XDG_DATA_HOME is ${dataHome}; to move it, run dshctl clean ${quoteForShell(`${destination}:${directory}`)}, and the next command creates it there`;
  if (notice) report('notice', notice);
}

async function collect(
  request: SyncRequest,
  node: NodeAccess,
  { project: root, repositories, givenNames, lockPath, start }: PreparedWorkspace,
  report: Reporter,
): Promise<void> {
  // The command's directory may be gone by now.
  process.chdir(root);
  const opening = reopenWorkspace(node, root, lockPath);
  opening.catch(() => {});
  const listing = startListing(node.cache);
  const { includes } = readProjectRecord(root);
  const files = readFileSet(
    root,
    [...givenNames, ...includes.map(({ name }) => name)],
    repositories,
  );
  const project = {
    ...createContext(request, lockPath, report),
    includes,
    givenNames,
    files,
    listing,
  };
  await collectResults(await opening, project, start);
}

function createContext(
  request: SyncRequest,
  lockPath: string,
  report: Reporter,
): Omit<CommandContext, 'includes' | 'givenNames'> {
  const { busyLockPaths, rules, outputFiles } = request;
  const isShared = busyLockPaths.includes(lockPath);
  return { isShared, policy: createAccessCheck(rules), outputFiles, report };
}
