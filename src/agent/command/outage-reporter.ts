/** Tells a command's user and client about an outage while the command runs. */
import { formatDuration } from '../../core/text/quantity.ts';
import type { JobRequest } from '../request.ts';
import type { Invocation } from './invocation.ts';
import { getLeaseMs, type LeaseHolder } from '../transport/leases.ts';

/** Returns the handlers that report the outages of one attempt. */
export function createOutageReporter(
  { request, reply }: Invocation,
  node: string,
): Required<Omit<LeaseHolder, 'onLost'>> {
  function notify(text: string): void {
    const message = `${node}: ${text}`;
    const send = (): void => reply({ type: 'notice', message });
    const isInBuild = request.isRecipe || request.isUnderMake;
    if (isInBuild) runOncePerTick(`${request.session} ${message}`, send);
    else send();
  }

  return {
    onConnectionChange(isConnected) {
      // This precedes the notice, so that ^C works by the time the user reads it.
      reply({ type: 'connection', isConnected: isConnected ? 1 : 0 });
      notify(
        isConnected
          ? 'connection restored'
          : `connection lost; reconnecting${getRetryHint(request)}`,
      );
    },
    onProblem: notify,
  };
}

/**
 * Returns a hint on how long --retry waits for the node, or an empty string. Someone who passed
 * --retry may expect dsh to move on, as it would only with a short lease.
 */
function getRetryHint(request: JobRequest): string {
  if (request.retries === 0 || request.isRecipe || request.leaseMs !== undefined) return '';
  return ` (--retry waits up to ${formatDuration(getLeaseMs(request))} for the node; see --lease)`;
}

const keysInTick = new Set<string>();

/**
 * Runs `action` the first time that it sees a key in this tick of the event loop. A channel informs
 * all of its commands in one tick, so a build prints each notice once, not once per command.
 */
function runOncePerTick(key: string, action: () => void): void {
  if (keysInTick.has(key)) return;
  keysInTick.add(key);
  process.nextTick(() => keysInTick.delete(key));
  action();
}
