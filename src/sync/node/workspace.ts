/** Opens a project's workspace on a node. `packaging/host/workspace.sh` describes its layout. */
import { basename, dirname } from 'node:path';
import { listDataHomes } from '../../installation/data-home.ts';
import { buildHostScript } from '../../installation/installation.ts';
import { deriveStorageId, isWorkspace } from '../../installation/node-storage.ts';
import type { Project } from '../../project/copy/identity.ts';
import { getFirstRoot } from '../../project/copy/project-record.ts';
import { toCopyName } from '../../project/copy/root.ts';
import type { RsyncPeer } from '../../project/files/rsync.ts';
import type { ListingCache } from './listing-cache.ts';
import { formatCommand, NodeError, type ShellSession } from './shell-session.ts';

/** A workspace that no other transfer is using. */
export interface Workspace {
  readonly peer: RsyncPeer;
  /** The remote shell, which has the functions of `workspace.sh` and runs in `root`. */
  readonly shell: ShellSession;
  /** The cache through which listings run in `shell`. */
  readonly cache: ListingCache;
  /** The absolute path of the project's copy. */
  readonly root: string;
  /** The workspace's own directory, free of symbolic links, which rsync 3.5 refuses. */
  readonly storage: string;
  /** Whether its `basis` has the files of an upload that was interrupted. */
  readonly hasInterruptedUpload: boolean;
  /** The file that commands lock. A workspace that is created again gets another one. */
  readonly lockPath: string;
  /**
   * The times of this and the previous opening of the workspace, in seconds on the node's clock.
   */
  readonly openedSeconds: number;
  readonly previouslyOpenedSeconds: number;
  /**
   * A token that changes whenever dsh finds the project's directory missing, and creates it again.
   */
  readonly marker: string;
  /** Whether any command was running in the workspace when it was opened. */
  readonly isInUse: boolean;
}

/** The means of access to a node. */
export type NodeAccess = Pick<Workspace, 'peer' | 'shell' | 'cache'>;

/**
 * Opens a project's workspace, and creates it if necessary.
 *
 * @param knownDirectories Where the workspace has been found before.
 * @returns Also the directory below which the node creates workspaces, or '' for the default.
 * @throws A `NodeError`, as for a program that the node lacks.
 */
export async function createWorkspace(
  node: NodeAccess,
  project: Project,
  knownDirectories: readonly string[],
): Promise<Workspace & { readonly dataHome: string }> {
  const id = deriveStorageId(project.id);
  // Another machine with the same home directory has a workspace of its own.
  const known = knownDirectories.filter((directory) => basename(directory) === id);
  const [lastDataHome = ''] = listDataHomes(node.peer.host.destination);
  const create = formatCommand('create_workspace', id, project.root, lastDataHome, ...known);
  const [dataHome = '', ...fields] = await enter(node, project, ['require_programs', create]);
  return { ...parseWorkspace(node, fields), dataHome };
}

/** Opens the workspace in which a command has run. Throws a `NodeError` if it is gone. */
export async function reopenWorkspace(
  node: NodeAccess,
  project: Project,
  lockPath: string,
): Promise<Workspace> {
  const fields = await enter(node, project, [
    `${formatCommand('test', '-e', lockPath)} || fail 'the workspace has been deleted'`,
    formatCommand('lock_workspace', dirname(lockPath)),
  ]);
  return parseWorkspace(node, fields);
}

function enter(node: NodeAccess, project: Project, commands: readonly string[]): Promise<string[]> {
  const script = [
    node.shell.countResponses() === 0 ? buildHostScript(['workspace'], {}) : ':',
    ...commands,
    formatCommand('enter_workspace', ...listCopyNames(project.id)),
  ];
  return node.shell.run(script.join('\n'));
}

/** Returns the name of a new copy of a project, and the one that it had before dsh 0.5.0. */
export function listCopyNames(projectId: string): string[] {
  const root = getFirstRoot(projectId);
  return [toCopyName(root), basename(root)];
}

function parseWorkspace(node: NodeAccess, fields: readonly string[]): Workspace {
  const [storage = '', basis, root = '', lockPath = '', previous, current, marker = '', usage] =
    fields;
  if (!storage.startsWith('/') || !root.startsWith('/') || !isWorkspace(dirname(lockPath))) {
    throw new NodeError('the node reported an invalid workspace path');
  }
  const times = { openedSeconds: Number(current), previouslyOpenedSeconds: Number(previous) };
  if (!Object.values(times).every(Number.isFinite)) {
    throw new NodeError('the node reported an invalid time');
  }
  const flags = { hasInterruptedUpload: basis === 'basis', isInUse: usage !== 'idle' };
  return { ...node, storage, root, lockPath, ...times, marker, ...flags };
}
