/** Finds out who listens on a local TCP port, without connecting to it. */
import { readFile } from 'node:fs/promises';
import { listOpenFiles, listLineage } from '../../os/processes/process-tree.ts';
import { listNumericNames } from '../../os/read-files.ts';
import { ignoreInaccessible } from '../../os/system-error.ts';
import { listTcpSockets, type TcpSocket } from '../../os/sockets/tcp-sockets.ts';
import type { JobRequest } from '../request.ts';
import { isNamedPort } from './policy.ts';

/** One of the agent's commands, whose local processes may listen on ports. */
export interface PortOwner {
  readonly request: JobRequest;
  /** Returns the client or supervisor from which those processes descend. */
  findRootPid(): number | undefined;
}

/**
 * How a local port is in use. `private` is another job's unpublished port, and `shared` any other
 * on which something listens.
 */
export type PortUse = 'free' | 'shared' | 'private';

/** Lower UIDs belong to system services (login.defs(5)). */
const UID_MIN = 1000;

/** Returns the sockets that listen on a port, at any address. */
export async function listListeners(port: number): Promise<TcpSocket[]> {
  return (await listTcpSockets(port)).filter(({ isListening }) => isListening);
}

/** Returns the detached or batch job that a command is part of, if any. */
export function getJobId({ detached, enclosingJob }: JobRequest): string | undefined {
  return detached ?? enclosingJob;
}

/** Creates the function that classifies a local port for the job of `request`. */
export function createPortClassifier(
  request: JobRequest,
  listCommands: () => readonly PortOwner[],
  notify: (message: string) => void,
): (port: number) => Promise<PortUse> {
  // Finding a socket's owner takes a scan of all processes, so the verdicts are cached by inode.
  const verdicts = new Map<string, boolean>();

  async function isPrivate(inode: string, port: number): Promise<boolean> {
    const pids = listHolderAndAncestors(inode);
    const jobs = listCommands().filter(
      (each) => getJobId(each.request) && pids.includes(each.findRootPid() ?? 0),
    );
    const isOpen = ({ request: owner }: PortOwner): boolean =>
      getJobId(owner) === getJobId(request) || isNamedPort(owner.localhost, port);
    if (jobs.length > 0) return !jobs.some(isOpen);

    // The agent does not know the jobs that other nodes have placed on this one. Their IDs may
    // equal local ones, but only a nested command can be part of such a job.
    const id = (await Promise.all(pids.map(readJobId))).find(Boolean);
    return id !== undefined && (request.detached !== undefined || id !== request.enclosingJob);
  }

  return async (port) => {
    const listeners = await listListeners(port);
    for (const { uid, inode } of listeners) {
      const isOtherUser = uid >= UID_MIN && uid !== process.getuid!();
      if (isOtherUser && !isNamedPort(request.localhost, port)) {
        notify(
          `port ${port} on the local node belongs to another user, possibly to a job; pass --localhost=${port} if this job should use it, or else --localhost=node`,
        );
      }
      if (!verdicts.has(inode)) verdicts.set(inode, await isPrivate(inode, port));
      if (verdicts.get(inode)) return 'private';
    }
    return listeners.length > 0 ? 'shared' : 'free';
  };
}

/**
 * Returns the PIDs of the process that holds a socket and of its ancestors, or none for another
 * user's socket.
 */
function listHolderAndAncestors(inode: string): number[] {
  const holder = listNumericNames('/proc')
    .map(Number)
    .find((pid) => listOpenFiles(pid).includes(`socket:[${inode}]`));
  return listLineage(holder ?? 0);
}

async function readJobId(pid: number): Promise<string | undefined> {
  const environment = await readFile(`/proc/${pid}/environ`, 'latin1').catch(ignoreInaccessible);
  return /\0DSH_JOB_ID=([^\0]+)/.exec(`\0${environment ?? ''}`)?.[1];
}
