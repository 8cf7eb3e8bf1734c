/**
 * Relays frames between a client and its command, across all runs of that command.
 *
 * A run that was cut can be repeated as long as neither side has received anything. Output that
 * reached the client would appear twice, and input or signals that reached the command are gone.
 * Until then the client's frames are kept, and sent to the next run as well.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Placing } from '../core/wire/launch-parameters.ts';
import { readStampMs } from '../core/wire/file-report.ts';
import {
  type EndFrame,
  type Frame,
  type FrameType,
  isEndFrame,
  STREAM_WINDOW_BYTES,
} from '../core/wire/frame.ts';
import type { Channel, RemoteJob } from './transport/channel.ts';

/** How a command uses the caller's files on its node. */
export interface CommandFiles {
  /** What the runner must know of them. */
  readonly placing: Placing;
  /** If files travel: resolves when the node knows of all changes here until now. */
  settle?(): Promise<void>;
  /** If files travel: this machine stamps those in the current directory, so the node's clock does not matter. */
  readonly stampsHere?: boolean;
  /** With file forwarding: the command has left processes running, which still need its files. */
  keep?(): void;
  /** If files travel: the command is over, or was given up. Call it at least once. */
  leave?(): void;
  /**
   * If files travel: call this when the command has ended. Resolves to what it wrote but could not be
   * kept here; '' if nothing is lost.
   */
  finish?(): Promise<string>;
}

export interface Relay {
  /** As long as the command may run again. */
  readonly isRepeatable: boolean;
  /** The client has seen STARTED, of any run. */
  readonly hasStarted: boolean;
  /** The command's process id on its node; 0 until this run has sent STARTED. */
  readonly pid: number;
  /**
   * Takes a frame of the client; its bytes are valid during the call only. Returns false if the
   * client has sent more than it may before its command starts.
   */
  fromClient(frame: Frame): boolean;
  /** Runs the command on a channel and relays frames until it ends. */
  run(
    channel: Channel,
    command: Uint8Array,
    files: CommandFiles,
    handlers: RunHandlers,
  ): Promise<RunEnd>;
  /** Ends the command. Returns false if it was not running: START was not sent, or the end has come. */
  abandon(): boolean;
}

interface RunHandlers {
  onStarted(pid: number): void;
  /** The node's clock, in ms since 1970. */
  onClock(timeMs: number): void;
  /** The newest time stamp that the file server set on the command's files, in ms since 1970. */
  onStamp(stampMs: number): void;
  /** The end frame, not yet passed on. */
  onEnd(frame: EndFrame): void;
}

/** `cut`: the channel was lost after START; `not-sent`: before it. */
type RunEnd =
  | { readonly kind: 'ended'; readonly frame: EndFrame }
  | { readonly kind: 'cut'; readonly reason: string }
  | { readonly kind: 'not-sent' };

const streamFrames: ReadonlySet<FrameType> = new Set(['data', 'eof', 'broken', 'credit', 'modes']);
const otherFrames: ReadonlySet<FrameType> = new Set([
  'notice',
  'stopped',
  'ending',
  'keys',
  'usage',
]);
const KEPT_FRAMES_MAX = 1000;

