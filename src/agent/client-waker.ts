/**
 * Continues a client that has stopped itself because its command stopped, once the command runs
 * again or has ended. That happens without the client if someone sends SIGSTOP and SIGCONT on the
 * node, as when an administrator freezes a user's processes. A stopped client cannot read frames,
 * so it needs a signal.
 */
import { constants } from 'node:os';
import { orUndefined } from '../core/result.ts';
import { type Frame, isFinalFrame } from '../core/wire/frame.ts';
import { readProcess, signalProcess } from '../os/processes/process-tree.ts';

/** The waker of one client, which follows that client's frames. */
export interface ClientWaker {
  onFrameToClient(frame: Frame): void;
  onFrameFromClient(frame: Frame): void;
  /**
   * Stops trying to continue the client. Call it when the client has disconnected, because its PID
   * may then be reused.
   */
  cancel(): void;
}

const POLL_INTERVAL_MS = 100;

/** Creates a waker for the process `pid`. If that is 0 because it is unknown, the waker does nothing. */
export function createClientWaker(pid: number): ClientWaker {
  let mayBeStopped = false;
  let timer: NodeJS.Timeout | undefined;

  function cancel(): void {
    mayBeStopped = false;
    clearInterval(timer);
    timer = undefined;
  }

  // A signal sent before the client has stopped would be of no use, so wait for that state.
  function continueIfStopped(): void {
    const client = orUndefined(() => readProcess(pid));
    if (client?.state === 'T') orUndefined(() => signalProcess(client, 'SIGCONT'));
  }

  return {
    onFrameToClient(frame) {
      if (frame.type === 'stopped') {
        cancel();
        mayBeStopped = pid !== 0;
      } else if (mayBeStopped && (frame.type === 'continued' || isFinalFrame(frame))) {
        timer ??= setInterval(continueIfStopped, POLL_INTERVAL_MS).unref();
      }
    },
    onFrameFromClient(frame) {
      if (frame.type === 'signal' && frame.signal === constants.signals.SIGCONT) cancel();
    },
    cancel,
  };
}
