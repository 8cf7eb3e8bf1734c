/**
 * The payload of a REQUEST frame: a command and its placement options. It is a field list
 * (`field-list.ts`) with tags from 32 up. One field holds the whole START payload, so that the
 * agent can forward a command without decoding it.
 */
import type { Result } from '../result.ts';
import {
  MILLICPUS_PER_CPU,
  parseParent,
  type QueueOptions,
  toQueueOptions,
} from './constraints.ts';
import { readFields } from './field-list.ts';

/**
 * The tags of REQUEST. A field that has no comment here is described in `Request`. Append new tags
 * and never reuse old ones. Tags 35, 41, 43, 45, 47, 48, 50, 59 and 70 to 72 are retired.
 */
export const requestTags = {
  command: 32,
  /** `-H`: a node that may be used, repeated. */
  only: 33,
  /** `-x`: a node to exclude, repeated. */
  exclude: 34,
  /** `--cpus` in thousandths, if it was given. */
  millicpus: 36,
  memoryBytes: 37,
  /** The caller's session ID, so that a notice is printed only once per session. */
  session: 38,
  verbosity: 39,
  requireCluster: 40,
  /** How many times to rerun a command whose outcome is unknown. */
  retries: 42,
  /**
   * An environment variable, such as DSH_SHOW or SSH_AUTH_SOCK, for the agent or for a remote shell
   * (normally ssh) that the agent starts. The field may repeat.
   */
  remoteShellEnvironment: 44,
  /** The client's process ID. */
  clientPid: 46,
  /** The value of `-e`, as the user typed it. */
  remoteShell: 49,
  gpus: 51,
  /** The value of `--min-gpu-mem` if the `gpus` field is set, or of `--gpu-mem` if it is not. */
  gpuMemoryBytes: 52,
  /** Present if the job may be queued: how long it may stay pending, or 0 for no limit. */
  waitMs: 53,
  /** Set for the command that implements `--detach=NODE`; see `Request.handsOverDetachedJob`. */
  handsOverDetachedJob: 54,
  detached: 62,
  /** The working directory, with symbolic links resolved. */
  realDirectory: 55,
  /** `--node-dir`: a node-local path, repeated. */
  nodeDirectory: 56,
  /** `--node-system`. */
  usesNodeSystem: 57,
  isRecipe: 58,
  /** `--fallback=local`. */
  allowsLocalFallback: 60,
  isUnderMake: 61,
  stdinPath: 63,
  stdinCopy: 64,
  isStdinOwnerOnly: 65,
  /** `--allow`: a path, repeated. */
  allowedPath: 66,
  leaseMs: 67,
  clientPidNamespace: 69,
  stragglerMs: 74,
  skipsMount: 75,
  isLocalOnly: 76,
  jobAgeMs: 77,
  localhost: 78,
  runtimeFile: 81,
  expectedCpuMs: 84,
  isQueueOptional: 85,
  /** DSH_HOLDS_CPUS of the enclosing job. */
  parent: 86,
  placeholder: 87,
  localDescriptor: 88,
  runtimeSearchDirectory: 89,
  namedPipe: 90,
} as const;

/** A client's request to run a command. */
export interface Request {
  /** The payload of START (`command.ts`). */
  readonly command: Uint8Array;
  readonly only: readonly string[];
  readonly exclude: readonly string[];
  readonly cpus: number;
  readonly memoryBytes: number;
  /** The caller's session ID, as getsid(2) returns it. */
  readonly session: number;
  readonly verbosity: number;
  /** If no daemon is running, the command is refused instead of running locally. */
  readonly requireCluster: boolean;
  /** The remote shell command, with its options. */
  readonly remoteShell: string;
  readonly retries: number;
  /** The longest outage that the command survives. Absent unless the user has set it. */
  readonly leaseMs?: number | undefined;
  /**
   * `NAME=value` entries for the agent and for the remote shell that the agent starts. They do not
   * affect the command's environment.
   */
  readonly remoteShellEnvironment: readonly string[];
  /** The client's process ID, or 0 if unknown. */
  readonly clientPid: number;
  /** The inode number of the PID namespace in which `clientPid` is valid. */
  readonly clientPidNamespace?: number | undefined;
  /**
   * The working directory with symbolic links resolved, or empty if the client does not know it.
   */
  readonly directory: string;
  /**
   * Absolute paths for which the command uses the remote node's files instead of forwarded ones.
   */
  readonly nodeDirectories: readonly string[];
  /** The paths that the export policy does not protect. Each starts with `/` or `~`. */
  readonly allowedPaths: readonly string[];
  /** The value of DSH_LOCALHOST, followed by those of `--localhost`. */
  readonly localhostLists?: readonly string[];
  /**
   * The command uses the remote node's system directories (programs, libraries and settings)
   * instead of forwarded ones.
   */
  readonly usesNodeSystem: boolean;
  /** The command runs on the node's own filesystem (`--no-mount`). */
  readonly skipsMount?: true;
  /** The recipe command must run locally, and only waits for a local CPU. */
  readonly isLocalOnly?: true;
  /** Present if the job may be queued. Also holds its GPU request. */
  readonly wait?: Omit<QueueOptions, 'waitedMs'>;
  /**
   * True for the command that implements `--detach=NODE` by running `dsh --detach` on NODE. The
   * resulting detached job must keep running without the local node, so the command cannot use file
   * forwarding.
   */
  readonly handsOverDetachedJob: boolean;
  /** For a detached job, its ID without the node prefix: `d3` rather than `newton:d3`. */
  readonly detached?: string;
  /** For a detached job, the time since its submission. */
  readonly jobAgeMs?: number;
  /** The command is a recipe command from `dsh-make`. */
  readonly isRecipe: boolean;
  /** The command runs locally if it cannot be placed. */
  readonly allowsLocalFallback: boolean;
  /**
   * The command runs under `make` (MAKELEVEL is set). By default, dsh then does not print why the
   * command is pending, and reports an outage only once for the whole build.
   */
  readonly isUnderMake: boolean;
  /** Where there is no queue, as on a host outside the cluster, the job starts immediately. */
  readonly isQueueOptional?: true;
  /** The queued job that has started this command. */
  readonly parent?: NonNullable<QueueOptions['parent']>;
  /** If stdin is a regular file that has a name, its absolute path. */
  readonly stdinPath?: Uint8Array | undefined;
  /** If stdin is a regular file of at most STREAM_WINDOW_BYTES, its whole content. */
  readonly stdinCopy?: Uint8Array | undefined;
  /** Stdin is a regular file that only its owner may read. */
  readonly isStdinOwnerOnly?: true;
  /** The inherited descriptors whose placeholders deserve a notice, each like `3 (/tmp/a)`. */
  readonly placeholders?: readonly string[];
  /** An inherited descriptor that keeps the command on the local node, in the same form. */
  readonly localDescriptor?: string | undefined;
  /** The paths in /run and /dev/shm that the command names, directly or through PATH. */
  readonly runtimeFiles?: readonly string[];
  /** The first entry of PATH that is in one of those directories. */
  readonly runtimeSearchDirectory?: string | undefined;
  /** The real paths of the arguments that are named pipes. */
  readonly namedPipes?: readonly string[];
  /** The average CPU time of similar build commands, if the runtime history has any. */
  readonly expectedCpuMs?: number | undefined;
  /** The CPU time of a recipe command's last run, if that was far above the average of similar ones. */
  readonly stragglerMs?: number;
}

