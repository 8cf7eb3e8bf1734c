/**
 * Buffers a client's frames so that they can be replayed to the next attempt, for as long as the
 * exchanged frames permit one. A retry would deliver output twice, and would miss the input and the
 * signals that the lost attempt received.
 */
import { constants } from 'node:os';
import {
  FIRST_INHERITED_STREAM,
  type Frame,
  type FrameType,
  STREAM_WINDOW_BYTES,
} from '../../core/wire/frame.ts';

/** The frames for the next attempt of one command. */
export interface ReplayBuffer {
  readonly frames: readonly Frame[];
  /** Why there can be no further attempt, or undefined. */
  readonly obstacle: string | undefined;
  /** Adds a frame from the client. Returns false if the buffer is full, and is now of no use. */
  add(frame: Frame): boolean;
  /** Records that a frame from the client has been sent to an attempt. */
  onSent(frame: Frame): void;
  /** Records that a frame of the command's streams has been sent to the client. */
  onReceived(frame: Frame): void;
}

const FRAMES_MAX = 1000;
const INPUT_OBSTACLE = 'it may have read input';
const outputFrameTypes: readonly FrameType[] = ['data', 'eof'];
/**
 * The signals that do not rule out a retry, which loses nothing by missing a ^Z and the `fg` that
 * follows it.
 */
const jobControlSignals: readonly number[] = [constants.signals.SIGTSTP, constants.signals.SIGCONT];

/**
 * Creates an empty buffer.
 *
 * @param mayRepeatOutput Whether the client is protected from the output of several attempts.
 */
export function createReplayBuffer(mayRepeatOutput: boolean): ReplayBuffer {
  let inputBytes = 0;

  function discard(obstacle: string): void {
    buffer.obstacle ??= obstacle;
    buffer.frames = [];
  }

  const buffer = {
    frames: [] as Frame[],
    obstacle: undefined as string | undefined,
    add(frame: Frame): boolean {
      if (buffer.obstacle !== undefined || frame.type === 'credit') return true;
      // Only the latest window size matters, and a user may keep resizing the window for hours.
      if (frame.type === 'resize') {
        buffer.frames = buffer.frames.filter(({ type }) => type !== 'resize');
      }
      if (frame.type === 'data' && frame.stream < FIRST_INHERITED_STREAM) {
        inputBytes += frame.bytes.length;
      }
      const hasRoom = buffer.frames.length < FRAMES_MAX && inputBytes <= STREAM_WINDOW_BYTES;
      if (hasRoom) buffer.frames.push(frame);
      else discard(INPUT_OBSTACLE);
      return hasRoom;
    },
    onSent(frame: Frame): void {
      // The input of an inherited descriptor is consumed only when the runner's CREDIT arrives.
      if (frame.type === 'data' && frame.stream < FIRST_INHERITED_STREAM) discard(INPUT_OBSTACLE);
      if (frame.type !== 'signal') return;
      if (!jobControlSignals.includes(frame.signal)) discard('it has received a signal');
      buffer.frames = buffer.frames.filter((each) => each !== frame);
    },
    onReceived(frame: Frame): void {
      const { type } = frame;
      if (type === 'modes') {
        discard('it has changed the terminal modes');
      } else if (!outputFrameTypes.includes(type)) {
        discard(INPUT_OBSTACLE);
      } else if (!mayRepeatOutput) {
        discard('it has printed output');
      } else if ('stream' in frame && frame.stream >= FIRST_INHERITED_STREAM) {
        discard('it has written to an inherited descriptor');
      }
    },
  };
  return buffer;
}
