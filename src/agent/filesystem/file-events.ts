/** Passes the file server's notices and failures on to a command's client. */
import type { FinalFrame, Frame } from '../../core/wire/frame.ts';
import type { CommandFiles } from '../relay.ts';
import type { Invocation } from '../invocation.ts';

/**
 * Shows the user what the file server reports about the command. With file forwarding, returns a
 * function that closes the command's files and resolves to the final frame to report. If the file
 * server has reported a failure, such as a lost write, exit status 0 becomes 1.
 */
export function watchFiles(
  { subscribe, close }: CommandFiles,
  { request, relay, reply }: Invocation,
): ((frame: FinalFrame) => Promise<FinalFrame>) | undefined {
  if (!subscribe || !close) return undefined;
  let hasFailed = false;
  const deferred: Frame[] = [];
  subscribe(({ kind, message }) => {
    hasFailed ||= kind === 'failure';
    // ssh tries to read its keys even if ssh-agent has them, so that matters only after a failure.
    const isProbe =
      request.environment['SSH_AUTH_SOCK'] && /may not read [^;]*\/\.ssh\//.test(message);
    if (isProbe) deferred.push({ type: 'notice', message });
    else reply({ type: kind === 'failure' ? 'error' : 'notice', message });
  });
  return async (frame) => {
    try {
      await close();
    } catch (error) {
      const message = `file forwarding failed: ${(error as Error).message}`;
      return { type: 'lost', pid: relay.pid, message };
    }
    if (frame.type !== 'exited' || frame.status !== 0) for (const notice of deferred) reply(notice);
    return hasFailed && frame.type === 'exited' && frame.status === 0
      ? { ...frame, status: 1 }
      : frame;
  };
}
