/**
 * The payload of a START frame, which describes a command to the runner. It is a field list
 * (`field-list.ts`).
 */
import { DEFAULT_GRACE_MS } from './frame.ts';
import {
  createFieldDecoder,
  encodeFields,
  FIELD_HEADER_BYTES,
  type FieldInputs,
  type FieldTable,
  type RecordLayout,
} from './field-list.ts';
import { concatChunks } from './frame-codec.ts';

/** The offset that is added to a nice value, so that it is not negative. */
export const NICE_OFFSET = 20;
const UINT32_MAX = 2 ** 32 - 1;

/** An rlimit. 2^64 - 1 means unlimited. */
const resourceLimit: RecordLayout = {
  name: 'resourceLimit',
  members: { resource: 1, reserved: 1, soft: 8, hard: 8 },
};

const windowSize: RecordLayout = {
  name: 'windowSize',
  members: { rows: 2, columns: 2, widthPixels: 2, heightPixels: 2 },
};

/**
 * The status of a regular file on stdin. `mode` holds the permission bits, and `flags` the access
 * mode and O_APPEND.
 */
const inputFileStatus: RecordLayout = {
  name: 'inputFileStatus',
  members: { offset: 8, inode: 8, mtimeSeconds: 8, mtimeNanoseconds: 4, mode: 2, flags: 2 },
};

/**
 * An inherited descriptor. `kind` and `directions` are defined in `native/common/frame.h`. `origin`
 * is the original of a duplicate, or the minor number of a device.
 */
const inherited: RecordLayout = {
  name: 'inherited',
  members: { kind: 1, directions: 1, number: 4, origin: 4, accessMode: 1 },
};

/**
 * The fields of START. Append new tags and never reuse old ones; the gaps are retired. A set of
 * descriptors has one bit for each of 0, 1 and 2.
 */
