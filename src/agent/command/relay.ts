/**
 * Relays frames between a client and its command, across all attempts to run that command.
 */
import { readNewestCtimeMs } from '../../core/wire/file-report.ts';
import {
  type FinalFrame,
  type Frame,
  type FrameType,
  isFinalFrame,
} from '../../core/wire/frame.ts';
import type { CommandFiles } from '../filesystem/command-files.ts';
import { type Attempt, startRemoteJob } from './remote-job.ts';
import type { ReplayBuffer } from './replay-buffer.ts';
import type { RemoteJob } from '../transport/channel.ts';
import type { LeaseHolder } from '../transport/leases.ts';

/** The relay of one command. */
export interface Relay {
  /** Whether the client has received STARTED from any attempt. */
  readonly hasStarted: boolean;
  /** The command's process ID on its node, or 0 until the current attempt has sent STARTED. */
  readonly pid: number;
  /**
   * Handles a frame from the client. Returns
   * false if the command has not started and the client has overflowed the replay buffer.
   */
  handleClientFrame(frame: Frame): boolean;
  /** Returns whether the command has exited, but its outcome waits for data that it has sent to a socket. */
  isDraining(): boolean;
  /** Starts the command on a channel and relays frames until it exits. */
  run(attempt: Attempt, handlers: RunHandlers): Promise<RunResult>;
  /**
   * Terminates the command. Returns false if the command was not running: either START has not been
   * sent, or the final frame has already arrived and nothing is left to drain.
   */
  abandon(): boolean;
}

/** The functions that observe one attempt. */
export interface RunHandlers extends Omit<LeaseHolder, 'onLost'> {
  onStarted(pid: number): void;
  /**
   * Receives a time in milliseconds since the epoch: the remote node's clock, or the newest timestamp
   * that the NFS server set on the command's files.
   */
  onClock(source: 'node' | 'nfs', timeMs: number): void;
  /**
   * Receives the final frame, which reports the command's outcome. The relay does not forward this
   * frame to the client.
   */
  onFinalFrame(frame: FinalFrame): void;
}

/**
 * The result of one attempt. `lost` means that the lease expired, or the channel or file forwarding
 * ended, after START was sent. `not-sent` means that one of them ended before. `isUnconfirmed` marks
 * an outcome that does not come from the node, because a signal or --timeout has canceled the command
 * during an outage.
 */
export type RunResult =
  | { readonly kind: 'finished'; readonly frame: FinalFrame; readonly isUnconfirmed?: true }
  | { readonly kind: 'lost'; readonly reason: string }
  | { readonly kind: 'not-sent' };

/**
 * The frames that carry or control the command's input and output. Relaying one to the client may
 * rule out a retry.
 */
const streamFrameTypes: ReadonlySet<FrameType> = new Set([
  'data',
  'eof',
  'broken',
  'credit',
  'modes',
]);
/** The informational frames, which are relayed to the client without ruling out a retry. */
const passThroughFrameTypes: ReadonlySet<FrameType> = new Set([
  'notice',
  'stopped',
  'continued',
  'exit-pending',
  'keys',
  'usage',
  'input-offset',
  'descriptor-closed',
]);

/**
 * Creates the relay for one command.
 *
 * @param reply Sends a frame to the client.
 */
export function createRelay(reply: (frame: Frame) => void, replay: ReplayBuffer): Relay {
  let remoteJob: RemoteJob | undefined;
  let currentFiles: CommandFiles | undefined;
  const isDraining = (): boolean => currentFiles?.isDrainingSockets?.() ?? false;
  const relay = { hasStarted: false, pid: 0, handleClientFrame, isDraining, run, abandon };

  function handleClientFrame(frame: Frame): boolean {
    // Buffer the frame first, because `sendToCommand` may discard the buffer.
    const isBuffered = replay.add(frame);
    if (remoteJob) sendToCommand(remoteJob, frame);
    // If the command is already running, an overflow only means that it can no longer be retried.
    return isBuffered || remoteJob !== undefined;
  }

  function sendToCommand(job: RemoteJob, frame: Frame): void {
    job.send(frame);
    replay.onSent(frame);
  }

  function handleRunnerFrame(frame: Frame, handlers: RunHandlers): void {
    if (frame.type === 'started') {
      // Forward only the first STARTED, because this frame makes the client start reading its
      // input.
      if (!relay.hasStarted) reply(frame);
      relay.hasStarted = true;
      relay.pid = frame.pid;
      handlers.onStarted(frame.pid);
    } else if (streamFrameTypes.has(frame.type)) {
      replay.onReceived(frame);
      reply(frame);
    } else if (frame.type === 'changed') {
      const timestampMs = readNewestCtimeMs(frame.fields);
      if (timestampMs === undefined) reply(frame);
      else handlers.onClock('nfs', timestampMs);
    } else if (frame.type === 'clock') handlers.onClock('node', frame.timeMs);
    else if (passThroughFrameTypes.has(frame.type)) reply(frame);
  }

  function run(attempt: Attempt, handlers: RunHandlers): Promise<RunResult> {
    currentFiles = attempt.files;
    return new Promise((resolve) => {
      function finish(result: RunResult): void {
        remoteJob = undefined;
        resolve(result);
      }
      remoteJob = startRemoteJob(attempt, {
        ...handlers,
        onFrame(frame) {
          if (!isFinalFrame(frame)) return handleRunnerFrame(frame, handlers);
          finish({ kind: 'finished', frame });
          handlers.onFinalFrame(frame);
        },
        onLost: (reason) => finish({ kind: 'lost', reason }),
        onCanceled: (frame) => finish({ kind: 'finished', frame, isUnconfirmed: true }),
      });
      if (!remoteJob) return resolve({ kind: 'not-sent' });
      relay.pid = 0;
      for (const frame of replay.frames) sendToCommand(remoteJob, frame);
    });
  }

  function abandon(): boolean {
    const wasRunning = remoteJob !== undefined || isDraining();
    void remoteJob?.abandon();
    currentFiles?.release?.(remoteJob !== undefined);
    return wasRunning;
  }

  return relay;
}
