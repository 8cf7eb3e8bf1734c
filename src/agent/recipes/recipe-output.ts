/**
 * Makes the output of a recipe command and of its reruns look like that of one run. A rerun's
 * standard output is withheld for as long as it repeats what the client already has. Standard error
 * is printed again.
 */
import { DATA_BYTES_MAX, type Frame, STREAM_WINDOW_BYTES } from '../../core/wire/frame.ts';

/** The filter between a recipe command and its client. */
export interface RecipeOutput {
  /** Why the output rules out a rerun, or undefined. */
  readonly obstacle: string | undefined;
  /** Takes a frame that is meant for the client. */
  readonly send: (frame: Frame) => void;
  /** Observes a frame from the client. */
  onClientFrame(frame: Frame): void;
  /**
   * Prepares for a rerun. Resolves when the client has written all earlier output, because the rerun
   * starts with a full flow control window.
   *
   * @param isCaptured Whether the command must fail if the rerun's output differs.
   */
  restart(isCaptured: boolean): Promise<void>;
}

/** Withheld output earns no credit, so it must fit into the flow control window. */
const RECORDED_BYTES_MAX = STREAM_WINDOW_BYTES / 2;
const DIFFERENCE = "the rerun's output differs from that of the lost attempt";

/**
 * Creates the filter for one command.
 *
 * @param reply Sends a frame to the client.
 * @param grantCredit Lets the running attempt send more bytes of standard output.
 */
export function createRecipeOutput(
  reply: (frame: Frame) => void,
  grantCredit: (bytes: number) => void,
): RecipeOutput {
  const writes = createWriteTracker();
  /** The standard output that the client has received, and its size, which may exceed the record. */
  let record = { chunks: [] as Uint8Array[], bytes: 0 };
  /** What a rerun is expected to print first, and how much of that it has printed. */
  let expected: { readonly bytes: Buffer; matchedBytes: number } | undefined;
  let mustMatch = false;
  let isCorrupt = false;

  function print(bytes: Uint8Array): void {
    record.bytes += bytes.length;
    if (record.bytes <= RECORDED_BYTES_MAX) record.chunks.push(new Uint8Array(bytes));
    for (let start = 0; start < bytes.length; start += DATA_BYTES_MAX)
      forward({ type: 'data', stream: 1, bytes: bytes.subarray(start, start + DATA_BYTES_MAX) });
  }

  function forward(frame: Frame): void {
    writes.onSent(frame);
    reply(frame);
  }

  /** Returns the part of a rerun's output that is new. */
  function skipRepetition(bytes: Uint8Array): Uint8Array {
    if (!expected) return bytes;
    const next = expected.bytes.subarray(
      expected.matchedBytes,
      expected.matchedBytes + bytes.length,
    );
    if (!next.equals(bytes.subarray(0, next.length))) {
      startOver();
      return bytes;
    }
    expected.matchedBytes += next.length;
    if (expected.matchedBytes === expected.bytes.length) {
      grantCredit(expected.matchedBytes);
      expected = undefined;
    }
    return bytes.subarray(next.length);
  }

  function startOver(): void {
    if (!expected) return;
    const withheld = expected.bytes.subarray(0, expected.matchedBytes);
    expected = undefined;
    record = { chunks: [], bytes: 0 };
    isCorrupt = mustMatch;
    if (!isCorrupt) reply({ type: 'notice', message: `${DIFFERENCE}, so both are printed` });
    print(withheld);
  }

  return {
    get obstacle() {
      if (isCorrupt) return DIFFERENCE;
      return record.bytes > RECORDED_BYTES_MAX ? 'it has printed too much output' : undefined;
    },
    send(frame) {
      if (frame.type === 'data' && frame.stream === 1) return print(skipRepetition(frame.bytes));
      if (frame.type !== 'exited') return forward(frame);
      startOver();
      reply(isCorrupt ? { type: 'lost', pid: 0, message: `${DIFFERENCE}; run make again` } : frame);
    },
    onClientFrame: writes.onClientFrame,
    restart(isCaptured) {
      mustMatch = isCaptured;
      if (record.bytes > 0) expected = { bytes: Buffer.concat(record.chunks), matchedBytes: 0 };
      return writes.whenWritten();
    },
  };
}

/** Counts the output that the client has received but not yet written. */
interface WriteTracker {
  onSent(frame: Frame): void;
  readonly onClientFrame: (frame: Frame) => void;
  whenWritten(): Promise<void>;
}

function createWriteTracker(): WriteTracker {
  const unwrittenBytes = [0, 0, 0, 0];
  let onWritten: (() => void) | undefined;

  function notifyIfWritten(): void {
    if (unwrittenBytes.every((bytes) => bytes <= 0)) onWritten?.();
  }

  return {
    onSent(frame) {
      if (frame.type === 'data') unwrittenBytes[frame.stream]! += frame.bytes.length;
    },
    onClientFrame(frame) {
      if (frame.type === 'credit') unwrittenBytes[frame.stream]! -= frame.bytes;
      // The client discards the output of a broken stream.
      else if (frame.type === 'broken') unwrittenBytes[frame.stream] = -Infinity;
      notifyIfWritten();
    },
    whenWritten: () =>
      new Promise((resolve) => {
        onWritten = resolve;
        notifyIfWritten();
      }),
  };
}
