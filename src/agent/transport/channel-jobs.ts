/** The jobs that one channel multiplexes. */
import { appendLaunchParameters } from '../../core/wire/command.ts';
import { DATA_BYTES_MAX, type Frame, isFinalFrame } from '../../core/wire/frame.ts';
import type { FrameLink } from '../../os/streams/frame-link.ts';
import type { Connection } from './connection.ts';
import type { LeaseHolder } from './leases.ts';

interface ChannelJobs {
  /** Gives a job the next number, from 1 on, and sends its START frame. */
  start(command: Uint8Array, leaseMs: number, handlers: RemoteJobHandlers): RemoteJob;
  /** Passes a frame from the runner to its job, unless that has ended. */
  receive(number: number, frame: Frame): void;
  count(): number;
}

/** The functions that receive a job's frames, or learn that it is lost. */
export interface RemoteJobHandlers extends LeaseHolder {
  /**
   * Handles each frame that the runner sends about the job. No handler is called after the _final
   * frame_, which reports the job's outcome.
   */
  onFrame(frame: Frame): void;
}

/** A job that was started on a channel. */
export interface RemoteJob {
  send(frame: Frame): void;
  /**
   * Makes the runner terminate the job. The handlers are not called again. Resolves once the job
   * has stopped, which during an outage may take until its lease expires. Unless the runner has
   * confirmed that, the result is the reason why the job is lost.
   */
  abandon(): Promise<string | undefined>;
}

/** Creates an empty table of jobs. */
export function createChannelJobs(connection: Connection, link: FrameLink): ChannelJobs {
  const jobs = new Map<number, ActiveJob>();
  let lastNumber = 0;
  return {
    start(command, leaseMs, handlers) {
      lastNumber += 1;
      const number = lastNumber;
      const job = createJob(connection, leaseMs, handlers, {
        send: (frame) => link.send(number, frame),
        onEnd: () => jobs.delete(number),
      });
      jobs.set(number, job);
      job.send({ type: 'start', fields: appendLaunchParameters(command, { leaseMs }) });
      return job;
    },
    receive: (number, frame) => jobs.get(number)?.receive(frame),
    count: () => jobs.size,
  };
}

interface ActiveJob extends RemoteJob {
  receive(frame: Frame): void;
}

/** Creates a job that holds a lease until its final frame arrives, even after it is abandoned. */
function createJob(
  connection: Connection,
  leaseMs: number,
  firstHandlers: RemoteJobHandlers,
  { send, onEnd }: { send(frame: Frame): void; onEnd(): void },
): ActiveJob {
  let handlers: RemoteJobHandlers | undefined = firstHandlers;
  const joinFragments = createFragmentJoiner();
  const { promise: stopped, resolve: resolveStopped } = Promise.withResolvers<string | undefined>();

  function end(reason?: string): void {
    releaseLease();
    onEnd();
    resolveStopped(reason);
  }

  const releaseLease = connection.acquireLease(leaseMs, {
    onConnectionChange: (isConnected) => handlers?.onConnectionChange?.(isConnected),
    onProblem: (message) => handlers?.onProblem?.(message),
    onLost(reason) {
      end(reason);
      send({ type: 'abandon' });
      handlers?.onLost(reason);
    },
  });
  return {
    send,
    receive(frame) {
      if (isFinalFrame(frame)) end();
      const whole = joinFragments(frame);
      if (whole) handlers?.onFrame(whole);
    },
    abandon() {
      if (handlers) send({ type: 'abandon' });
      handlers = undefined;
      return stopped;
    },
  };
}

/** Returns a function that holds back a job's FRAGMENT frames, and prepends them to its next DATA. */
function createFragmentJoiner(): (frame: Frame) => Frame | undefined {
  let held: Uint8Array | undefined;
  return (frame) => {
    if (frame.type !== 'fragment' && frame.type !== 'data') return frame;
    const bytes = held ? Buffer.concat([held, frame.bytes]) : frame.bytes;
    if (frame.type === 'fragment' && bytes.length < DATA_BYTES_MAX) {
      held = bytes;
      return undefined;
    }
    held = undefined;
    return { type: 'data', stream: frame.stream, bytes };
  };
}
