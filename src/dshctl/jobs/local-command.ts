/**
 * Kills a local command that has replaced its client. No subreaper holds its processes together, but
 * they have all inherited the client's socket to the agent (`native/client/local/run-local.c`).
 */
import { AGENT_SOCKET_DESCRIPTOR_MIN } from '../../core/wire/frame.ts';
import {
  identifyProcess,
  killTree,
  type ProcessIdentity,
  readParents,
  readProcessLink,
  readProcessOwner,
} from '../../os/processes/process-tree.ts';

/** The maximum number of scans, in case orphans keep forking. */
const SCANS_MAX = 30;

/** The descriptor at which a command has the agent's socket, and what /proc shows for it. */
interface AgentSocket {
  readonly descriptor: number;
  readonly link: string;
}

/** Sends SIGKILL to a command, its descendants, and its orphans that still have the socket. */
export function killLocalCommand(command: ProcessIdentity): void {
  const socket = findAgentSocket(command.pid);
  const uid = readProcessOwner(command.pid);
  killTree(command);
  if (!socket) return;

  for (let scans = 0; scans < SCANS_MAX; scans += 1) {
    const orphans = listHolders(socket).filter(
      ({ pid, startTicks }) =>
        readProcessOwner(pid) === uid && Number(startTicks) >= Number(command.startTicks),
    );
    if (orphans.length === 0) return;
    for (const orphan of orphans) killTree(orphan);
  }
}

/** Finds the socket. The client takes the lowest free number, so those of enclosing jobs precede it. */
function findAgentSocket(pid: number): AgentSocket | undefined {
  let socket: AgentSocket | undefined;
  for (let descriptor = AGENT_SOCKET_DESCRIPTOR_MIN; ; descriptor += 1) {
    const link = readProcessLink(pid, `fd/${descriptor}`);
    if (!link?.startsWith('socket:')) return socket;
    socket = { descriptor, link };
  }
}

/** Returns the processes that have the socket, except for this one and dsh's services. */
function listHolders({ descriptor, link }: AgentSocket): ProcessIdentity[] {
  return [...readParents().keys()]
    .filter((pid) => pid !== process.pid && readProcessLink(pid, `fd/${descriptor}`) === link)
    .flatMap((pid) => identifyProcess(pid) ?? []);
}
