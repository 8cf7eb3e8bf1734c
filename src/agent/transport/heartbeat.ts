/**
 * Notices that the other end of a channel is gone when nothing reports it: a cut cable, a node
 * without power, a remote shell that hangs. ssh reports this only if its options say so, and only
 * at its own end of the connection. Other shells never do.
 *
 * While commands run, the agent sends a PING at each beat, and the runner answers with PONG. If an
 * end hears nothing during HEARTBEATS_MISSED_MAX beats and until the next one, it treats the
 * connection as lost. That is 10 to 15 s after the last frame. Each end counts beats, not time: a
 * machine that was asleep for a minute has missed only one.
 *
 * Idle channels have no beats. So if one was silent for TRUSTED_MS, the agent sends a PING before the
 * next START, which cannot be taken back. Under load this costs nothing, since the frames of other
 * commands prove that the channel works.
 */

export const HEARTBEAT_MS = 5000;
export const HEARTBEATS_MISSED_MAX = 2;
/** The longest possible silence, for messages. */
export const SILENCE_SECONDS_MAX = ((HEARTBEATS_MISSED_MAX + 1) * HEARTBEAT_MS) / 1000;
const TRUSTED_MS = 2000;
/** A node may be slow under load. A command that waits here has not started and can go elsewhere. */
const PONG_DEADLINE_MS = 3000;

export interface Heartbeat {
  /** Something came from the other end. */
  heard(): void;
  /** Nothing will come any more. */
  stop(): void;
  /** True when the other end was heard just now, or answers a PING in time. */
  isAnswering(): Promise<boolean>;
}

interface HeartbeatHandlers {
  /** Whether commands run. If none do, no frames are sent or expected. */
  isBusy(): boolean;
  sendPing(): void;
  /** Called once. */
  onSilence(): void;
}

export function createHeartbeat(handlers: HeartbeatHandlers): Heartbeat {
  let missed = 0;
  let heardMs = performance.now();
  let isStopped = false;
  /** Commands that ask at the same time share one PING. */
  let answer: Promise<boolean> | undefined;
  let settleAnswer: ((isAnswered: boolean) => void) | undefined;

  const timer = setInterval(() => {
    if (!handlers.isBusy()) missed = 0;
    else if (missed === HEARTBEATS_MISSED_MAX) {
      clearInterval(timer);
      handlers.onSilence();
    } else {
      missed += 1;
      handlers.sendPing();
    }
  }, HEARTBEAT_MS);

  function askForAnswer(): Promise<boolean> {
    handlers.sendPing();
    return new Promise((resolve) => {
      const deadline = setTimeout(() => settleAnswer?.(false), PONG_DEADLINE_MS);
      settleAnswer = (isAnswered) => {
        clearTimeout(deadline);
        answer = undefined;
        settleAnswer = undefined;
        resolve(isAnswered);
      };
    });
  }

  return {
    heard() {
      missed = 0;
      heardMs = performance.now();
      settleAnswer?.(true);
    },
    stop() {
      isStopped = true;
      clearInterval(timer);
      settleAnswer?.(false);
    },
    async isAnswering() {
      if (isStopped) return false;
      if (performance.now() - heardMs < TRUSTED_MS) return true;
      answer ??= askForAnswer();
      return answer;
    },
  };
}