/** @param reply takes the frames for the client. */
export function createRelay(reply: (frame: Frame) => void): Relay {
  let remote: RemoteJob | undefined;
  let leave: (() => void) | undefined;
  let kept: KeptFrames = { frames: [], bytes: 0 };
  const relay = { isRepeatable: true, hasStarted: false, pid: 0, fromClient, run, abandon };

  function goThrough(): void {
    relay.isRepeatable = false;
    kept = { frames: [], bytes: 0 };
  }

  function fromClient(frame: Frame): boolean {
    // Keep the frame first, since `toCommand` may drop what is kept.
    const isKept = !relay.isRepeatable || frame.type === 'credit' || keep(kept, frame);
    if (remote) toCommand(remote, frame);
    // A client that sends a lot to a running command only loses the chance of a repeated run.
    if (!isKept && remote) goThrough();
    return isKept || remote !== undefined;
  }

  function toCommand(job: RemoteJob, frame: Frame): void {
    job.send(frame);
    if (frame.type === 'data' || frame.type === 'signal') goThrough();
  }

  function fromRunner(frame: Frame, handlers: RunHandlers): void {
    if (frame.type === 'started') {
      // The client gets STARTED only once, since it then begins to read its input.
      if (!relay.hasStarted) reply(frame);
      relay.hasStarted = true;
      relay.pid = frame.pid;
      handlers.onStarted(frame.pid);
    } else if (streamFrames.has(frame.type)) {
      goThrough();
      reply(frame);
    } else if (frame.type === 'changed') {
      const stampMs = readStampMs(frame.fields);
      if (stampMs === undefined) reply(frame);
      else handlers.onStamp(stampMs);
    } else if (frame.type === 'clock') handlers.onClock(frame.timeMs);
    else if (otherFrames.has(frame.type)) reply(frame);
  }

  function run(
    channel: Channel,
    command: Uint8Array,
    files: CommandFiles,
    handlers: RunHandlers,
  ): Promise<RunEnd> {
    leave = files.leave;
    return new Promise((resolve) => {
      const job = channel.start(command, {
        onFrame(frame) {
          if (frame.type === 'background') return files.keep?.();
          if (!isEndFrame(frame)) return fromRunner(frame, handlers);
          remote = undefined;
          handlers.onEnd(frame);
          resolve({ kind: 'ended', frame });
        },
        onCut(reason) {
          remote = undefined;
          resolve({ kind: 'cut', reason });
        },
      });
      if (!job) return resolve({ kind: 'not-sent' });
      remote = files.settle ? sendAfterNews(job, files.settle) : job;
      relay.pid = 0;
      for (const frame of kept.frames) toCommand(remote, frame);
    });
  }

  function abandon(): boolean {
    remote?.abandon();
    leave?.();
    return remote !== undefined;
  }

  return relay;
}

/** What the client has sent, for another run. */
interface KeptFrames {
  frames: Frame[];
  /** Of its input. */
  bytes: number;
}

/** Returns false if there is too much. */
function keep(kept: KeptFrames, frame: Frame): boolean {
  // Only the last window size matters, and a user may resize the window for hours.
  if (frame.type === 'resize') kept.frames = kept.frames.filter(({ type }) => type !== 'resize');
  if (frame.type === 'data') kept.bytes += frame.bytes.length;
  if (kept.frames.length === KEPT_FRAMES_MAX || kept.bytes > STREAM_WINDOW_BYTES) return false;
  kept.frames.push(copyFrame(frame));
  return true;
}

const NEWS_MS_MAX = 1000;

/**
 * Where files travel, input and signals take another way to the command than news of changed files.
 * They may be the sign for the command to read such a file, so they must not come first.
 */
function sendAfterNews(job: RemoteJob, settle: () => Promise<void>): RemoteJob {
  let sent = Promise.resolve();
  return {
    abandon: job.abandon,
    send(frame) {
      if (frame.type === 'credit') return job.send(frame);
      const copy = copyFrame(frame);
      const news: Promise<unknown>[] = [Promise.all([sent, settle()])];
      // If a file server here hangs, ^C must still end the command.
      if (frame.type === 'signal') news.push(pause(NEWS_MS_MAX, undefined, { ref: false }));
      const passed = Promise.race(news).then(() => job.send(copy));
      // The files are gone, so the channel ends, too.
      passed.catch(() => {});
      if (frame.type !== 'signal') sent = passed;
    },
  };
}

/** For use after the call that brought the frame, since its bytes are valid only until then. */
function copyFrame(frame: Frame): Frame {
  return frame.type === 'data' ? { ...frame, bytes: new Uint8Array(frame.bytes) } : frame;
}
