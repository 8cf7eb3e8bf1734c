/**
 * A command for the runner: the fields of START, tags 1 to 31 (`field-list.ts`).
 *
 * New tags are appended; old ones never get a new meaning. 18 is no longer used.
 */
import type { Result } from '../result.ts';
import {
  encodeFields,
  FIELD_HEADER_BYTES,
  type Field,
  type FieldReader,
  readFields,
} from './field-list.ts';

export const commandTags = {
  argument: 1,
  /** `NAME=value`, repeated. */
  variable: 2,
  directory: 3,
  umask: 4,
  /** The value plus 20, so that it is not negative. */
  nice: 5,
  /** Repeated: resource 1 byte, zero 1, soft limit 8, hard limit 8; all ones means "unlimited". */
  limit: 6,
  terminals: 7,
  closed: 8,
  /** Rows, columns, and both in pixels: 2 bytes each. */
  window: 9,
  modes: 10,
  timeoutMs: 11,
  keepOutput: 12,
  devNull: 13,
  ignoredSignals: 14,
  /** How long to wait for files to match; 0: no limit. If absent, files are not checked. */
  coherenceMs: 15,
  /** A file report, repeated: how the client sees the files that the arguments name. */
  knownFile: 16,
  /** Inode of the directory, as the client sees it. */
  directoryInode: 17,
  /** Grows whenever the agent compares the node's directories again (`src/agent/filesystem/shared-filesystems.ts`). */
  proof: 19,
  /** As coherenceMs, but only if the directory is on a network file system at the node. */
  coherenceOnNetworkMs: 20,
  /** The process of `dsh-files mount` whose view of the files the command joins. */
  view: 21,
  /** The id of a GPU that is for this command alone; repeated. */
  gpu: 22,
  /** Replaces the caller's variable of the same name; repeated. */
  ownVariable: 23,
  /** The most memory in bytes that the command and its children may take together. */
  memoryLimit: 25,
  search: 26,
  /** The caller's further groups, 4 bytes each. They count only where the caller's files travel. */
  groups: 27,
  oneOutput: 28,
  /** 0 to 19 (`native/runner/priority.h`). If absent, the node decides. */
  guestNice: 29,
} as const;

/** A bit for each of the descriptors 0, 1 and 2. */
type DescriptorMask = number;

/** The fields that every way of starting a command supports. */
export interface PlainCommand {
  readonly arguments: readonly Uint8Array[];
  readonly variables: readonly Uint8Array[];
  readonly directory: Uint8Array;
  readonly umask: number;
}

export interface Command extends PlainCommand {
  /** -20 to 19; undefined: keep the node's value. */
  readonly nice: number | undefined;
  readonly limits: readonly Limit[];
  /** Descriptors that are a terminal at the client; they share one terminal on the node. */
  readonly terminals: DescriptorMask;
  readonly closed: DescriptorMask;
  /** Descriptors that are /dev/null at the client; no stream is sent for them. */
  readonly devNull: DescriptorMask;
  /** Descriptor 2 is the same file as 1, unless one of them is in a mask above. */
  readonly oneOutput: boolean;
  readonly window: Window | undefined;
  /** The terminal's modes: c_iflag, c_oflag, c_cflag, c_lflag (4 bytes each), c_line, 32 of c_cc. */
  readonly modes: Uint8Array | undefined;
  /** 0: no limit. */
  readonly timeoutMs: number;
  /** The command ends only when no process holds stdout or stderr any more. */
  readonly keepOutput: boolean;
  /** Signals that the caller ignores: a bit for each, from signal 1 to 31. */
  readonly ignoredSignals: number;
  /** undefined: the command's files are not checked. */
  readonly coherence: Coherence | undefined;
}

/**
 * The file sync check: files must match on both nodes before the command starts and after it
 * ends.
 */
export interface Coherence {
  /** How long to wait for files to match; 0: no limit. */
  readonly limitMs: number;
  /**
   * True: check only if the directory is on a network file system at the node. It is local at
   * the client.
   */
  readonly isOnNetworkOnly: boolean;
  /** Inode of the directory, to notice if another one has taken its name; 0: not known. */
  readonly directoryInode: number;
  /** Encoded file reports. */
  readonly knownFiles: readonly Uint8Array[];
}

/** A resource limit, with Linux's number of the resource. Infinity: unlimited. */
export interface Limit {
  readonly resource: number;
  readonly soft: number;
  readonly hard: number;
}

interface Window {
  readonly rows: number;
  readonly columns: number;
  readonly widthPixels: number;
  readonly heightPixels: number;
}

/** The fields of a command without special requirements. */
export const nothingSpecial: Omit<Command, keyof PlainCommand> = {
  nice: undefined,
  limits: [],
  terminals: 0,
  closed: 0,
  devNull: 0,
  oneOutput: false,
  window: undefined,
  modes: undefined,
  timeoutMs: 0,
  keepOutput: false,
  ignoredSignals: 0,
  coherence: undefined,
};

