/** Opens a project's workspace on a node. `packaging/host/workspace.sh` describes its layout. */
import { basename, dirname } from 'node:path';
import { buildHostScript } from '../installation/installation.ts';
import { deriveStorageId, isWorkspace } from '../installation/node-storage.ts';
import type { RsyncPeer } from '../project/rsync.ts';
import { formatCommand, NodeError, type ShellSession } from './shell-session.ts';

/** A workspace that no other transfer is using. */
export interface Workspace {
  readonly peer: RsyncPeer;
  /** Has the functions of `workspace.sh`, and is in `root`. */
  readonly shell: ShellSession;
  /** The absolute path of the project's copy. */
  readonly root: string;
  /** The file that commands lock. A workspace that is created again gets another one. */
  readonly lockPath: string;
  /** When the workspace was opened this time and the time before, in seconds on the node's clock. */
  readonly openedSeconds: number;
  readonly previouslyOpenedSeconds: number;
}

/** The way to a node. */
export type NodeAccess = Pick<Workspace, 'peer' | 'shell'>;

/**
 * Opens a project's workspace, and creates it if necessary.
 *
 * @param knownDirectories Where the workspace has been found before.
 * @throws A `NodeError`, as for a program that the node lacks.
 */
export function createWorkspace(
  node: NodeAccess,
  project: string,
  knownDirectories: readonly string[],
): Promise<Workspace> {
  const hostnames = knownDirectories.map((directory) => basename(dirname(directory)));
  const create = formatCommand('create_workspace', deriveStorageId(project), project, ...hostnames);
  return enter(node, project, ['require_programs', create]);
}

/** Opens the workspace in which a command has run. Throws a `NodeError` if it is gone. */
export function reopenWorkspace(
  node: NodeAccess,
  project: string,
  lockPath: string,
): Promise<Workspace> {
  return enter(node, project, [
    `${formatCommand('test', '-e', lockPath)} || fail 'the workspace has been deleted'`,
    formatCommand('lock_workspace', dirname(lockPath)),
  ]);
}

async function enter(
  node: NodeAccess,
  project: string,
  commands: readonly string[],
): Promise<Workspace> {
  const script = [
    buildHostScript(['workspace'], {}),
    ...commands,
    formatCommand('enter_workspace', basename(project)),
  ];
  const [root = '', lockPath = '', previous, current] = await node.shell.run(script.join('\n'));
  if (!root.startsWith('/') || !isWorkspace(dirname(lockPath))) {
    throw new NodeError('the node has not named a workspace');
  }
  const times = { openedSeconds: Number(current), previouslyOpenedSeconds: Number(previous) };
  return { ...node, root, lockPath, ...times };
}
