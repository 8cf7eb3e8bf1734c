/**
 * Relays frames between a client and its command, across all attempts to run that command.
 *
 * If the channel is lost during an attempt, the command can be retried as long as it has exchanged
 * no data with the client. Once data has been exchanged, a retry would deliver output twice, and
 * would lose the input and signals that the first attempt received. While a retry is possible, the
 * client's frames are buffered so that they can be replayed to the next attempt.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { LaunchParameters } from '../core/wire/launch-parameters.ts';
import { readNewestCtimeMs } from '../core/wire/file-report.ts';
import {
  type FinalFrame,
  type Frame,
  type FrameType,
  isFinalFrame,
  STREAM_WINDOW_BYTES,
} from '../core/wire/frame.ts';
import type { Fence } from './filesystem/fence.ts';
import type { FileEvent } from './filesystem/file-server-process.ts';
import type { Channel, RemoteJob, RemoteJobHandlers } from './transport/channel.ts';

/**
 * How a command accesses the caller's files on its node. The optional members are present only with
 * file forwarding (`filesystem/file-forwarding.ts`).
 */
export interface CommandFiles {
  /** What the runner must know about the files. */
  readonly launchParameters: LaunchParameters;
  /** Resolves when the remote node has been notified of all local changes so far. */
  flushInvalidations?(): Promise<void>;
  /**
   * Whether the local node sets the timestamps of files in the working directory. If so, skew of
   * the remote clock does not matter.
   */
  readonly hasLocalTimestamps?: boolean;
  /** Aborted, with a one-line reason, if file forwarding stops. The command is then lost. */
  readonly stopSignal?: AbortSignal;
  /** Records that the command has left processes running, which still need its files. */
  retain?(): void;
  /**
   * Makes sure that the command changes no more files, closes its files and releases its locks. This
   * needs no connection to the node. Call it before `release` or `close`. Never rejects.
   *
   * @param timeoutMs How long to wait for a local disk that does not respond.
   */
  fence?(timeoutMs?: number): Promise<Fence>;
  /**
   * Releases the files after the command has exited or was abandoned. Call it at least once. A
   * command that `isRunning` is fenced first.
   */
  release?(isRunning?: boolean): void;
  /** Passes the file server's events about the command to `listener`, until the files are released. */
  subscribe?(listener: (event: FileEvent) => void): void;
  /**
   * Releases the files after the command has exited. Resolves once they are closed on the local node
   * and the last event has been delivered. Rejects if file forwarding has failed.
   */
  close?(): Promise<void>;
}

/** The relay of one command. */
export interface Relay {
  /** Whether the command may still be run again. */
  readonly isRetryable: boolean;
  /** Whether the client has received STARTED from any attempt. */
  readonly hasStarted: boolean;
  /** The command's process ID on its node, or 0 until the current attempt has sent STARTED. */
  readonly pid: number;
  /**
   * Handles a frame from the client. The frame's bytes are valid only during the call. Returns
   * false if the command has not started and the client has overflowed the replay buffer.
   */
  handleClientFrame(frame: Frame): boolean;
  /** Starts the command on a channel and relays frames until it exits. */
  run(
    channel: Channel,
    command: Uint8Array,
    files: CommandFiles,
    handlers: RunHandlers,
  ): Promise<RunResult>;
  /**
   * Terminates the command. Returns false if the command was not running: either START has not been
   * sent, or the final frame, which reports the command's outcome, has already arrived.
   */
  abandon(): boolean;
}

interface RunHandlers {
  onStarted(pid: number): void;
  /** Receives the remote node's clock, in milliseconds since the epoch. */
  onNodeClock(timeMs: number): void;
  /**
   * Receives the newest timestamp that the NFS server set on the command's files, in milliseconds
   * since the epoch.
   */
  onNfsTimestamp(timestampMs: number): void;
  /**
   * Receives the final frame, which reports the command's outcome. The relay does not forward this
   * frame to the client.
   */
  onFinalFrame(frame: FinalFrame): void;
}

/**
 * The result of one attempt. `disconnected` means that the channel was lost after START was sent.
 * `not-sent` means that it was lost before START was sent.
 */
type RunResult =
  | { readonly kind: 'finished'; readonly frame: FinalFrame }
  | { readonly kind: 'disconnected'; readonly reason: string }
  | { readonly kind: 'not-sent' };

/**
 * The frames that carry or control the command's input and output. Relaying one to the client rules
 * out a retry.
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
  'exit-pending',
  'keys',
  'usage',
  'input-offset',
]);
const REPLAY_FRAMES_MAX = 1000;

/**
 * Creates the relay for one command.
 *
 * @param reply Sends a frame to the client.
 */
