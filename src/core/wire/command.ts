/**
 * The payload of a START frame, which describes a command to the runner. It is a field list
 * (`field-list.ts`).
 */
import type { Result } from '../result.ts';
import {
  encodeFields,
  FIELD_HEADER_BYTES,
  type Field,
  type FieldReader,
  readFields,
} from './field-list.ts';

/**
 * The tags that identify the fields of a START frame, mirrored in `native/common/frame.h`. A field
 * that has no comment here is described in `Command`. Append new tags and never reuse old ones. Tag
 * 18 is retired.
 */
export const commandTags = {
  argument: 1,
  /** `NAME=value`, repeated. */
  environment: 2,
  directory: 3,
  umask: 4,
  /** The nice value plus 20, so that it is not negative. */
  nice: 5,
  /**
   * An rlimit, repeated: resource (1 byte), zero (1), soft limit (8), hard limit (8). A limit of 2^64 - 1
   * means unlimited.
   */
  limit: 6,
  terminals: 7,
  closed: 8,
  /** Rows, columns, width and height in pixels: 2 bytes each. */
  window: 9,
  modes: 10,
  timeoutMs: 11,
  waitForEof: 12,
  devNull: 13,
  ignoredSignals: 14,
  /**
   * The timeout of the coherence barrier, or 0 for no timeout. If both this field and
   * `coherenceOnNetworkMs` are absent, there is no barrier.
   */
  coherenceMs: 15,
  /**
   * The client's version of a file that the command's arguments name, encoded as in
   * `file-report.ts`. Repeated for each such file.
   */
  argumentFile: 16,
  /** The inode number of the working directory on the local node. */
  directoryInode: 17,
  /**
   * A sequence number that identifies the shared filesystem check that this command relies on. It
   * increases whenever the agent rechecks which filesystems the two nodes share. The runner rejects
   * the command if the remote node's mounts have changed since that check.
   */
  mountGeneration: 19,
  /**
   * The same timeout as `coherenceMs`, sent in its place to make the barrier conditional. The
   * runner then applies the barrier only if the working directory is on a network filesystem on the
   * remote node.
   */
  coherenceOnNetworkMs: 20,
  /**
   * With file forwarding, the PID of the `dsh-files mount` process. The command joins the mount
   * namespace of that process.
   */
  namespacePid: 21,
  /** A GPU lock to acquire (see `formatGpuLock`), repeated. */
  gpu: 22,
  /** `NAME=value`, repeated. Replaces the caller's environment variable of the same name. */
  environmentOverride: 23,
  /** The memory limit in bytes for the command and its children together. */
  memoryLimit: 25,
  /**
   * If set, no program runs. Instead, the runner reports on a directory, so that the agent can tell
   * whether both nodes share it (`native/runner/directory-check.h`).
   */
  directoryCheck: 26,
  /** The caller's supplementary groups, 4 bytes each. Used only with file forwarding. */
  groups: 27,
  mergedOutput: 28,
  /** The minimum nice value, from 0 to 19. If absent, the remote node decides. */
  minNice: 29,
  /**
   * Present if stdin is a regular file: its offset (8 bytes), inode number (8), mtime in seconds (8)
   * and nanoseconds (4), permission bits (2), and access mode with O_APPEND (2).
   */
  inputFile: 30,
  /** The path of that file, if it means the same on the remote node. */
  inputPath: 31,
  /** The whole content of that file, in case the remote node cannot open it. */
  inputCopy: 32,
  /** With file forwarding, the nonzero ID under which the file server knows the command. */
  commandId: 33,
  /** How long the command may run without a heartbeat from the agent (`frame.ts`). */
  leaseMs: 34,
  /** The resource lock to acquire (see `formatResourceLock`). */
  resourceLock: 35,
  /** With file forwarding, the sync point that the node must reach first (`launch-parameters.ts`). */
  syncPoint: 36,
  /** Set for `--no-mount` (`native/runner/node-login.h`). */
  usesNodeLogin: 37,
} as const;

/** One bit for each of the file descriptors 0, 1 and 2. */
type DescriptorMask = number;

/**
 * The fields that every command has, however it is started. Strings are raw bytes, because they
 * need not be UTF-8.
 */
export interface BaseCommand {
  readonly arguments: readonly Uint8Array[];
  readonly environment: readonly Uint8Array[];
  readonly directory: Uint8Array;
  readonly umask: number;
}

