/**
 * The stream protocol between the client (`dsh`), the agent and the runner (`dshexec --serve`).
 *
 * A connection is a sequence of frames in each direction:
 *
 *     length  4 bytes, big endian: size of the payload, at most FRAME_PAYLOAD_BYTES_MAX
 *     job     4 bytes: the command that the frame belongs to, or 0 for the connection itself
 *     type    1 byte: a FrameType number
 *     payload
 *
 * A connection between client and agent carries one command, whose job number is 1. A channel
 * between agent and runner multiplexes many commands. The agent numbers them from 1, and never
 * reuses a number. Both sides start with HELLO. A channel runs over the resumable transport
 * (`native/transport/packet.h`), which may split DATA frames and reorder the frames of different jobs.
 * SIGNAL, ABANDON, RESIZE, CREDIT, BROKEN and keyboard input may also pass their own job's frames.
 *
 * The frames of one command are:
 *
 *     client, local command    REQUEST -> (NOTICE) -> RUN_LOCAL (-> final frame from the client)
 *     client, remote command   REQUEST -> (NOTICE) -> PLACED -> STARTED -> streams -> final frame
 *     runner                   START -> STARTED -> streams -> final frame
 *
 * Each command ends with exactly one _final frame_: FAILED, EXITED, SIGNALED, TIMED_OUT or LOST.
 * With a coherence barrier, any number of CHANGED frames may precede the final frame. RUN_LOCAL may
 * arrive at any time before STARTED, so the client reads no input for the command until STARTED.
 * CLOCK accompanies STARTED and gives the agent the remote node's wall clock.
 *
 * If a local command needs a resource lock, LOCK precedes RUN_LOCAL. The client responds with
 * LOCK_RESULT, and if it did not get the lock, the command is placed again.
 *
 * The agent sends HEARTBEAT every HEARTBEAT_MS, but only after the runner has echoed the previous one.
 * A heartbeat therefore proves that the agent has received the previous echo, and the runner counts
 * all leases from the time at which it sent that echo. So no delay in the network can make a lease
 * last longer on the runner than on the agent, which counts from the last frame that it received.
 * When the channel's own lease expires, the runner waits `idleLeaseMs` longer, unless too many of
 * the user's runners already do (`native/runner/job/lease.h`).
 *
 * If a channel closes or a lease expires after START, the outcome is unknown and the client gets
 * LOST, unless the command is rerun on another node (`src/core/command/retry.ts`). After a rerun, the
 * client sees NOTICE and PLACED again, but STARTED at most once.
 *
 * Streams are numbered like file descriptors: 0 flows to the command, and 1 and 2 from it. Stream 3
 * carries keyboard input from the client's terminal. The client sends KEYS when keystrokes are
 * available. The runner responds with KEYS once a process is waiting to read them, and only then
 * does the client forward the keystrokes. MODES reports that the command changed its terminal
 * settings. USAGE precedes the final frame and reports the command's CPU time and peak memory. A
 * command with DSH_JOB_ID in its environment also gets one every few seconds.
 *
 * Flow control is credit-based. A sender may have STREAM_WINDOW_BYTES of a stream in flight, and
 * each CREDIT allows more, so a slow reader blocks only its own stream and costs bounded memory.
 * EOF closes the input stream; the output streams close when the command finishes. A stream's
 * receiver sends BROKEN to the sender when no process reads the stream anymore (a broken pipe).
 *
 * If stdin is a regular file, the runner usually passes it to the command without a stream
 * (`native/runner/launch/input-file.h`). Stream 0 therefore starts without credit in that case, and
 * INPUT_OFFSET precedes the final frame.
 *
 * The streams from 4 on belong to inherited descriptors, in the order of `commandFields.inherited`, and
 * can flow in both directions. The client only peeks at their input. CREDIT from the runner says how
 * much the command has read; the client then consumes that much. EOF from the runner means shutdown(2).
 * A pipe or socket on stdin uses such a stream in place of stream 0, but once the command has read
 * 64 KiB of it, the client reads ahead by a whole window.
 *
 * Type numbers are part of the protocol: append, and never renumber. Unknown types are ignored, so
 * that newer peers may send them. A malformed frame of a known type closes the connection.
 */
import type { FailureReason } from '../outcome.ts';