/**
 * Decodes the payload of REQUEST, applying defaults for missing fields. Fails if it is malformed or
 * has no command.
 */
export function decodeRequest(bytes: Uint8Array): Result<Request> {
  const fields = readFields(bytes);
  if (!fields.ok) return fields;
  const { all, texts, number } = fields.value;
  const command = all(requestTags.command)[0];
  if (command === undefined) return { ok: false, reason: 'a request without a command' };
  const [detached] = texts(requestTags.detached);
  const limitMs = number(requestTags.waitMs);
  const gpus = number(requestTags.gpus) ?? 0;
  const gpuMemoryBytes = number(requestTags.gpuMemoryBytes) ?? 0;
  const millicpus = number(requestTags.millicpus);
  const parent = parseParent(texts(requestTags.parent)[0]);
  const wait =
    limitMs !== undefined && toQueueOptions(gpus, gpuMemoryBytes, limitMs, millicpus !== undefined);
  const stragglerMs = number(requestTags.stragglerMs) ?? 0;
  const placeholders = texts(requestTags.placeholder);
  const runtimeFiles = texts(requestTags.runtimeFile);
  const namedPipes = texts(requestTags.namedPipe);
  const localhostLists = texts(requestTags.localhost);
  return {
    ok: true,
    value: {
      command,
      only: texts(requestTags.only),
      exclude: texts(requestTags.exclude),
      cpus: millicpus === undefined ? 1 : millicpus / MILLICPUS_PER_CPU,
      memoryBytes: number(requestTags.memoryBytes) ?? 0,
      session: number(requestTags.session) ?? 0,
      verbosity: number(requestTags.verbosity) ?? 0,
      requireCluster: number(requestTags.requireCluster) === 1,
      remoteShell: texts(requestTags.remoteShell)[0] ?? 'ssh',
      retries: number(requestTags.retries) ?? 0,
      leaseMs: number(requestTags.leaseMs),
      clientPidNamespace: number(requestTags.clientPidNamespace),
      remoteShellEnvironment: texts(requestTags.remoteShellEnvironment),
      clientPid: number(requestTags.clientPid) ?? 0,
      directory: texts(requestTags.realDirectory)[0] ?? '',
      nodeDirectories: texts(requestTags.nodeDirectory),
      ...(localhostLists.length > 0 && { localhostLists }),
      allowedPaths: texts(requestTags.allowedPath),
      usesNodeSystem: number(requestTags.usesNodeSystem) === 1,
      ...(number(requestTags.skipsMount) === 1 && { skipsMount: true }),
      ...(number(requestTags.isLocalOnly) === 1 && { isLocalOnly: true }),
      ...(wait && { wait }),
      ...(parent && { parent }),
      handsOverDetachedJob: number(requestTags.handsOverDetachedJob) === 1,
      ...(detached !== undefined && { detached, jobAgeMs: number(requestTags.jobAgeMs) ?? 0 }),
      isRecipe: number(requestTags.isRecipe) === 1,
      allowsLocalFallback: number(requestTags.allowsLocalFallback) === 1,
      isUnderMake: number(requestTags.isUnderMake) === 1,
      ...(number(requestTags.isQueueOptional) === 1 && { isQueueOptional: true }),
      expectedCpuMs: number(requestTags.expectedCpuMs),
      ...(stragglerMs > 0 && { stragglerMs }),
      ...(placeholders.length > 0 && { placeholders }),
      localDescriptor: texts(requestTags.localDescriptor)[0],
      ...(runtimeFiles.length > 0 && { runtimeFiles }),
      runtimeSearchDirectory: texts(requestTags.runtimeSearchDirectory)[0],
      ...(namedPipes.length > 0 && { namedPipes }),
      stdinPath: all(requestTags.stdinPath)[0],
      stdinCopy: all(requestTags.stdinCopy)[0],
      ...(number(requestTags.isStdinOwnerOnly) === 1 && { isStdinOwnerOnly: true }),
    },
  };
}
