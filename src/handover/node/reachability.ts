/** Finds the nodes that this one can log in to with its own credentials. */
import { hostname } from 'node:os';
import pMap from 'p-map';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import type { Request } from '../../core/wire/request.ts';
import { runProcess } from '../../os/processes/child-process.ts';
import { CONNECTIONS_MAX, remoteArgv } from '../../ssh/remote-shell.ts';
import { listLoginMethods } from '../../ssh/ssh-config.ts';
import { withDaemon } from '../../clients/daemon/daemon-client.ts';
import { failureReason } from '../../ssh/remote-command.ts';
import { splitRemoteShellCommand } from '../../ssh/shell-options.ts';

/** Returns all nodes. `problem` is set for a wanted node that is unreachable. */
export async function probeNodes(request: Pick<Request, 'remoteShell' | 'only' | 'exclude'>) {
  const { remoteShell, only, exclude } = request;
  async function probe({ name, destination, self, state }: NodeStatus) {
    const isWanted =
      state !== 'submit-only' &&
      !exclude.includes(name) &&
      (only.length === 0 || only.includes(name));
    const reason = isWanted && !self && (await tryLogin(remoteShell, destination));
    const problem =
      reason &&
      `cannot reach ${name} without your ssh agent: ${reason} (on ${hostname()}, try ssh-copy-id ${destination})`;
    return { name, self, problem, isUsable: isWanted && !problem };
  }
  return pMap(await withDaemon((daemon) => daemon.nodes()), probe, {
    concurrency: CONNECTIONS_MAX,
  });
}

/** Returns why a new login fails, or ''. A running ControlMaster may owe its own to the agent. */
async function tryLogin(remoteShell: string, destination: string): Promise<string> {
  const shell = splitRemoteShellCommand(remoteShell);
  const [{ connectTimeoutMs }] = await listLoginMethods(shell, destination, process.env);
  const argv = remoteArgv(shell, destination, 'true', { connectTimeoutMs });
  try {
    const { status, stdout, stderr } = await runProcess(argv, { timeout: 3 * connectTimeoutMs });
    return status === 0
      ? ''
      : failureReason({ stdout, stderr: stderr || 'no response', status: 1 });
  } catch (error) {
    return (error as Error).message;
  }
}