export function createRelay(reply: (frame: Frame) => void): Relay {
  let remoteJob: RemoteJob | undefined;
  let currentFiles: CommandFiles | undefined;
  let replay: ReplayBuffer = { frames: [], bytes: 0 };
  const relay = { isRetryable: true, hasStarted: false, pid: 0, handleClientFrame, run, abandon };

  function disableRetry(): void {
    relay.isRetryable = false;
    replay = { frames: [], bytes: 0 };
  }

  function handleClientFrame(frame: Frame): boolean {
    // Buffer the frame first, because `sendToCommand` may discard the buffer.
    const isBuffered = !relay.isRetryable || frame.type === 'credit' || bufferFrame(replay, frame);
    if (remoteJob) sendToCommand(remoteJob, frame);
    // If the command is already running, an overflow only means that it can no longer be retried.
    if (!isBuffered && remoteJob) disableRetry();
    return isBuffered || remoteJob !== undefined;
  }

  function sendToCommand(job: RemoteJob, frame: Frame): void {
    job.send(frame);
    if (frame.type === 'data' || frame.type === 'signal') disableRetry();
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
      disableRetry();
      reply(frame);
    } else if (frame.type === 'changed') {
      const timestampMs = readNewestCtimeMs(frame.fields);
      if (timestampMs === undefined) reply(frame);
      else handlers.onNfsTimestamp(timestampMs);
    } else if (frame.type === 'clock') handlers.onNodeClock(frame.timeMs);
    else if (passThroughFrameTypes.has(frame.type)) reply(frame);
  }

  function run(
    channel: Channel,
    command: Uint8Array,
    files: CommandFiles,
    handlers: RunHandlers,
  ): Promise<RunResult> {
    currentFiles = files;
    return new Promise((resolve) => {
      const job = startJob(channel, command, files, {
        onFrame(frame) {
          if (frame.type === 'background') return files.retain?.();
          if (!isFinalFrame(frame)) return handleRunnerFrame(frame, handlers);
          remoteJob = undefined;
          handlers.onFinalFrame(frame);
          resolve({ kind: 'finished', frame });
        },
        onDisconnect(reason) {
          remoteJob = undefined;
          resolve({ kind: 'disconnected', reason });
        },
      });
      if (!job) return resolve({ kind: 'not-sent' });
      const flush = files.flushInvalidations;
      remoteJob = flush ? orderAfterInvalidations(job, flush) : job;
      relay.pid = 0;
      for (const frame of replay.frames) sendToCommand(remoteJob, frame);
    });
  }

  function abandon(): boolean {
    remoteJob?.abandon();
    currentFiles?.release?.(remoteJob !== undefined);
    return remoteJob !== undefined;
  }

  return relay;
}

/**
 * Starts a job like `Channel.start`, and treats the end of its file forwarding as a lost connection.
 * Without its files, the command might continue and appear to succeed.
 */
function startJob(
  channel: Channel,
  command: Uint8Array,
  { stopSignal }: CommandFiles,
  handlers: RemoteJobHandlers,
): RemoteJob | undefined {
  if (!stopSignal) return channel.start(command, handlers);
  if (stopSignal.aborted) return undefined;
  const stopListening = (): void => stopSignal.removeEventListener('abort', onStop);
  const job = channel.start(command, {
    onFrame(frame) {
      if (isFinalFrame(frame)) stopListening();
      handlers.onFrame(frame);
    },
    onDisconnect(reason) {
      stopListening();
      handlers.onDisconnect(reason);
    },
  });
  if (!job) return undefined;

  function abandon(): void {
    stopListening();
    job?.abandon();
  }

  function onStop(): void {
    abandon();
    handlers.onDisconnect(String(stopSignal?.reason));
  }

  stopSignal.addEventListener('abort', onStop);
  return { send: job.send, abandon };
}

/** The frames that the client has sent, buffered for a retry. */
interface ReplayBuffer {
  frames: Frame[];
  /** The total size of the buffered input data. */
  bytes: number;
}

/** Appends a frame to the buffer. Returns false if the buffer is full. */
function bufferFrame(replay: ReplayBuffer, frame: Frame): boolean {
  // Only the latest window size matters, and a user may keep resizing the window for hours.
  if (frame.type === 'resize')
    replay.frames = replay.frames.filter(({ type }) => type !== 'resize');
  if (frame.type === 'data') replay.bytes += frame.bytes.length;
  if (replay.frames.length === REPLAY_FRAMES_MAX || replay.bytes > STREAM_WINDOW_BYTES)
    return false;
  replay.frames.push(copyFrame(frame));
  return true;
}

/** The longest time that a signal waits for earlier frames and cache invalidations. */
const SIGNAL_DELAY_MS_MAX = 1000;

/**
 * Wraps a job so that each frame is sent only after the remote node has processed all earlier cache
 * invalidations.
 *
 * With file forwarding, input and signals travel over one ssh connection, and invalidations over
 * another. Input or a signal may prompt the command to read a changed file, so neither may overtake
 * the invalidation of that file.
 */
function orderAfterInvalidations(
  job: RemoteJob,
  flushInvalidations: () => Promise<void>,
): RemoteJob {
  let previousFrameSent = Promise.resolve();
  return {
    abandon: job.abandon,
    send(frame) {
      if (frame.type === 'credit') return job.send(frame);
      const copy = copyFrame(frame);
      const barriers: Promise<unknown>[] = [Promise.all([previousFrameSent, flushInvalidations()])];
      // If a local filesystem hangs, ^C must still interrupt the command.
      if (frame.type === 'signal')
        barriers.push(sleep(SIGNAL_DELAY_MS_MAX, undefined, { ref: false }));
      const forwarded = Promise.race(barriers).then(() => job.send(copy));
      // This rejects only if file forwarding has failed, which ends the command anyway.
      forwarded.catch(() => {});
      if (frame.type !== 'signal') previousFrameSent = forwarded;
    },
  };
}

/**
 * Copies a frame so that it can be stored. The bytes of a received frame are valid only during the
 * handler call that delivers it.
 */
function copyFrame(frame: Frame): Frame {
  return frame.type === 'data' ? { ...frame, bytes: new Uint8Array(frame.bytes) } : frame;
}
