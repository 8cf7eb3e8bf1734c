/** What the user of a waiting command reads: why it waits, and where it runs in the end. */
import type { GrantedGpu } from '../../core/gpus.ts';
import { formatDuration } from '../../core/text/quantity.ts';
import type { Reservation } from './daemon-connection.ts';
import type { JobRequest } from '../request.ts';

export interface WaitingNotice {
  /** How long the command has waited. */
  waitedMs(): number;
  /** It waits, and may be withdrawn by ending the reservation. */
  onWaiting(reservation: Reservation, reason: string): void;
  isOver(): boolean;
  /** A node has been found. */
  end(place: { readonly node: string; readonly gpus?: readonly GrantedGpu[] | undefined }): void;
}

/** Who waits for less than this needs no message. */
const SILENT_MS = 1000;
const CPU_SILENT_MS = 3000;
/** Many may wait in one terminal, and each release of a GPU changes all their reasons. */
const AGAIN_MS = 30_000;
/** Nodes offer what is free within this time. After it, a detached job counts as waiting. */
const ACCEPT_MS = 20;

/** The command that waits. */
interface WaitingCall {
  readonly request: Pick<JobRequest, 'wait' | 'verbosity' | 'isUnderMake'>;
  reply(frame: { readonly type: 'notice'; readonly message: string }): void;
  reservation: Reservation | undefined;
  readonly accept?: (() => void) | undefined;
  readonly isGone: boolean;
}

export function createWaitingNotice(call: WaitingCall): WaitingNotice {
  const { wait, verbosity, isUnderMake } = call.request;
  // Otherwise one line says that it waits.
  const isDetailed = (wait?.gpus ?? 0) > 0 || verbosity > 0;
  // Hundreds of compilers may wait for a CPU in a build.
  let isWanted = isDetailed || !isUnderMake;
  let sinceMs: number | undefined;
  let timer: NodeJS.Timeout | undefined;
  let acceptance: NodeJS.Timeout | undefined;
  let reason = '';
  let told: string | undefined;

  function say(message: string): void {
    if (isWanted) call.reply({ type: 'notice', message });
    isWanted = isDetailed;
  }

  function tell(): void {
    timer = undefined;
    if (!call.isGone && reason !== told) say(`waiting for ${reason}`);
    told = reason;
  }

  function waitedMs(): number {
    return sinceMs === undefined ? 0 : Math.round(performance.now() - sinceMs);
  }

  return {
    waitedMs,
    isOver: () => call.isGone,
    onWaiting(reservation, newReason) {
      sinceMs ??= performance.now();
      reason = newReason;
      if (call.accept) acceptance ??= setTimeout(call.accept, ACCEPT_MS);
      if (call.isGone) reservation.ended();
      else call.reservation = reservation;
      const firstMs = isDetailed ? SILENT_MS : CPU_SILENT_MS;
      timer ??= setTimeout(tell, told === undefined ? firstMs : AGAIN_MS);
    },
    end({ node, gpus }) {
      clearTimeout(timer);
      clearTimeout(acceptance);
      acceptance = undefined;
      // Another job may have taken the GPU, and then the command waits again.
      timer = undefined;
      told = undefined;
      if (isDetailed && waitedMs() >= SILENT_MS) {
        say(`${node}${gpus ? nameGpus(gpus) : ''}, after ${formatDuration(waitedMs())}`);
      }
    },
  };
}

/** `, GPU 2` or `, GPUs 0 and 3`. */
function nameGpus(gpus: readonly GrantedGpu[]): string {
  const numbers = gpus.map(({ index }) => String(index));
  const last = numbers.pop();
  return numbers.length === 0 ? `, GPU ${last}` : `, GPUs ${numbers.join(', ')} and ${last}`;
}
