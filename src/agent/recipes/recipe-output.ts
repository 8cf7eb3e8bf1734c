/**
 * Makes the output of a recipe command and of its reruns look like that of one run. A rerun's
 * standard output is withheld for as long as it repeats what the client already has. Standard error
 * is printed again.
 *
 * Output that make reads as a value is held back until the command ends instead, because make would
 * use a mixture of two runs whatever the exit status.
 */
import {
  DATA_BYTES_MAX,
  type Frame,
  isFinalFrame,
  STREAM_WINDOW_BYTES,
} from '../../core/wire/frame.ts';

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
   */
  restart(): Promise<void>;
}

/** Withheld output earns no credit, so it must fit into the flow control window. */
const RECORDED_BYTES_MAX = STREAM_WINDOW_BYTES / 2;
const DIFFERENCE = "the rerun's output differs from that of the lost attempt, so both are printed";

/**
 * Creates the filter for one command.
 *
 * @param reply Sends a frame to the client.
 * @param grantCredit Lets the running attempt send more bytes of standard output, or fewer if negative.
 * @param isCaptured Returns whether make reads the output as a value. Called only if there is output.
 * @param isRedirected Whether the output goes to a file. Repeated output then earns credit at once, because
 *   a file operation may be waiting for it, and the client never has to buffer it.
 */
export function createRecipeOutput(
  reply: (frame: Frame) => void,
  grantCredit: (bytes: number) => void,
  isCaptured: () => boolean,
  isRedirected = false,
): RecipeOutput {
  const client = createClientWriter(reply);
  /** The standard output so far, and its size, which may exceed the record. */
  let record = { chunks: [] as Uint8Array[], bytes: 0 };
  /** What a rerun is expected to print first, and how much of that it has printed. */
  let expected: { readonly bytes: Buffer; matchedBytes: number } | undefined;
  /** Whether the record is being held back from the client. Undefined until there is output. */
  let isHeld: boolean | undefined;

  function print(bytes: Uint8Array): void {
    isHeld ??= isCaptured();
    record.bytes += bytes.length;
    if (record.bytes <= RECORDED_BYTES_MAX) record.chunks.push(new Uint8Array(bytes));
    else release();
    if (!isHeld) client.print(bytes);
  }

  function release(): void {
    if (isHeld) client.print(Buffer.concat(record.chunks));
    isHeld = false;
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
    if (isRedirected) grantCredit(next.length);
    if (expected.matchedBytes === expected.bytes.length) {
      if (!isRedirected) grantCredit(expected.matchedBytes);
      expected = undefined;
    }
    return bytes.subarray(next.length);
  }

  function startOver(): void {
    if (!expected) return;
    const withheld = expected.bytes.subarray(0, expected.matchedBytes);
    expected = undefined;
    record = { chunks: [], bytes: 0 };
    reply({ type: 'notice', message: DIFFERENCE });
    if (isRedirected) grantCredit(-withheld.length);
    print(withheld);
  }

  return {
    get obstacle() {
      return record.bytes > RECORDED_BYTES_MAX ? 'it has printed too much output' : undefined;
    },
    send(frame) {
      if (frame.type === 'data' && frame.stream === 1) return print(skipRepetition(frame.bytes));
      if (frame.type === 'exited') startOver();
      if (isFinalFrame(frame) && frame.type !== 'lost') release();
      client.send(frame);
    },
    onClientFrame: client.onClientFrame,
    restart() {
      if (isHeld) record = { chunks: [], bytes: 0 };
      if (record.bytes > 0) expected = { bytes: Buffer.concat(record.chunks), matchedBytes: 0 };
      return client.whenWritten();
    },
  };
}

/** Sends frames to the client, and counts the output that it has not yet written. */
interface ClientWriter {
  send(frame: Frame): void;
  /** Sends standard output of any length. */
  print(bytes: Uint8Array): void;
  readonly onClientFrame: (frame: Frame) => void;
  whenWritten(): Promise<void>;
}

function createClientWriter(reply: (frame: Frame) => void): ClientWriter {
  const unwrittenBytes = [0, 0, 0, 0];
  let onWritten: (() => void) | undefined;

  function notifyIfWritten(): void {
    if (unwrittenBytes.every((bytes) => bytes <= 0)) onWritten?.();
  }

  function send(frame: Frame): void {
    if (frame.type === 'data') unwrittenBytes[frame.stream]! += frame.bytes.length;
    reply(frame);
  }

  return {
    send,
    print(bytes) {
      for (let start = 0; start < bytes.length; start += DATA_BYTES_MAX) {
        send({ type: 'data', stream: 1, bytes: bytes.subarray(start, start + DATA_BYTES_MAX) });
      }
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
