/**
 * Keeps a command's output and socket data from overtaking its file writes
 * (`native/common/write-barrier.h`).
 */
import { type Frame, isFinalFrame } from '../../core/wire/frame.ts';

/** Resolves once the file server has performed a command's writes up to a request. */
export type AwaitWrites = (commandId: number, sequence: number) => Promise<unknown>;
type FrameHandler = (id: number, frame: Frame) => void;

/**
 * The amount of held data at which frames stop waiting for barriers. Flow control keeps the held
 * frames far below this, unless the node is hostile.
 */
const HELD_BYTES_MAX = 256 * 1024 * 1024;
const FRAME_OVERHEAD_BYTES = 128;

/**
 * Returns a handler that holds the frames behind each WRITE_BARRIER, separately for each job or
 * connection. The command's exit releases them, because it has then closed its files, or has been
 * killed while a disk was blocked. If `awaitWrites` rejects, they stay held.
 */
export function orderAfterWrites(awaitWrites: AwaitWrites, onFrame: FrameHandler): FrameHandler {
  const queues = new Map<number, Frame[]>();
  let heldBytes = 0;

  function release(id: number, frames: readonly Frame[]): void {
    for (const frame of frames) {
      heldBytes -= measureFrame(frame);
      if (!isBarrier(frame)) onFrame(id, frame);
    }
  }

  /**
   * Releases a queue's frames as the writes before them complete. The barriers that arrive during
   * one wait share the next.
   */
  async function drain(id: number, queue: Frame[]): Promise<void> {
    queues.set(id, queue);
    // The exit often arrives with the barrier, and makes the request unnecessary.
    await Promise.resolve();

    for (let last = queue.findLast(isBarrier); last; last = queue.findLast(isBarrier)) {
      await awaitWrites(last.commandId, last.sequence);
      const passed = queue.indexOf(last);
      const next = queue.findIndex((frame, index) => index > passed && isBarrier(frame));
      release(id, queue.splice(0, next < 0 ? queue.length : next));
    }
    queues.delete(id);
  }

  return (id, frame) => {
    const queue = queues.get(id) ?? [];
    queue.push(frame);
    heldBytes += measureFrame(frame);

    const hasExited = isFinalFrame(frame) || frame.type === 'exit-pending';
    if (!isBarrier(queue[0]!) || hasExited || heldBytes > HELD_BYTES_MAX) {
      release(id, queue.splice(0));
    } else if (!queues.has(id)) {
      drain(id, queue).catch(() => {});
    }
  };
}

function isBarrier(frame: Frame): frame is Extract<Frame, { type: 'write-barrier' }> {
  return frame.type === 'write-barrier';
}

function measureFrame(frame: Frame): number {
  const lengths = Object.values(frame).map((field) => (field as { length?: number }).length ?? 0);
  return lengths.reduce((sum, length) => sum + length, FRAME_OVERHEAD_BYTES);
}