/** A command, with the parts of the caller's process state that the runner reproduces. */
export interface Command extends BaseCommand {
  /** From -20 to 19. If undefined, the runner's own value is inherited. */
  readonly nice: number | undefined;
  readonly limits: readonly Limit[];
  /**
   * The client's descriptors that are a terminal. They share one pseudoterminal on the remote node.
   */
  readonly terminals: DescriptorMask;
  /** The client's descriptors that are closed. */
  readonly closed: DescriptorMask;
  /** The client's descriptors that are /dev/null. No stream is sent for them. */
  readonly devNull: DescriptorMask;
  /**
   * True if stderr is the same file as stdout, as after `2>&1`. Does not apply if either one is a
   * terminal, closed or /dev/null.
   */
  readonly mergedOutput: boolean;
  /** Present if stdin is a regular file; see `commandTags.inputFile`. */
  readonly inputFile?: Uint8Array;
  readonly window: WindowSize | undefined;
  /**
   * The termios settings: c_iflag, c_oflag, c_cflag, c_lflag (4 bytes each), c_line, and 32 bytes
   * of c_cc.
   */
  readonly modes: Uint8Array | undefined;
  /** 0 means no time limit. */
  readonly timeoutMs: number;
  /**
   * If true, the command counts as finished only once no process has the command's stdout or stderr
   * open.
   */
  readonly waitForEof: boolean;
  /** The signals that the caller ignores, one bit each for signals 1 to 31. */
  readonly ignoredSignals: number;
  /** Undefined if there is no coherence barrier. */
  readonly coherence: Coherence | undefined;
}

/**
 * The settings of the coherence barrier, which waits until both nodes see the same file versions,
 * before the command starts and after it exits.
 */
export interface Coherence {
  /** How long to wait for files to match, or 0 for no limit. */
  readonly limitMs: number;
  /**
   * True if the barrier applies only when the remote node mounts the working directory over the
   * network. The flag is set if that directory is on a local filesystem on the local node.
   */
  readonly isOnNetworkOnly: boolean;
  /**
   * The inode number of the working directory, which lets the runner detect that the directory was
   * replaced. 0 if unknown.
   */
  readonly directoryInode: number;
  /** The client's version of each file that the arguments name, encoded as in `file-report.ts`. */
  readonly argumentFiles: readonly Uint8Array[];
}

/** A resource limit as in getrlimit(2), with Linux's resource number. Infinity means unlimited. */
export interface Limit {
  readonly resource: number;
  readonly soft: number;
  readonly hard: number;
}

interface WindowSize {
  readonly rows: number;
  readonly columns: number;
  readonly widthPixels: number;
  readonly heightPixels: number;
}

/** Default values for the fields that `Command` adds to `BaseCommand`. */
export const commandDefaults: Omit<Command, keyof BaseCommand> = {
  nice: undefined,
  limits: [],
  terminals: 0,
  closed: 0,
  devNull: 0,
  mergedOutput: false,
  window: undefined,
  modes: undefined,
  timeoutMs: 0,
  waitForEof: false,
  ignoredSignals: 0,
  coherence: undefined,
};

/** The size of encoded termios settings (see `Command.modes`). */
export const MODES_BYTES = 49;

/** Encodes a command as the payload of START. */
export function encodeCommand(command: Command): Uint8Array {
  const { nice, window, modes, coherence } = command;
  return encodeFields([
    ...command.arguments.map((argument) => [commandTags.argument, argument] as const),
    ...command.environment.map((variable) => [commandTags.environment, variable] as const),
    [commandTags.directory, command.directory],
    [commandTags.umask, command.umask],
    [commandTags.nice, nice === undefined ? undefined : nice + 20],
    ...command.limits.map((limit) => [commandTags.limit, encodeLimit(limit)] as const),
    [commandTags.terminals, command.terminals || undefined],
    [commandTags.closed, command.closed || undefined],
    [commandTags.devNull, command.devNull || undefined],
    [commandTags.mergedOutput, command.mergedOutput ? 1 : undefined],
    [commandTags.inputFile, command.inputFile],
    [commandTags.window, window && encodeWindow(window)],
    [commandTags.modes, modes],
    [commandTags.timeoutMs, command.timeoutMs || undefined],
    [commandTags.waitForEof, command.waitForEof ? 1 : undefined],
    [commandTags.ignoredSignals, command.ignoredSignals || undefined],
    ...(coherence ? coherenceFields(coherence) : []),
  ]);
}

/**
 * Decodes the payload of START. Fails if the field list is malformed, there are no arguments, or
 * the directory is not absolute.
 */
