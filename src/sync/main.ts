/**
 * The program that copies a project for `dsh --sync` (`protocol.ts`). The agent runs it before and
 * after the command, because the agent itself must never block on a file.
 */
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { isWithin } from '../core/text/path.ts';
import { loadAccessCheck } from '../export-policy/path-access.ts';
import { isWorkspace } from '../installation/node-storage.ts';
import { listUsedHosts, recordUsedHost } from '../installation/used-hosts.ts';
import { findNativeProgram } from '../os/native-programs.ts';
import { printLine } from '../os/streams/print.ts';
import type { RsyncPeer } from '../project/rsync.ts';
import { findProjectRoot } from '../project/selection.ts';
import { checkSizeLimit } from '../project/size-limit.ts';
import { resolveIncluded, selectFiles } from './file-set.ts';
import type { PreparedWorkspace, SyncEvent, SyncRequest } from './protocol.ts';
import { formatCommand, NodeError, startShellSession } from './shell-session.ts';
import { collectResults, prepareWorkspace, type Project } from './synchronize.ts';
import { createWorkspace, type NodeAccess, reopenWorkspace } from './workspace.ts';

const send = (event: SyncEvent): void => printLine(1, JSON.stringify(event));
const report: Project['report'] = (kind, message) => send({ kind, message });

const input = createInterface({ input: process.stdin });
// The agent has made this process the leader of a group.
input.on('close', () => process.kill(-process.pid));
const [line] = await once(input, 'line');
try {
  send({ kind: 'done', prepared: await handleRequest(JSON.parse(line)) });
} catch (error) {
  const { message } = error as Error;
  send({ kind: 'error', message, isNodeSpecific: error instanceof NodeError });
}
process.exit();

async function handleRequest(request: SyncRequest): Promise<PreparedWorkspace> {
  const { prepared } = request;
  process.umask(request.umask);
  const peer = createPeer(request);
  const node = { peer, shell: await startShellSession(peer) };
  if (!prepared) return prepare(request, node);

  const opening = reopenWorkspace(node, prepared.project, prepared.lockPath);
  const [workspace, project] = await Promise.all([opening, openProject(request, prepared.project)]);
  await collectResults(workspace, project, prepared.lastConflict);
  return prepared;
}

/** The node is reached through dsh itself, so a copy needs no login, and survives an outage. */
function createPeer(request: SyncRequest): RsyncPeer {
  const { node, destination, remoteShell, clientEnvironment, leaseMs } = request;
  const options = ['-q', '--no-mount', `--lease=${leaseMs / 1000}`, `--host=${node}`];
  const client = [
    findNativeProgram('dsh'),
    ...options,
    '-e',
    formatCommand(...remoteShell),
    '--sh',
  ];
  return {
    host: { name: node, destination, isLocal: false },
    env: {
      ...clientEnvironment,
      DSH_SHOW: 'internal',
      DSH_LOGIN: `cd / && ${formatCommand(...client)}`,
    },
    onProgress: (text) => report('notice', `${node}: copied ${text}`),
  };
}

async function prepare(request: SyncRequest, node: NodeAccess): Promise<PreparedWorkspace> {
  const { destination, remoteShell, directory, busyLockPaths } = request;
  process.chdir(directory);
  const root = findProjectRoot();
  if (isWithin(realpathSync(homedir()), root)) {
    throw new Error(`--sync would copy all of ${root}; change to a project, or run git init in it`);
  }
  const project = await openProject(request, root);
  checkSizeLimit('the project', project.files);

  const known = listUsedHosts().flatMap(({ storage, ...host }) =>
    host.destination === destination && storage?.path === root ? storage.directory : [],
  );
  const workspace = await createWorkspace(node, root, known.filter(isWorkspace));
  const { lockPath } = workspace;
  const storage = { path: root, directory: dirname(lockPath) };
  await recordUsedHost({ destination, remoteShell: [...remoteShell], storage });

  const lastConflict = await prepareWorkspace(workspace, project, busyLockPaths.includes(lockPath));
  const remoteDirectory = join(workspace.root, relative(root, directory));
  return { project: root, directory: remoteDirectory, lockPath, lastConflict };
}

async function openProject(request: SyncRequest, root: string): Promise<Project> {
  const { directory, includedPaths, allowedPaths } = request;
  // The working directory may be gone by the end of the command.
  process.chdir(root);
  const includedNames = includedPaths.map((path) => resolveIncluded(root, directory, path));
  const select = () => selectFiles(root, includedNames, relative(root, directory));
  return {
    files: select(),
    select,
    policy: await loadAccessCheck(directory, allowedPaths),
    report,
  };
}
