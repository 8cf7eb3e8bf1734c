/** Finds the nodes that this one can log in to with its own credentials. */
import { hostname } from 'node:os';
import pMap from 'p-map';
import { suggestCopyId } from '../../core/text/ssh-errors.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import type { Request } from '../../core/wire/request.ts';
import { runProcess } from '../../os/processes/child-process.ts';
import { CONNECTIONS_MAX, remoteArgv } from '../../ssh/remote-shell.ts';
import { listLoginMethods } from '../../ssh/ssh-config.ts';
import { withDaemon } from '../../clients/daemon/daemon-client.ts';
import { failureReason } from '../../ssh/remote-command.ts';
import { splitRemoteShellCommand } from '../../ssh/shell-options.ts';
import { logIfHandoverBug } from '../error-log.ts';

/** The nodes that a job may use, and the command that reaches them. */
export type ReachabilityRequest = Pick<Request, 'remoteShell' | 'only' | 'exclude'>;

/** The result of checking whether a job can use a node. */
export interface Reachability extends Pick<NodeStatus, 'name' | 'self'> {
  readonly isUsable: boolean;
  /** The message for a wanted node that is unreachable. */
  readonly problem?: string;
}

/** Tries to log in to each wanted node, and returns all nodes. Throws if dshd is not running. */
export async function probeNodes(request: ReachabilityRequest): Promise<Reachability[]> {
  const nodes = await withDaemon((daemon) => daemon.nodes());
  return pMap(nodes, (node) => probeNode(node, request), { concurrency: CONNECTIONS_MAX });
}

async function probeNode(
  { name, destination, self, state }: NodeStatus,
  { remoteShell, only, exclude }: ReachabilityRequest,
): Promise<Reachability> {
  const isSelected = !exclude.includes(name) && (only.length === 0 || only.includes(name));
  if (!isSelected || state === 'submit-only') return { name, self, isUsable: false };

  const reason = self ? undefined : await tryLogin(remoteShell, destination);
  if (reason === undefined) return { name, self, isUsable: true };
  const copyId = suggestCopyId(splitRemoteShellCommand(remoteShell), destination);
  const problem = `cannot reach ${name} without your ssh agent: ${reason} (on ${hostname()}, try ${copyId})`;
  return { name, self, isUsable: false, problem };
}

/** Returns why a new login fails, if it does. A running ControlMaster may owe its own to the agent. */
async function tryLogin(remoteShell: string, destination: string): Promise<string | undefined> {
  const shell = splitRemoteShellCommand(remoteShell);
  const [{ connectTimeoutMs, overrides = [] }] = await listLoginMethods(
    shell,
    destination,
    process.env,
  );
  const argv = remoteArgv(shell, destination, 'true', { connectTimeoutMs, overrides });
  try {
    const { status, stdout, stderr } = await runProcess(argv, { timeout: 3 * connectTimeoutMs });
    if (status === 0) return undefined;
    return failureReason({ stdout, stderr: stderr || 'no response', status: 1 });
  } catch (error) {
    logIfHandoverBug(error);
    return (error as Error).message;
  }
}