export const commandFields = {
  arguments: { tag: 1, type: 'string', isRepeated: true },
  /** The command's environment, as `NAME=value` entries. */
  environment: { tag: 2, type: 'string', isRepeated: true },
  directory: { tag: 3, type: 'string' },
  umask: { tag: 4, type: 'number', max: 0o777, default: 0o022 },
  /** The nice value plus NICE_OFFSET. If absent, the runner's is inherited. */
  nice: { tag: 5, type: 'number', max: NICE_OFFSET + 19 },
  limits: { tag: 6, type: resourceLimit, isRepeated: true },
  /** The client's descriptors that are a terminal. They share one remote pseudoterminal. */
  terminals: { tag: 7, type: 'number', max: 0b111, default: 0 },
  /** The client's descriptors that are closed. */
  closed: { tag: 8, type: 'number', max: 0b111, default: 0 },
  window: { tag: 9, type: windowSize },
  /**
   * The terminal's termios settings: c_iflag, c_oflag, c_cflag, c_lflag (4 bytes each), c_line, and
   * 32 bytes of c_cc.
   */
  modes: { tag: 10, type: 'bytes' },
  /** The time limit, or 0 for none. */
  timeoutMs: { tag: 11, type: 'number', default: 0 },
  /** The client's descriptors that are /dev/null. No stream is sent for them. */
  nullDevices: { tag: 13, type: 'number', max: 0b111, default: 0 },
  /** The signals that the caller ignores, one bit each for signals 1 to 31. */
  ignoredSignals: { tag: 14, type: 'number', default: 0 },
  /**
   * The timeout of the coherence barrier, or 0 for no timeout. If both this field and
   * `coherenceOnNetworkMs` are absent, there is no barrier.
   */
  coherenceMs: { tag: 15, type: 'number' },
  /**
   * The client's version of each file that the command's arguments name, encoded as in
   * `file-report.ts`.
   */
  argumentFiles: { tag: 16, type: 'bytes', isRepeated: true },
  /** The inode number of the local working directory, to detect that it was replaced. */
  directoryInode: { tag: 17, type: 'number', default: 0 },
  /**
   * A sequence number that identifies the shared filesystem check that this command relies on. It
   * increases whenever the agent rechecks which filesystems the two nodes share. The runner rejects
   * the command if the remote node's mounts have changed since that check.
   */
  mountGeneration: { tag: 19, type: 'number' },
  /**
   * The same timeout as `coherenceMs`, sent in its place to make the barrier conditional. The
   * runner then applies the barrier only if the working directory is on a network filesystem on the
   * remote node.
   */
  coherenceOnNetworkMs: { tag: 20, type: 'number' },
  /**
   * With file forwarding, the PID of the `dsh-files mount` process. The command joins the mount
   * namespace of that process.
   */
  namespacePid: { tag: 21, type: 'number', default: 0 },
  /** The GPU locks to acquire (see `formatGpuLock`). */
  gpus: { tag: 22, type: 'text', isRepeated: true },
  /** The `NAME=value` entries that replace the caller's environment variables of the same names. */
  environmentOverrides: { tag: 23, type: 'string', isRepeated: true },
  /** The memory limit in bytes for the command and its children together. */
  memoryLimit: { tag: 25, type: 'number', default: 0 },
  /**
   * Whether the runner reports on a directory instead of running a program, so that the agent can
   * tell whether both nodes share it (`native/runner/launch/directory-check.h`).
   */
  isDirectoryCheck: { tag: 26, type: 'flag' },
  /**
   * Whether stderr is merged into stdout, as after `2>&1`. Does not apply if stdout or stderr is a
   * terminal, closed or /dev/null.
   */
  hasMergedOutput: { tag: 28, type: 'flag' },
  /** The minimum nice value, from 0 to 19. If absent, the remote node decides. */
  minNice: { tag: 29, type: 'number', max: 19 },
  /** The status of stdin, if it is a regular file. */
  inputFile: { tag: 30, type: inputFileStatus },
  /** The path of that file, if it means the same on the remote node. */
  inputPath: { tag: 31, type: 'string' },
  /** The whole content of that file, in case the remote node cannot open it. */
  inputCopy: { tag: 32, type: 'bytes' },
  /** With file forwarding, the nonzero ID under which the file server knows the command. */
  commandId: { tag: 33, type: 'number', max: UINT32_MAX, default: 0 },
  /** How long the command may run without a heartbeat from the agent (`frame.ts`). */
  leaseMs: { tag: 34, type: 'number', default: 0 },
  /** The resource lock to acquire (see `formatResourceLock`). */
  resourceLock: { tag: 35, type: 'text' },
  /**
   * With file forwarding, a position in the file server's stream, after the invalidations that the
   * command depends on. The command waits on the node until the kernel has processed those.
   */
  syncPoint: { tag: 36, type: 'number', max: UINT32_MAX, default: 0 },
  /**
   * Whether the command runs as in a login on the node, for `--no-mount` and `--sync`
   * (`native/runner/command/node-login.h`).
   */
  usesNodeLogin: { tag: 37, type: 'flag' },
  /** Set if the command's socket calls go to the syscall broker (`sockets.ts`). */
  forwardsSockets: { tag: 38, type: 'flag' },
  /** Set if the broker must tell the file server before the command's first TCP connection. */
  reportsConnections: { tag: 44, type: 'flag' },
  /**
   * Whether the runner is the client's child. Placeholders and null devices are then inherited from
   * the client instead.
   */
  isLocal: { tag: 43, type: 'flag' },
  /** The descriptors above 2, after stdin if that is a pipe or a stream socket. */
  inherited: { tag: 39, type: inherited, isRepeated: true },
  /** The caller's supplementary groups. Used only with file forwarding. */
  groups: { tag: 40, type: 'number', max: UINT32_MAX, isRepeated: true },
  /** The time between SIGTERM and SIGKILL when the command is terminated. */
  graceMs: { tag: 41, type: 'number', max: UINT32_MAX, default: DEFAULT_GRACE_MS },
  /** With file forwarding, the outputs that are redirected to a file. */
  redirected: { tag: 42, type: 'number', max: 0b111, default: 0 },
  /**
   * Whether the temporary files of the command's compilers stay on the node, with file forwarding.
   */
  hasCompilerDirectory: { tag: 45, type: 'flag' },
  /** Whether stdin is an empty pipe without a writer, as under `make -j`, so it needs no relay. */
  hasInputEnded: { tag: 46, type: 'flag' },
  /** The lock files of the storage that the command uses (`src/installation/node-storage.ts`). */
  storageLocks: { tag: 47, type: 'text', isRepeated: true },
  /** With `usesNodeLogin`, the `NAME=value` entries of a login. If absent, the runner's are used. */
  loginEnvironment: { tag: 48, type: 'string', isRepeated: true },
  /**
   * How long to wait for the processes that the command leaves running, which are then terminated.
   * If absent, there is no limit, and none is terminated (`native/runner/supervisor/leftovers.h`).
   */
  leftoverWaitMs: { tag: 49, type: 'number', max: UINT32_MAX },
  /** Set if the command's output is stored on the node during an outage (`native/runner/job/spooling.h`). */
  spoolsOutput: { tag: 50, type: 'flag' },
  /** Whether reading stdin must fail, because a detached job did not get the input meant for it. */
  hasUnreadableInput: { tag: 51, type: 'flag' },
  /** Whether status 0 becomes 122 if a process still holds the output after `leftoverWaitMs`. */
  needsWholeOutput: { tag: 52, type: 'flag' },
} as const satisfies FieldTable;

