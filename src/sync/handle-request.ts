/** Finds the project and its workspace, and runs one half of `synchronize.ts` on them. */
import { realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { isWithin } from '../core/text/path.ts';
import { createAccessCheck } from '../export-policy/path-access.ts';
import { isWorkspace } from '../installation/node-storage.ts';
import { listUsedHosts, recordUsedHost } from '../installation/used-hosts.ts';
import { findNativeProgram } from '../os/native-programs.ts';
import type { RsyncPeer } from '../project/rsync.ts';
import { findProjectRoot } from '../project/selection.ts';
import { checkSizeLimit } from '../project/size-limit.ts';
import { resolveIncluded, selectFiles } from './file-set.ts';
import type { PreparedWorkspace, Reporter, SyncRequest } from './protocol.ts';
import { formatCommand, startShellSession } from './shell-session.ts';
import { collectResults, prepareWorkspace, type Project } from './synchronize.ts';
import { createWorkspace, type NodeAccess, reopenWorkspace } from './workspace.ts';

/** Prepares a workspace, or fetches the results from a prepared one. Throws a one-line error. */
export async function handleRequest(
  request: SyncRequest,
  report: Reporter,
): Promise<PreparedWorkspace> {
  process.umask(request.umask);
  const peer = createPeer(request, report);
  const node = { peer, shell: await startShellSession(peer) };
  try {
    const { prepared } = request;
    if (!prepared) return await prepare(request, node, report);
    await collect(request, node, prepared, report);
    return prepared;
  } finally {
    node.shell.close();
  }
}

/** The node is reached through dsh itself, so a copy needs no login, and survives an outage. */
function createPeer(request: SyncRequest, report: Reporter): RsyncPeer {
  const { node, destination, remoteShell, clientEnvironment, leaseMs } = request;
  const way = [
    `--host=${node}`,
    `--rsh=${formatCommand(...remoteShell)}`,
    `--lease=${leaseMs / 1000}`,
  ];
  const client = formatCommand(findNativeProgram('dsh'), '--quiet', '--no-mount', ...way, '--sh');
  return {
    host: { name: node, destination, isLocal: false },
    env: { ...clientEnvironment, DSH_SHOW: 'internal', DSH_LOGIN: `cd / && ${client}` },
    onProgress: (text) => report('notice', `${node}: copied ${text}`),
  };
}

async function prepare(
  request: SyncRequest,
  node: NodeAccess,
  report: Reporter,
): Promise<PreparedWorkspace> {
  const { destination, remoteShell, directory, busyLockPaths } = request;
  const root = findRoot(directory);
  const known = listUsedHosts()
    .flatMap(({ storage, ...host }) =>
      host.destination === destination && storage?.path === root ? storage.directory : [],
    )
    .filter(isWorkspace);

  // The node works while the files are listed, unless a refusal would leave a new workspace behind.
  const opening = known.length > 0 ? createWorkspace(node, root, known) : undefined;
  opening?.catch(() => {});
  const project = openProject(request, root, report);
  checkSizeLimit('the project', project.files);
  const workspace = await (opening ?? createWorkspace(node, root, known));

  const { lockPath } = workspace;
  const storage = { path: root, directory: dirname(lockPath) };
  await recordUsedHost({ destination, remoteShell: [...remoteShell], storage });
  const lastConflict = await prepareWorkspace(workspace, project, busyLockPaths.includes(lockPath));
  const remoteDirectory = join(workspace.root, relative(root, directory));
  return { project: root, directory: remoteDirectory, lockPath, lastConflict };
}

function findRoot(directory: string): string {
  process.chdir(directory);
  const root = findProjectRoot();
  if (!isWithin(realpathSync(homedir()), root)) return root;
  throw new Error(`--sync would copy all of ${root}; change to a project, or run git init in it`);
}

async function collect(
  request: SyncRequest,
  node: NodeAccess,
  { project: root, lockPath, lastConflict }: PreparedWorkspace,
  report: Reporter,
): Promise<void> {
  const opening = reopenWorkspace(node, root, lockPath);
  opening.catch(() => {});
  const project = openProject(request, root, report);
  await collectResults(await opening, project, lastConflict);
}

function openProject(request: SyncRequest, root: string, report: Reporter): Project {
  const { directory, includedPaths, rules } = request;
  // The command's directory may be gone by now.
  process.chdir(root);
  const includedNames = includedPaths.map((path) => resolveIncluded(root, directory, path));
  const select = () => selectFiles(root, includedNames, relative(root, directory));
  return { files: select(), select, policy: createAccessCheck(rules), report };
}