/**
 * The protocol version that HELLO carries. Both sides must have the same version. The version is
 * also part of the name of the agent's socket, so incrementing it keeps new clients from using an
 * agent that was started before an upgrade.
 */
export const PROTOCOL_VERSION = 19;

/** The file name of the agent's socket. */
export const AGENT_SOCKET_NAME = `agent-${PROTOCOL_VERSION}.sock`;
/**
 * The lowest descriptor number at which a local command inherits the agent's socket. Lower numbers, with
 * one or two digits, are left free because scripts use them.
 */
export const AGENT_SOCKET_DESCRIPTOR_MIN = 100;
/** The size of a frame's length, job and type. */
export const FRAME_HEADER_BYTES = 9;
/**
 * The maximum size of a payload. It is enough for the largest argument list and environment that
 * Linux accepts (6 MiB).
 */
export const FRAME_PAYLOAD_BYTES_MAX = 8 * 1024 * 1024;
/** The longest text in a frame, such as an error message or a node name. */
export const MESSAGE_BYTES_MAX = 4096;
/** The job number of the only command on a connection between a client and the agent. */
export const CLIENT_JOB = 1;
/** The interval between heartbeats. */
export const HEARTBEAT_MS = 1000;
/**
 * The time that is added to every lease, because the runner's starting point may precede an outage
 * by this much.
 */
export const LEASE_SLACK_MS = 2 * HEARTBEAT_MS;
/** The maximum number of stream bytes in one DATA frame. */
export const DATA_BYTES_MAX = 262_144;
/** The flow control window: how many bytes of a stream may be sent before a CREDIT is needed. */
export const STREAM_WINDOW_BYTES = 1_048_576;
/** How much of each output the runner spools during an outage: three days of a progress bar. */
export const SPOOL_BYTES_MAX = 256 * 1024 * 1024;

/**
 * The signal that cancels a command when it is sent to its client or supervisor, or in a SIGNAL
 * frame. This is SIGSTKFLT, which Linux does not use. SIGTERM itself is only forwarded, so a
 * command may survive it.
 */
export const CANCEL_SIGNAL = 16;
/** The number of SIGTERM, which is the same on all of Linux's architectures. */
export const SIGTERM = 15;
/**
 * The time between SIGTERM and SIGKILL unless DSH_GRACE is set. A process keeps its workers for half
 * of it, which equals Slurm's default KillWait.
 */
export const DEFAULT_GRACE_MS = 60_000;

/** The size of encoded termios settings (see `commandFields.modes`). */
export const TERMINAL_MODES_BYTES = 49;

/** The stream of the first inherited descriptor. */
export const FIRST_INHERITED_STREAM = 4;
/** The highest stream number. */
export const STREAM_MAX = 253;

/** stdin (0), stdout (1), stderr (2), keyboard input (3), or an inherited descriptor. */
export type Stream = number;

/**
 * A decoded frame, without its job number. `fields` is the whole payload, still encoded. In
 * `credit`, `bytes` is a byte count.
 */
export type Frame = {
  [Type in FrameType]: { readonly type: Type } & Payload<(typeof frameTypes)[Type]['fields']>;
}[FrameType];

type Payload<Fields extends FrameLayout['fields']> = {
  readonly [Name in keyof Fields]: Name extends keyof EnumFields
    ? EnumFields[Name]
    : ValuesByKind[Fields[Name]];
};

/** The integer fields that have only a few valid values. */
interface EnumFields {
  reason: FailureReason;
  isConnected: 0 | 1;
}

/** A frame that reports a command's outcome. No other frame of that command follows it. */
export type FinalFrame = Extract<Frame, { readonly type: (typeof finalTypes)[number] }>;

/** The name of a frame's type. */
export type FrameType = keyof typeof frameTypes;

/**
 * The decoded value of each kind of field. A number means an integer of that many bytes. A field of
 * any other kind occupies the rest of the payload. The kind `frame` consists of the type byte and
 * payload of a nested frame.
 */
interface ValuesByKind extends Record<1 | 2 | 4 | 8, number> {
  text: string;
  bytes: Uint8Array;
  frame: FinalFrame;
}

/** The encoding of one frame type. */
export interface FrameLayout {
  /** The type number. */
  readonly code: number;
  /** The fields of the payload, in wire order. */
  readonly fields: { readonly [field: string]: keyof ValuesByKind };
  /** The valid sizes of the last field, if it is not an integer and has limits of its own. */
  readonly restBytes?: readonly [min: number, max: number];
}

