/**
 * Starts a command on a channel, and ties it to its forwarded files: it is lost with them, and its
 * frames stay in order with their writes, invalidations and refusals.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Frame,
  isFinalFrame,
  type Stream,
  STREAM_WINDOW_BYTES,
} from '../../core/wire/frame.ts';
import { createOutageTimeout } from './outage-timeout.ts';
import type { CommandFiles } from '../filesystem/session/command-files.ts';
import { orderAfterWrites } from '../transport/write-barriers.ts';
import type { Channel } from '../transport/channel.ts';
import type { RemoteJob, RemoteJobHandlers } from '../transport/channel-jobs.ts';

interface Launch {
  readonly channel: Channel;
  /** The payload of START. */
  readonly command: Uint8Array;
  readonly files: CommandFiles;
  readonly leaseMs: number;
}

/** The handlers of a job. A final frame or `onLost` ends it. */
interface Handlers extends RemoteJobHandlers {
  /** Handles an outage that outlasts the command's --timeout. */
  onTimeout(): void;
}

/** Starts the job like `Channel.start`. Returns undefined if its channel or its files are gone. */
export function startRemoteJob(launch: Launch, handlers: Handlers): RemoteJob | undefined {
  const { channel, command, files, leaseMs } = launch;
  if (files.stopSignal?.aborted) return undefined;

  const fileSignals = [files.stopSignal, files.refusalSignal];
  const receiver = createReceiver(launch, handlers, () => {
    for (const signal of fileSignals) signal?.removeEventListener('abort', onFilesLost);
  });
  const job = channel.start(command, leaseMs, receiver);
  if (!job) return undefined;
  for (const signal of fileSignals) signal?.addEventListener('abort', onFilesLost);

  // Without its files, the command might continue and appear to succeed.
  function onFilesLost(this: AbortSignal): void {
    void job?.abandon().then((reason) => receiver.onLost(reason ?? String(this.reason)));
  }

  return {
    send: createSender(job, files),
    abandon() {
      receiver.end();
      return job.abandon();
    },
  };
}

interface Receiver extends RemoteJobHandlers {
  /** Stops passing on the job's frames and its loss. */
  end(): void;
}

/** Passes what happens to a job on to `handlers`, until the job ends. `onEnd` may be called repeatedly. */
function createReceiver(launch: Launch, handlers: Handlers, onEnd: () => void): Receiver {
  const timeout = createOutageTimeout(launch.command, handlers.onTimeout);
  let hasEnded = false;

  function end(): void {
    hasEnded = true;
    timeout.stop();
    onEnd();
  }

  function onFrame(frame: Frame): void {
    if (hasEnded) return;
    if (frame.type === 'background') {
      retainFiles(launch);
      return;
    }

    if (frame.type === 'started') timeout.onStarted();
    if (frame.type === 'exit-pending') timeout.stop();
    if (isFinalFrame(frame)) {
      end();
      retainConnections(launch, handlers);
    }
    handlers.onFrame(frame);
  }

  return {
    ...handlers,
    onFrame: orderAfterFiles(launch.files, onFrame),
    onConnectionChange(isConnected) {
      timeout.onConnectionChange(isConnected);
      handlers.onConnectionChange?.(isConnected);
    },
    onLost(reason) {
      if (hasEnded) return;
      end();
      handlers.onLost(reason);
    },
    end,
  };
}

/** Returns a frame handler that waits first for the command's writes, and then for any refusal. */
function orderAfterFiles(
  files: CommandFiles,
  onFrame: (frame: Frame) => void,
): (frame: Frame) => void {
  const afterRefusal = orderAfterRefusal(files, onFrame);
  if (!files.awaitWrites) return afterRefusal;
  const afterWrites = orderAfterWrites(files.awaitWrites, (_, frame) => afterRefusal(frame));
  return (frame) => afterWrites(0, frame);
}

/**
 * Returns a frame handler that drops what a recipe command prints about a refusal. The file server
 * reports the refusal first, but through another pipe. So output, and each frame behind it, waits until
 * the event loop has polled once more.
 */