/** Decodes the payload of START. */
export const decodeCommandFields = createFieldDecoder(commandFields);

const decodeTextFields = createFieldDecoder({
  argv: { ...commandFields.arguments, type: 'text' },
  environment: { ...commandFields.environment, type: 'text' },
  directory: { ...commandFields.directory, type: 'text', default: '' },
} as const);

interface CommandText {
  readonly argv: readonly string[];
  /** The command's environment, as `NAME=value` entries. */
  readonly environment: readonly string[];
  readonly directory: string;
}

/** Returns an encoded command's arguments, environment and directory as UTF-8. They are empty if it is malformed. */
export function readCommandText(command: Uint8Array): CommandText {
  const fields = decodeTextFields(command);
  return fields.ok ? fields.value : { argv: [], environment: [], directory: '' };
}

/** The fields that the agent adds to a command once it has chosen a node. */
export type LaunchParameters = FieldInputs<typeof commandFields>;

/** Returns an encoded command with the launch parameters appended, without decoding the command. */
export function appendLaunchParameters(
  command: Uint8Array,
  parameters: LaunchParameters,
): Uint8Array {
  const fields = encodeFields(commandFields, parameters);
  return concatChunks([command, fields], command.byteLength + fields.byteLength);
}

/**
 * Returns an encoded command with other arguments and environment variables. It must be well formed.
 *
 * @param edit Gets each argument and each `NAME=value`, and returns its replacement, or undefined to
 *   omit it.
 */
export function editCommandText(
  command: Uint8Array,
  edit: (text: Uint8Array, kind: (typeof textKinds)[number]) => Uint8Array | undefined,
): Uint8Array {
  const view = new DataView(command.buffer, command.byteOffset, command.byteLength);
  const fields: Uint8Array[] = [];
  for (let at = 0; at < command.byteLength;) {
    const tag = view.getUint16(at);
    const field = command.subarray(at, at + FIELD_HEADER_BYTES + view.getUint32(at + 2));
    at += field.byteLength;
    const kind = textKinds.find((each) => commandFields[each].tag === tag);
    const text = kind && edit(field.subarray(FIELD_HEADER_BYTES), kind);
    if (!kind) fields.push(field);
    else if (text) fields.push(encodeFields(commandFields, { [kind]: [text] }));
  }
  return concatChunks(
    fields,
    fields.reduce((sum, { byteLength }) => sum + byteLength, 0),
  );
}

const textKinds = ['arguments', 'environment', 'environmentOverrides'] as const;

/**
 * Returns the leading arguments of an encoded command for display, stopping once their total length
 * reaches `bytesMax`.
 */
export function peekArguments(bytes: Uint8Array, bytesMax: number): Uint8Array[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const argv: Uint8Array[] = [];
  let length = 0;
  let at = 0;
  while (length < bytesMax && at + FIELD_HEADER_BYTES <= bytes.byteLength) {
    if (view.getUint16(at) !== commandFields.arguments.tag) break;
    const start = at + FIELD_HEADER_BYTES;
    at = start + view.getUint32(at + 2);
    argv.push(bytes.subarray(start, at));
    length += at - start;
  }
  return argv;
}

/** Returns a variable's value in a list of `NAME=value` entries, or undefined if it is unset. */
export function findVariable(environment: readonly string[], name: string): string | undefined {
  return environment.find((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1);
}

/** Converts `NAME=value` entries. */
export function parseEnvironment(entries: readonly string[]): NodeJS.ProcessEnv {
  const environment: NodeJS.ProcessEnv = {};
  for (const entry of entries) {
    const separator = entry.indexOf('=');
    environment[entry.slice(0, separator)] = entry.slice(separator + 1);
  }
  return environment;
}