export function decodeCommand(bytes: Uint8Array): Result<Command> {
  const fields = readFields(bytes);
  if (!fields.ok) return fields;
  const { all, number } = fields.value;
  const nice = number(commandTags.nice);
  const window = all(commandTags.window)[0];
  const modes = all(commandTags.modes)[0];
  const inputFile = all(commandTags.inputFile)[0];
  const command: Command = {
    arguments: all(commandTags.argument),
    environment: all(commandTags.environment),
    directory: all(commandTags.directory)[0] ?? new Uint8Array(0),
    umask: number(commandTags.umask) ?? 0o022,
    nice: nice === undefined ? undefined : nice - 20,
    limits: all(commandTags.limit).flatMap(decodeLimit),
    terminals: number(commandTags.terminals) ?? 0,
    closed: number(commandTags.closed) ?? 0,
    devNull: number(commandTags.devNull) ?? 0,
    mergedOutput: number(commandTags.mergedOutput) === 1,
    ...(inputFile && { inputFile }),
    window: window && decodeWindow(window),
    modes: modes?.byteLength === MODES_BYTES ? modes : undefined,
    timeoutMs: number(commandTags.timeoutMs) ?? 0,
    waitForEof: number(commandTags.waitForEof) === 1,
    ignoredSignals: number(commandTags.ignoredSignals) ?? 0,
    coherence: readCoherence(fields.value),
  };
  if (command.arguments.length === 0) return { ok: false, reason: 'a command without arguments' };
  if (command.directory[0] !== SLASH) {
    return { ok: false, reason: 'a command whose directory is not an absolute path' };
  }
  return { ok: true, value: command };
}

/**
 * Returns the leading arguments of an encoded command for display, stopping once their total length
 * reaches `bytesMax`.
 */
export function peekArguments(bytes: Uint8Array, bytesMax: number): Uint8Array[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const argv: Uint8Array[] = [];
  let length = 0;
  for (let at = 0; length < bytesMax && at + FIELD_HEADER_BYTES <= bytes.byteLength; ) {
    const start = at + FIELD_HEADER_BYTES;
    at = start + view.getUint32(at + 2);
    if (view.getUint16(start - FIELD_HEADER_BYTES) !== commandTags.argument) break;
    argv.push(bytes.subarray(start, at));
    length += at - start;
  }
  return argv;
}

const SLASH = 0x2f;
const LIMIT_BYTES = 18;
const UNLIMITED = 2n ** 64n - 1n;

function coherenceFields(coherence: Coherence): Field[] {
  const { isOnNetworkOnly, limitMs, directoryInode, argumentFiles } = coherence;
  return [
    [isOnNetworkOnly ? commandTags.coherenceOnNetworkMs : commandTags.coherenceMs, limitMs],
    [commandTags.directoryInode, directoryInode],
    ...argumentFiles.map((file) => [commandTags.argumentFile, file] as const),
  ];
}

function readCoherence({ all, number }: FieldReader): Coherence | undefined {
  const limitMs = number(commandTags.coherenceMs);
  const onNetworkMs = number(commandTags.coherenceOnNetworkMs);
  if (limitMs === undefined && onNetworkMs === undefined) return undefined;
  return {
    limitMs: limitMs ?? onNetworkMs!,
    isOnNetworkOnly: limitMs === undefined,
    directoryInode: number(commandTags.directoryInode) ?? 0,
    argumentFiles: all(commandTags.argumentFile),
  };
}

function encodeLimit({ resource, soft, hard }: Limit): Uint8Array {
  const view = new DataView(new ArrayBuffer(LIMIT_BYTES));
  view.setUint8(0, resource);
  view.setBigUint64(2, Number.isSafeInteger(soft) ? BigInt(soft) : UNLIMITED);
  view.setBigUint64(10, Number.isSafeInteger(hard) ? BigInt(hard) : UNLIMITED);
  return new Uint8Array(view.buffer);
}

function decodeLimit(bytes: Uint8Array): Limit[] {
  if (bytes.byteLength !== LIMIT_BYTES) return [];
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  // A number too large to represent exactly is beyond any real limit.
  const [soft, hard] = [2, 10].map((at) => {
    const value = Number(view.getBigUint64(at));
    return Number.isSafeInteger(value) ? value : Infinity;
  });
  return [{ resource: bytes[0]!, soft: soft!, hard: hard! }];
}

function encodeWindow({ rows, columns, widthPixels, heightPixels }: WindowSize): Uint8Array {
  const values = [rows, columns, widthPixels, heightPixels];
  return new Uint8Array(values.flatMap((value) => [value >> 8, value]));
}

function decodeWindow(bytes: Uint8Array): WindowSize | undefined {
  if (bytes.byteLength !== 8) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const [rows, columns, widthPixels, heightPixels] = [0, 2, 4, 6].map((at) => view.getUint16(at));
  return { rows: rows!, columns: columns!, widthPixels: widthPixels!, heightPixels: heightPixels! };
}