/** The encoding of each frame type. `npm run generate` derives the C definitions from this table. */
export const frameTypes = {
  hello: { code: 1, fields: { version: 4, capabilities: 4 } },
  request: { code: 2, fields: { fields: 'bytes' } },
  start: { code: 3, fields: { fields: 'bytes' } },
  placed: { code: 4, fields: { node: 'text' } },
  'run-local': { code: 5, fields: { node: 'text' } },
  started: { code: 6, fields: { pid: 4 } },
  failed: { code: 7, fields: { reason: 1, message: 'text' } },
  exited: { code: 8, fields: { status: 1 } },
  signaled: { code: 9, fields: { signal: 1 } },
  lost: { code: 10, fields: { pid: 4, message: 'text' } },
  data: { code: 11, fields: { stream: 1, bytes: 'bytes' }, restBytes: [0, DATA_BYTES_MAX] },
  eof: { code: 12, fields: { stream: 1 } },
  broken: { code: 13, fields: { stream: 1 } },
  credit: { code: 14, fields: { stream: 1, bytes: 4 } },
  /** A signal for the command, or if `isForGroup` is 1, for its process group. */
  signal: { code: 15, fields: { signal: 1, isForGroup: 1 } },
  resize: { code: 16, fields: { rows: 2, columns: 2 } },
  /**
   * Tells the runner to kill the command and all its processes, because the client is gone. Nobody
   * will read the command's outcome.
   */
  abandon: { code: 17, fields: {} },
  /** A line for the user's stderr, printed as `dsh: message`. */
  notice: { code: 18, fields: { message: 'text' } },
  ping: { code: 19, fields: {} },
  pong: { code: 20, fields: {} },
  /**
   * Reports that the command was stopped (^Z). The client then stops itself too. When the client is
   * continued, it sends a SIGNAL frame with SIGCONT.
   */
  stopped: { code: 21, fields: { signal: 1 } },
  /** Reports, as a final frame, that the command reached its time limit and was killed. */
  'timed-out': { code: 22, fields: {} },
  /**
   * Reports that the command has exited, but some of its output cannot be sent until more CREDIT
   * arrives. This frame carries the type and payload of the final frame that will follow the
   * output.
   */
  'exit-pending': { code: 23, fields: { final: 'frame' }, restBytes: [1, 2] },
  /** The files that the command changed (`file-report.ts`). */
  changed: { code: 24, fields: { fields: 'bytes' } },
  /**
   * Tells the runner that keyboard input is available, or the client that a process is waiting to
   * read it.
   */
  keys: { code: 25, fields: {} },
  /** The remote node's wall clock, in milliseconds since 1970. */
  clock: { code: 26, fields: { timeMs: 8 } },
  /** Terminal settings, encoded like `commandFields.modes`. */
  modes: {
    code: 27,
    fields: { fields: 'bytes' },
    restBytes: [TERMINAL_MODES_BYTES, TERMINAL_MODES_BYTES],
  },
  usage: { code: 28, fields: { cpuMs: 8, peakMemoryBytes: 8 } },
  /**
   * Tells the agent, before the final frame, that the command left processes running in its mount
   * namespace.
   */
  background: { code: 30, fields: {} },
  /**
   * Where the command left the offset of the regular file on its stdin, and how it got that file:
   * reopened (1), copied (2) or piped (3).
   */
  'input-offset': { code: 31, fields: { method: 1, offset: 8 } },
  /**
   * An error message from the agent to the client. Unlike NOTICE, it explains a failure, so `-q`
   * does not hide it.
   */
  error: { code: 32, fields: { message: 'text' } },
  /**
   * The agent's report to the client that an outage has begun or ended. During an outage, the
   * client handles ^C and ^Z without the remote terminal.
   */
  connection: { code: 33, fields: { isConnected: 1 } },
  /**
   * A heartbeat, which carries how long the runner must wait for the agent, even if it has no jobs.
   */
  heartbeat: { code: 36, fields: { leaseMs: 8, idleLeaseMs: 8 } },
  /** Asks the client to take a resource lock (`formatResourceLock`). */
  lock: { code: 37, fields: { lock: 'text' } },
  /** The response to LOCK: 1 if the client holds the lock, 0 if other jobs have locked too much. */
  'lock-result': { code: 38, fields: { isAcquired: 1 } },
  /**
   * A leading part of a DATA frame that the transport has split. The agent rejoins the parts, so that
   * the lines of commands that share an output file do not get mixed.
   */
  fragment: { code: 39, fields: { stream: 1, bytes: 'bytes' }, restBytes: [0, DATA_BYTES_MAX] },
  /** Reports that the command runs again after STOPPED. */
  continued: { code: 40, fields: {} },
  /**
   * Asks for the warm nodes. dshctl sends it in place of REQUEST. The agent sends WARM for each
   * warm node, and then closes.
   */
  'list-warm': { code: 41, fields: {} },
  warm: { code: 42, fields: { node: 'text' } },
  /**
   * The agent's report to the client that this recipe command, and so similar ones, must run
   * locally.
   */
  'needs-local': { code: 45, fields: {} },
  /**
   * Reports that the command is done with an inherited descriptor, so the client closes its own
   * copy.
   */
  'descriptor-closed': { code: 46, fields: { stream: 1 } },
  /**
   * The reason why this recipe command runs locally (`build-log.ts`), from the agent to the client.
   */
  'local-reason': { code: 47, fields: { name: 'text' } },
  /**
   * A report of a job's state. This type and the next occur only at the job service
   * (`job-frames.ts`).
   */
  'job-report': { code: 48, fields: { fields: 'bytes' } },
  'job-response': { code: 49, fields: { fields: 'bytes' } },
  /**
   * The rules of socket forwarding. This type and the next five occur only on a socket stream
   * (`sockets.ts`).
   */
  'socket-rules': { code: 50, fields: { fields: 'bytes' } },
  connect: { code: 51, fields: { commandId: 4, flags: 1, port: 2, inode: 4, path: 'text' } },
  listen: { code: 52, fields: { commandId: 4, flags: 1, port: 2, inode: 4, path: 'text' } },
  'socket-result': { code: 53, fields: { errno: 2 } },
  accept: { code: 54, fields: { listenerId: 4 } },
  reset: { code: 55, fields: {} },
  /**
   * The runner's announcement that it is stopping. For job 0: it accepts no more commands, and
   * exits after the last one. For a command: its node is stopping, so it is being terminated.
   */
  stopping: { code: 56, fields: {} },
  /** Passes the listening socket of a forwarded port to the client, as a descriptor. */
  listener: { code: 57, fields: {} },
  /**
   * Tells the agent to hold the later frames of this job or connection until the file server has
   * performed the command's writes up to the request with this number
   * (`native/common/write-barrier.h`).
   */
  'write-barrier': { code: 58, fields: { commandId: 4, sequence: 8 } },
  /**
   * Tells the agent, after an outage in which spooling did not suffice
   * (`commandFields.spoolsOutput`), for how long the command was blocked, and whether some spooled
   * output could not be read back.
   */
  'spool-report': { code: 59, fields: { blockedMs: 8, hasLostOutput: 1 } },
  /** A notice from the agent to the client that is printed after all of the command's output. */
  summary: { code: 60, fields: { message: 'text' } },
  /** A `NAME=value` entry for the command's environment, sent to the client before RUN_LOCAL. */
  variable: { code: 61, fields: { entry: 'text' } },
  /** A notice that is printed only if the current attempt is still running after the delay. */
  'delayed-notice': { code: 62, fields: { delayMs: 4, message: 'text' } },
} as const satisfies Record<string, FrameLayout>;

/** The parameters of the grace period, which is a fraction of the lease within these bounds. */
export const leaseGrace = { divisor: 8, msMin: 1000, msMax: DEFAULT_GRACE_MS } as const;

/** Returns the time between SIGTERM and SIGKILL for a command whose lease has expired. */
export function getLeaseGraceMs(leaseMs: number): number {
  const { divisor, msMin, msMax } = leaseGrace;
  return Math.min(Math.max(Math.floor(leaseMs / divisor), msMin), msMax);
}

/** Returns whether a frame is the last one of its command. */
export function isFinalFrame(frame: Frame): frame is FinalFrame {
  return finalFrameTypes.has(frame.type);
}

const finalTypes = ['failed', 'exited', 'signaled', 'timed-out', 'lost'] as const;
/** The types of `FinalFrame`. */
export const finalFrameTypes: ReadonlySet<FrameType> = new Set(finalTypes);
