/**
 * Tells the user why a queued command is still pending and, eventually, which node was chosen for
 * it.
 */
import type { GrantedGpu } from '../../core/gpus.ts';
import { formatDuration } from '../../core/text/quantity.ts';
import type { ReservationHandle } from './daemon-connection.ts';
import type { JobRequest } from '../request.ts';
import type { RunnerPlacement } from '../../core/command/placement.ts';

/** Tracks one command's wait in the queue, and sends notices about it to the client. */
export interface PendingNotifier {
  /** Returns how long the command has been pending, in whole milliseconds. 0 if it never was. */
  waitedMs(): number;
  /**
   * Records a new pending reason.
   *
   * @param reservation The command's place in the queue; no resources are reserved yet. Releasing
   *   it withdraws the command from the queue.
   */
  onPending(reservation: ReservationHandle, reason: string): void;
  /**
   * Returns true if the command no longer needs a node, because the client has disconnected or the
   * agent has given up on the command.
   */
  isCanceled(): boolean;
  /** Records that the command has been placed. */
  onPlaced(placement: Pick<RunnerPlacement, 'node' | 'gpus'>): void;
}

/** How long a command waits before its first notice. */
const NOTICE_DELAY_MS = 1000;
/**
 * The shortest time between two notices about one command. Many commands may be pending in one
 * terminal, and each released GPU changes the pending reason of every one.
 */
const UPDATE_INTERVAL_MS = 30_000;

interface PendingCommand {
  isFinished(): boolean;
  /** Takes over the command's position in the queue. */
  onQueued(reservation: ReservationHandle): void;
}

/** Creates the notifier for a command that may have to queue. */
export function createPendingNotifier(
  { wait, verbosity, isUnderMake }: Pick<JobRequest, 'wait' | 'verbosity' | 'isUnderMake'>,
  showNotice: (message: string) => void,
  { isFinished, onQueued }: PendingCommand,
): PendingNotifier {
  // Only GPU jobs and commands run with -v get repeated notices. Other commands get a single
  // notice, which says that they are pending.
  const isDetailed = (wait?.gpus ?? 0) > 0 || verbosity > 0;
  // Under make, omit even that notice, because hundreds of compilers may be waiting for a CPU.
  let isEnabled = isDetailed || !isUnderMake;
  let pendingSinceMs: number | undefined;
  const reasons = createReasonThrottle((reason) => {
    if (!isFinished()) notify(`waiting for ${reason}`);
  });

  function notify(message: string): void {
    if (isEnabled) showNotice(message);
    isEnabled = isDetailed;
  }

  function waitedMs(): number {
    return pendingSinceMs === undefined ? 0 : Math.ceil(performance.now() - pendingSinceMs);
  }

  return {
    waitedMs,
    isCanceled: isFinished,
    onPending(reservation, reason) {
      pendingSinceMs ??= performance.now();
      if (isFinished()) reservation.release();
      else onQueued(reservation);
      reasons.update(reason);
    },
    onPlaced({ node, gpus }) {
      // Reset the notices, because the command may become pending again. That happens if another
      // job locks the chosen resources before the command starts.
      reasons.reset();
      if (isDetailed && waitedMs() >= NOTICE_DELAY_MS) {
        notify(`${node}${gpus ? formatGpuSuffix(gpus) : ''}, after ${formatDuration(waitedMs())}`);
      }
    },
  };
}

/** Reports the latest pending reason after a delay, unless it is the one that was reported last. */
interface ReasonThrottle {
  update(reason: string): void;
  /** Cancels the next report, and treats the next reason as the first. */
  reset(): void;
}

function createReasonThrottle(report: (reason: string) => void): ReasonThrottle {
  let timer: NodeJS.Timeout | undefined;
  let latestReason = '';
  let reportedReason: string | undefined;

  function reportIfChanged(): void {
    timer = undefined;
    if (latestReason !== reportedReason) report(latestReason);
    reportedReason = latestReason;
  }

  return {
    update(reason) {
      latestReason = reason;
      const delayMs = reportedReason === undefined ? NOTICE_DELAY_MS : UPDATE_INTERVAL_MS;
      timer ??= setTimeout(reportIfChanged, delayMs);
    },
    reset() {
      clearTimeout(timer);
      timer = undefined;
      reportedReason = undefined;
    },
  };
}

/** Returns a suffix such as `, GPU 2` or `, GPUs 0 and 3`. */
function formatGpuSuffix(gpus: readonly GrantedGpu[]): string {
  const numbers = gpus.map(({ index }) => String(index));
  const last = numbers.pop();
  return numbers.length === 0 ? `, GPU ${last}` : `, GPUs ${numbers.join(', ')} and ${last}`;
}
