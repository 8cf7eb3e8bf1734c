/**
 * The payload of a START frame, which describes a command to the runner. It is a field list
 * (`field-list.ts`).
 */
import { FIELD_HEADER_BYTES } from './field-list.ts';

/**
 * The tags that identify the fields of a START frame, mirrored in `native/common/frame.h`. Append
 * new tags and never reuse old ones. Tag 18 is retired. Strings are raw bytes, because they need not
 * be UTF-8. A set of descriptors has one bit for each of 0, 1 and 2.
 */
export const commandTags = {
  argument: 1,
  /** `NAME=value`, repeated. */
  environment: 2,
  directory: 3,
  umask: 4,
  /** The nice value plus 20, so that it is not negative. If absent, the runner's is inherited. */
  nice: 5,
  /**
   * An rlimit, repeated: resource (1 byte), zero (1), soft limit (8), hard limit (8). A limit of 2^64 - 1
   * means unlimited.
   */
  limit: 6,
  /** The client's descriptors that are a terminal. They share one remote pseudoterminal. */
  terminals: 7,
  /** The client's descriptors that are closed. */
  closed: 8,
  /** Rows, columns, width and height in pixels: 2 bytes each. */
  window: 9,
  /** termios: c_iflag, c_oflag, c_cflag, c_lflag (4 bytes each), c_line, and 32 bytes of c_cc. */
  modes: 10,
  /** If absent, there is no time limit. */
  timeoutMs: 11,
  /** If set, the command counts as finished only once no process has its stdout or stderr open. */
  waitForEof: 12,
  /** The client's descriptors that are /dev/null. No stream is sent for them. */
  devNull: 13,
  /** The signals that the caller ignores, one bit each for signals 1 to 31. */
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
  /** The inode number of the local working directory, to detect that it was replaced. */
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
   * whether both nodes share it (`native/runner/launch/directory-check.h`).
   */
  directoryCheck: 26,
  /** The caller's supplementary groups, 4 bytes each. Used only with file forwarding. */
  groups: 27,
  /** Set after `2>&1`. Does not apply if stdout or stderr is a terminal, closed or /dev/null. */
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
  /** Set for `--no-mount` (`native/runner/command/node-login.h`). */
  usesNodeLogin: 37,
  /** Set if the command's socket calls go to the syscall broker (`sockets.ts`). */
  forwardsSockets: 38,
  /**
   * A descriptor above 2, repeated: its kind (1 byte) and directions (1) as in `native/common/frame.h`,
   * its number (4), the original of a duplicate or a device's minor number (4), and its access
   * mode (1).
   */
  inherited: 39,
} as const;

/** The size of encoded termios settings (see `commandTags.modes`). */
export const MODES_BYTES = 49;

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
