/** Tells a command's user, client and daemon about an outage while the command runs. */
import type { RunnerPlacement } from './placement/request-node.ts';
import type { Invocation } from './run-on-node.ts';
import type { LeaseHolder } from './transport/leases.ts';

/** Returns the handlers that report the outages of one attempt. */
export function createOutageReporter(
  { reply }: Invocation,
  { node, reservation }: RunnerPlacement,
): Omit<LeaseHolder, 'onLost'> {
  const notify = (message: string): void =>
    reply({ type: 'notice', message: `${node}: ${message}` });
  return {
    onConnectionChange(isConnected) {
      notify(
        isConnected
          ? 'connection restored'
          : 'connection lost; the command continues, reconnecting',
      );
      reply({ type: 'connection', isConnected: isConnected ? 1 : 0 });
      reservation.reportConnection(isConnected);
    },
    onProblem: notify,
  };
}
