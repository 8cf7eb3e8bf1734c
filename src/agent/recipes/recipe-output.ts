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

/**
 * The most output that is recorded. Withheld output earns no credit, so it must fit into the flow
 * control window.
 */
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
  const record = createOutputRecord(client, isCaptured);
  const repetition = createRepetitionFilter({
    grantCredit,
    isRedirected,
    onDifference(withheld) {
      record.clear();
      reply({ type: 'notice', message: DIFFERENCE });
      if (isRedirected) grantCredit(-withheld.length);
      record.print(withheld);
    },
  });

  return {
    get obstacle() {
      return record.isTruncated() ? 'it has printed too much output' : undefined;
    },
    send(frame) {
      if (frame.type === 'data' && frame.stream === 1) {
        record.print(repetition.skip(frame.bytes));
        return;
      }
      if (frame.type === 'exited') repetition.end();
      if (isFinalFrame(frame) && frame.type !== 'lost') record.release();
      client.send(frame);
    },
    onClientFrame: client.onClientFrame,
    restart() {
      if (record.isHeld()) record.clear();
      if (!record.isEmpty()) repetition.expect(record.read());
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

/** The standard output so far. */
interface OutputRecord {
  /** Records output, and sends it to the client unless the record is being held back. */
  print(bytes: Uint8Array): void;
  /** Sends what has been held back, and stops holding output back. */
  release(): void;
  clear(): void;
  read(): Buffer;
  isEmpty(): boolean;
  isTruncated(): boolean;
  isHeld(): boolean;
}

function createOutputRecord(client: ClientWriter, isCaptured: () => boolean): OutputRecord {
  let chunks: Uint8Array[] = [];
  /** The size of the output, which may exceed that of the chunks. */
  let totalBytes = 0;
  /** Whether the record is being held back from the client. Undefined until there is output. */
  let isHeld: boolean | undefined;

  function release(): void {
    if (isHeld) client.print(Buffer.concat(chunks));
    isHeld = false;
  }

  return {
    print(bytes) {
      isHeld ??= isCaptured();
      totalBytes += bytes.length;
      if (totalBytes <= RECORDED_BYTES_MAX) chunks.push(new Uint8Array(bytes));
      else release();
      if (!isHeld) client.print(bytes);
    },
    release,
    clear() {
      chunks = [];
      totalBytes = 0;
    },
    read: () => Buffer.concat(chunks),
    isEmpty: () => totalBytes === 0,
    isTruncated: () => totalBytes > RECORDED_BYTES_MAX,
    isHeld: () => isHeld === true,
  };
}

/** Withholds a rerun's output for as long as it repeats that of the lost attempt. */
interface RepetitionFilter {
  /** Sets what the rerun should print first. */
  expect(bytes: Buffer): void;
  /** Returns the part of the rerun's output that is new. */
  skip(bytes: Uint8Array): Uint8Array;
  /** Stops comparing. If some output has not been repeated, that is a difference. */
  end(): void;
}

interface RepetitionOptions {
  readonly isRedirected: boolean;
  grantCredit(bytes: number): void;
  /** Handles a rerun whose output differs, given the part that matched until then. */
  onDifference(withheld: Buffer): void;
}

function createRepetitionFilter(options: RepetitionOptions): RepetitionFilter {
  const { isRedirected, grantCredit, onDifference } = options;
  let expected: Buffer | undefined;
  let matchedBytes = 0;

  function end(): void {
    if (!expected) return;
    const withheld = expected.subarray(0, matchedBytes);
    expected = undefined;
    onDifference(withheld);
  }

  return {
    expect(bytes) {
      expected = bytes;
      matchedBytes = 0;
    },
    skip(bytes) {
      if (!expected) return bytes;
      const next = expected.subarray(matchedBytes, matchedBytes + bytes.length);
      if (!next.equals(bytes.subarray(0, next.length))) {
        end();
        return bytes;
      }

      matchedBytes += next.length;
      if (isRedirected) grantCredit(next.length);
      if (matchedBytes === expected.length) {
        if (!isRedirected) grantCredit(matchedBytes);
        expected = undefined;
      }
      return bytes.subarray(next.length);
    },
    end,
  };
}