function orderAfterRefusal(
  { refusalSignal }: CommandFiles,
  onFrame: (frame: Frame) => void,
): (frame: Frame) => void {
  if (!refusalSignal) return onFrame;
  let waitingCount = 0;
  return (frame) => {
    if (frame.type !== 'data' && waitingCount === 0) {
      onFrame(frame);
      return;
    }
    waitingCount += 1;
    setImmediate(setImmediate, () => {
      waitingCount -= 1;
      if (!refusalSignal.aborted) onFrame(frame);
    });
  };
}

/** Passes the command's lease on to the processes that it has left running. */
function retainFiles({ channel, files, leaseMs }: Launch): void {
  const finished = files.retain?.();
  if (!finished) return;
  const releaseLease = channel.acquireLease(leaseMs, { onLost() {} });
  void finished.finally(releaseLease);
}

/** Passes the command's lease on to its connections, whose last data may still be on the node. */
function retainConnections({ channel, files, leaseMs }: Launch, handlers: Handlers): void {
  const drained = files.watchConnections?.();
  if (!drained) return;
  const releaseLease = channel.acquireLease(leaseMs, { ...handlers, onLost() {} });
  void drained.finally(releaseLease);
}

function createSender(job: RemoteJob, files: CommandFiles): RemoteJob['send'] {
  const send = files.flushInvalidations
    ? orderAfterInvalidations(job, files.flushInvalidations)
    : job.send;
  const addCredit = batchCredit(job, files.launchParameters.redirected ?? 0);
  return (frame) => {
    if (frame.type === 'credit') addCredit(frame.stream, frame.bytes);
    else send(frame);
  };
}

/** The longest time that a signal waits for earlier frames and cache invalidations. */
const SIGNAL_DELAY_MS_MAX = 500;

/**
 * Returns a function that sends each frame to the job only after the remote node has processed all earlier cache
 * invalidations.
 *
 * With file forwarding, input and signals travel in one stream of the transport, and invalidations
 * in another. Input or a signal may prompt the command to read a changed file, so neither may overtake
 * the invalidation of that file.
 */
function orderAfterInvalidations(
  job: RemoteJob,
  flushInvalidations: () => Promise<void>,
): RemoteJob['send'] {
  let previousFrameSent = Promise.resolve();
  return (frame) => {
    // An invalidation may be waiting for a file operation that waits for this frame.
    if (frame.type === 'broken') {
      job.send(frame);
      return;
    }

    const barriers: Promise<unknown>[] = [Promise.all([previousFrameSent, flushInvalidations()])];
    // If a local filesystem hangs, ^C must still interrupt the command.
    if (frame.type === 'signal') {
      barriers.push(sleep(SIGNAL_DELAY_MS_MAX, undefined, { ref: false }));
    }
    const forwarded = Promise.race(barriers).then(() => job.send(frame));
    // This rejects only if file forwarding has failed, which ends the command anyway.
    forwarded.catch(() => {});
    if (frame.type !== 'signal') previousFrameSent = forwarded;
  };
}

const CREDIT_BATCH_BYTES = STREAM_WINDOW_BYTES / 4;

/**
 * Returns a function that adds up credit, and sends it in batches. The client grants credit for each
 * write, and passing that on would cost a packet each time. The exception is the mask of
 * `redirected` streams, whose credit a file operation may be waiting for.
 */
function batchCredit(job: RemoteJob, redirected: number): (stream: Stream, bytes: number) => void {
  const pendingBytes: number[] = [];
  return (stream, bytes) => {
    const totalBytes = (pendingBytes[stream] ?? 0) + bytes;
    const isRedirected = (redirected & (1 << stream)) !== 0;
    const isDue = isRedirected ? totalBytes > 0 : totalBytes >= CREDIT_BATCH_BYTES;
    pendingBytes[stream] = isDue ? 0 : totalBytes;
    if (isDue) job.send({ type: 'credit', stream, bytes: totalBytes });
  };
}
