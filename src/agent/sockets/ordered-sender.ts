/**
 * Keeps socket frames from overtaking cache invalidations, which travel in another stream. A local
 * program may change a file, and then tell a remote command over a socket to read it.
 */
import type { Frame } from '../../core/wire/frame.ts';
import type { FrameLink } from '../../os/streams/frame-link.ts';

/** Sends frames in order, each after the invalidations for all earlier local changes. */
export interface OrderedSender extends Pick<FrameLink, 'send'> {
  /** Estimates the memory of the frames that are waiting. */
  countWaitingBytes(): number;
}

const FRAME_OVERHEAD_BYTES = 256;

/** Wraps a link, and destroys it if `flushInvalidations` rejects. */
export function createOrderedSender(
  link: FrameLink,
  flushInvalidations: () => Promise<unknown>,
): OrderedSender {
  const waiting: [number, Frame][] = [];
  let waitingBytes = 0;

  /**
   * Sends the waiting frames, each after a flush of the invalidations. All frames that are queued
   * during one flush share the next one.
   */
  async function sendWaitingFrames(): Promise<void> {
    while (waiting.length > 0) {
      const count = waiting.length;
      const bytes = waitingBytes;
      await flushInvalidations();
      for (const [id, frame] of waiting.splice(0, count)) link.send(id, frame);
      waitingBytes -= bytes;
    }
  }

  return {
    send(id, frame) {
      if (frame.type === 'credit') {
        link.send(id, frame);
        return;
      }

      waitingBytes += FRAME_OVERHEAD_BYTES + (frame.type === 'data' ? frame.bytes.length : 0);
      waiting.push([id, frame]);
      if (waiting.length === 1) {
        setImmediate(() => sendWaitingFrames().catch(link.destroy));
      }
    },
    countWaitingBytes: () => waitingBytes,
  };
}