export const MODES_BYTES = 49;

export function encodeCommand(command: Command): Uint8Array {
  const { nice, window, modes, coherence } = command;
  return encodeFields([
    ...command.arguments.map((argument) => [commandTags.argument, argument] as const),
    ...command.variables.map((variable) => [commandTags.variable, variable] as const),
    [commandTags.directory, command.directory],
    [commandTags.umask, command.umask],
    [commandTags.nice, nice === undefined ? undefined : nice + 20],
    ...command.limits.map((limit) => [commandTags.limit, encodeLimit(limit)] as const),
    [commandTags.terminals, command.terminals || undefined],
    [commandTags.closed, command.closed || undefined],
    [commandTags.devNull, command.devNull || undefined],
    [commandTags.oneOutput, command.oneOutput ? 1 : undefined],
    [commandTags.window, window && encodeWindow(window)],
    [commandTags.modes, modes],
    [commandTags.timeoutMs, command.timeoutMs || undefined],
    [commandTags.keepOutput, command.keepOutput ? 1 : undefined],
    [commandTags.ignoredSignals, command.ignoredSignals || undefined],
    ...(coherence ? coherenceFields(coherence) : []),
  ]);
}

export function decodeCommand(bytes: Uint8Array): Result<Command> {
  const fields = readFields(bytes);
  if (!fields.ok) return fields;
  const { all, number } = fields.value;
  const nice = number(commandTags.nice);
  const window = all(commandTags.window)[0];
  const modes = all(commandTags.modes)[0];
  const command: Command = {
    arguments: all(commandTags.argument),
    variables: all(commandTags.variable),
    directory: all(commandTags.directory)[0] ?? new Uint8Array(0),
    umask: number(commandTags.umask) ?? 0o022,
    nice: nice === undefined ? undefined : nice - 20,
    limits: all(commandTags.limit).flatMap(decodeLimit),
    terminals: number(commandTags.terminals) ?? 0,
    closed: number(commandTags.closed) ?? 0,
    devNull: number(commandTags.devNull) ?? 0,
    oneOutput: number(commandTags.oneOutput) === 1,
    window: window && decodeWindow(window),
    modes: modes?.byteLength === MODES_BYTES ? modes : undefined,
    timeoutMs: number(commandTags.timeoutMs) ?? 0,
    keepOutput: number(commandTags.keepOutput) === 1,
    ignoredSignals: number(commandTags.ignoredSignals) ?? 0,
    coherence: readCoherence(fields.value),
  };
  if (command.arguments.length === 0) return { ok: false, reason: 'a command without arguments' };
  if (command.directory[0] !== SLASH) {
    return { ok: false, reason: 'a command whose directory is not an absolute path' };
  }
  return { ok: true, value: command };
}

/** The first arguments of an encoded command, until their length reaches `bytesMax`, for display. */
export function peekArguments(bytes: Uint8Array, bytesMax: number): Uint8Array[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const words: Uint8Array[] = [];
  let length = 0;
  for (let at = 0; length < bytesMax && at + FIELD_HEADER_BYTES <= bytes.byteLength; ) {
    const start = at + FIELD_HEADER_BYTES;
    at = start + view.getUint32(at + 2);
    if (view.getUint16(start - FIELD_HEADER_BYTES) !== commandTags.argument) break;
    words.push(bytes.subarray(start, at));
    length += at - start;
  }
  return words;
}

const SLASH = 0x2f;
const LIMIT_BYTES = 18;
const UNLIMITED = 2n ** 64n - 1n;

function coherenceFields(coherence: Coherence): Field[] {
  const { isOnNetworkOnly, limitMs, directoryInode, knownFiles } = coherence;
  return [
    [isOnNetworkOnly ? commandTags.coherenceOnNetworkMs : commandTags.coherenceMs, limitMs],
    [commandTags.directoryInode, directoryInode],
    ...knownFiles.map((file) => [commandTags.knownFile, file] as const),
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
    knownFiles: all(commandTags.knownFile),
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
  // A number too large to be exact is beyond any real limit.
  const [soft, hard] = [2, 10].map((at) => {
    const value = Number(view.getBigUint64(at));
    return Number.isSafeInteger(value) ? value : Infinity;
  });
  return [{ resource: bytes[0]!, soft: soft!, hard: hard! }];
}

function encodeWindow({ rows, columns, widthPixels, heightPixels }: Window): Uint8Array {
  const values = [rows, columns, widthPixels, heightPixels];
  return new Uint8Array(values.flatMap((value) => [value >> 8, value]));
}

function decodeWindow(bytes: Uint8Array): Window | undefined {
  if (bytes.byteLength !== 8) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const [rows, columns, widthPixels, heightPixels] = [0, 2, 4, 6].map((at) => view.getUint16(at));
  return { rows: rows!, columns: columns!, widthPixels: widthPixels!, heightPixels: heightPixels! };
}
