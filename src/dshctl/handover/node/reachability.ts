/** Finds the nodes that this one can log in to with its own credentials. */
import type { Request } from '../../../core/wire/request.ts';
import { withDaemon } from '../../daemon-client.ts';
import { failureReason, mapWithProgress, runOnHost } from '../../remote-command.ts';
import { splitRemoteShellCommand } from '../../remote-shell.ts';

const LOGIN_TIMEOUT_MS = 30_000;

/** Returns all nodes. `problem` is set for a wanted node that is unreachable. */
export async function probeNodes({
  remoteShell,
  only,
  exclude,
}: Pick<Request, 'remoteShell' | 'only' | 'exclude'>) {
  const shell = { argv: splitRemoteShellCommand(remoteShell), timeoutMs: LOGIN_TIMEOUT_MS };
  const nodes = await withDaemon((daemon) => daemon.nodes());
  return mapWithProgress('logging in', nodes, async ({ name, destination, self, state }) => {
    const isWanted =
      state !== 'submit-only' &&
      !exclude.includes(name) &&
      (only.length === 0 || only.includes(name));
    const login =
      isWanted && !self && (await runOnHost({ name, destination, isLocal: false }, shell, 'true'));
    const problem =
      login &&
      login.status !== 0 &&
      `cannot reach ${name} without your ssh agent: ${failureReason(login)}`;
    return { name, self, problem, isUsable: isWanted && !problem };
  });
}
