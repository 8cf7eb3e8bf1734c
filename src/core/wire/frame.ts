/**
 * The stream protocol between `dsh`, its agent and the runner (`dshexec --serve`).
 *
 * A connection is a sequence of frames in each direction:
 *
 *     length  4 bytes, big endian: size of the payload, at most FRAME_PAYLOAD_BYTES_MAX
 *     job     4 bytes: which command the frame is about; 0 is the connection itself
 *     type    1 byte: a FrameType number
 *     payload
 *
 * Between dsh and the agent, a connection carries one command, job 1. Between the agent and a
 * runner, a connection (a channel) carries many. The agent numbers them from 1 and never reuses a
 * number. Both ends start with HELLO. A runner prints RUNNER_PREAMBLE before it, since a login
 * shell's start-up files may print anything first.
 *
 * The life of a command, seen by dsh:   REQUEST -> (NOTICE) -> RUN_HERE (-> end, sent by dsh)
 *                                       REQUEST -> (NOTICE) -> PLACED -> STARTED -> streams -> end
 *                      by the runner:   START -> STARTED -> streams -> end
 * where an end is exactly one of FAILED, EXITED, SIGNALLED, TIMED_OUT or LOST, and nothing follows
 * it. If the command's files are checked, any number of CHANGED may come before the end. RUN_HERE
 * may come at any time before STARTED, so dsh reads no input for the command until then. CLOCK
 * comes with STARTED and is for the agent alone: the node's wall clock.
 *
 * If a channel is cut after START, the outcome is unknown: LOST. If the request allows retries,
 * the command runs again on another node instead. That is only possible if no stream frame came
 * from it, since output would appear twice. And no DATA or SIGNAL may have gone to it, since those
 * are lost. dsh then sees NOTICE and PLACED again, but STARTED at most once.
 *
 * Streams are numbered as file descriptors: 0 flows to the command, 1 and 2 from it. Stream 3
 * carries what is typed at the client's terminal. The client sends KEYS when something was typed,
 * and passes it on when the runner answers with KEYS: a process waits for it. MODES says that the
 * command has changed the modes of its terminal. USAGE comes before the end: the CPU time that the
 * command has taken.
 *
 * A sender may have STREAM_WINDOW_BYTES of a stream in flight, and each CREDIT allows more. So a
 * slow reader only stops its own stream and costs a limited amount of memory. EOF ends the input;
 * the outputs end with the command. BROKEN goes in the opposite direction and says that the reader
 * is gone.
 *
 * Numbers are part of the protocol: append, never renumber. Frames of unknown types are ignored,
 * so that newer peers may send them. A malformed frame of a known type ends the connection.
 */
import type { FailureReason } from '../outcome.ts';

export const PROTOCOL_VERSION = 2;
export const RUNNER_PREAMBLE = '\0dsh-runner-1\n';
/** How much output of a login shell is skipped before the channel is closed. */
export const PREAMBLE_NOISE_BYTES_MAX = 65_536;
export const FRAME_HEADER_BYTES = 9;
/** Enough for the largest argument list and environment that Linux accepts (6 MiB). */
export const FRAME_PAYLOAD_BYTES_MAX = 8 * 1024 * 1024;
/** Bits of HELLO's capabilities. Agents support heartbeats: `agent/heartbeat.ts`. */
export const capabilities = { heartbeats: 32 } as const;
export const DATA_BYTES_MAX = 65_536;
export const STREAM_WINDOW_BYTES = 1_048_576;

export type Stream = 0 | 1 | 2 | 3;

export type Frame =
  | { readonly type: 'hello'; readonly version: number; readonly capabilities: number }
  | { readonly type: 'request' | 'start' | 'changed' | 'modes'; readonly fields: Uint8Array }
  | { readonly type: 'placed' | 'run-here' | 'accepted'; readonly node: string }
  | { readonly type: 'started'; readonly pid: number }
  | { readonly type: 'failed'; readonly reason: FailureReason; readonly message: string }
  | { readonly type: 'exited'; readonly status: number }
  | { readonly type: 'signalled'; readonly signal: number }
  | { readonly type: 'lost'; readonly pid: number; readonly message: string }
  | { readonly type: 'data'; readonly stream: Stream; readonly bytes: Uint8Array }
  | { readonly type: 'eof' | 'broken'; readonly stream: Stream }
  | { readonly type: 'credit'; readonly stream: Stream; readonly bytes: number }
  | { readonly type: 'signal' | 'stopped'; readonly signal: number }
  | { readonly type: 'resize'; readonly rows: number; readonly columns: number }
  | { readonly type: 'notice'; readonly message: string }
  | { readonly type: 'abandon' | 'ping' | 'pong' | 'keys' | 'background' }
  | { readonly type: 'timed-out' }
  | { readonly type: 'ending'; readonly end: EndFrame }
  | { readonly type: 'clock'; readonly timeMs: number }
  | { readonly type: 'usage'; readonly cpuMs: number };

export type EndFrame = Extract<Frame, { readonly type: (typeof endTypes)[number] }>;

export type FrameType = Frame['type'];

export const frameTypes: { readonly [T in FrameType]: number } = {
  hello: 1,
  request: 2,
  start: 3,
  placed: 4,
  'run-here': 5,
  started: 6,
  failed: 7,
  exited: 8,
  signalled: 9,
  lost: 10,
  data: 11,
  eof: 12,
  broken: 13,
  credit: 14,
  signal: 15,
  resize: 16,
  /** The client is gone: end the command and all its processes; nobody reads the outcome. */
  abandon: 17,
  /** A line for the user's stderr, shown as `dsh: message`. */
  notice: 18,
  ping: 19,
  pong: 20,
  /**
   * The command was stopped (^Z). The client stops too, and sends SIGNAL CONT when it continues.
   */
  stopped: 21,
  /** An end: the command reached its time limit and was killed. */
  'timed-out': 22,
  /**
   * The end (its type and payload) of a command that has exited but whose output waits for
   * credit.
   */
  ending: 23,
  /** Files that the command has changed; see `file-report.ts`. */
  changed: 24,
  /** To the runner: something was typed. To the client: a process waits for that. */
  keys: 25,
  /** Milliseconds since 1970, 8 bytes. */
  clock: 26,
  /** As in `command.ts`. */
  modes: 27,
  usage: 28,
  /** A detached job runs or waits. It has the name of the client's node. */
  accepted: 29,
  /** To the agent, before the end: the command has left processes running in a view. */
  background: 30,
};

/** Whether a frame ends its command: no frame follows it. */
export function isEndFrame(frame: Frame): frame is EndFrame {
  return endFrames.has(frame.type);
}

const endTypes = ['failed', 'exited', 'signalled', 'timed-out', 'lost'] as const;
export const endFrames: ReadonlySet<FrameType> = new Set(endTypes);
