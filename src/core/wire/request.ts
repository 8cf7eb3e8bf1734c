/**
 * The payload of a REQUEST frame: a command and its placement options. It is a field list
 * (`field-list.ts`) with tags from 32 up. One field holds the whole START payload, so that the
 * agent can forward a command without decoding it.
 */
import type { Result } from '../result.ts';
import {
  type DescriptorFacts,
  descriptorFields,
  type PathFacts,
  pathFields,
} from './command-facts.ts';
import {
  MILLICPUS_PER_CPU,
  parseParent,
  type QueueOptions,
  toQueueOptions,
} from './constraints.ts';
import { createFieldDecoder, type FieldTable, type FieldValues } from './field-list.ts';

/** The fields of REQUEST. Append new tags and never reuse old ones; the gaps are retired. */
export const requestFields = {
  /** The payload of START (`command.ts`). */
  command: { tag: 32, type: 'bytes' },
  /** `-H`: comma-separated lists of the nodes that may be used. */
  only: { tag: 33, type: 'text', isRepeated: true },
  /** The nodes to exclude, as comma-separated lists from `-x` and DSH_EXCLUDE. */
  exclude: { tag: 34, type: 'text', isRepeated: true },
  /** `--cpus` in thousandths, if it was given. */
  millicpus: { tag: 36, type: 'number' },
  memoryBytes: { tag: 37, type: 'number', default: 0 },
  /** The caller's session ID, so that a notice is printed only once per session. */
  session: { tag: 38, type: 'number', default: 0 },
  verbosity: { tag: 39, type: 'number', default: 0 },
  /** Whether the command is refused instead of running locally if no daemon is running. */
  requireCluster: { tag: 40, type: 'flag' },
  /** How many times to rerun a command whose outcome is unknown. */
  retries: { tag: 42, type: 'number', default: 0 },
  /**
   * `NAME=value` entries for the agent and for the remote shell that the agent starts. They do not
   * affect the command's environment.
   */
  remoteShellEnvironment: { tag: 44, type: 'text', isRepeated: true },
  /** The client's process ID, or 0 if unknown. */
  clientPid: { tag: 46, type: 'number', default: 0 },
  /** The remote shell command, with its options. */
  remoteShell: { tag: 49, type: 'text', default: 'ssh' },
  gpus: { tag: 51, type: 'number', default: 0 },
  /** The value of `--min-gpu-mem` if the `gpus` field is set, or of `--gpu-mem` if it is not. */
  gpuMemoryBytes: { tag: 52, type: 'number', default: 0 },
  /** How long the job may stay pending, or 0 for no limit. Present if the job may be queued. */
  waitMs: { tag: 53, type: 'number' },
  /**
   * The working directory with symbolic links resolved, or empty if the client does not know it.
   */
  directory: { tag: 55, type: 'text', default: '' },
  /**
   * `--node-dir`: paths for which the command uses the remote node's files instead of forwarded ones.
   */
  nodeDirectories: { tag: 56, type: 'text', isRepeated: true },
  /**
   * Whether the command uses the remote node's system directories (programs, libraries and
   * settings) instead of forwarded ones.
   */
  usesNodeSystem: { tag: 57, type: 'flag' },
  /** Whether the command is a recipe command from `dsh-make`. */
  isRecipe: { tag: 58, type: 'flag' },
  /** Whether the command only prepares a node for recipe commands, and nobody sees its output. */
  isWarmUp: { tag: 113, type: 'flag' },
  /** Whether the command runs locally if it cannot be placed. */
  allowsLocalFallback: { tag: 60, type: 'flag' },
  /**
   * Whether the command runs under `make` (MAKELEVEL is set). By default, dsh then does not print
   * why the command is pending, and reports an outage only once for the whole build.
   */
  isUnderMake: { tag: 61, type: 'flag' },
  /** For a detached job, its ID without the node prefix: `d3` rather than `newton:d3`. */
  detached: { tag: 62, type: 'text' },
  /** The absolute path of stdin, if it is a regular file that has a name. */
  stdinPath: { tag: 63, type: 'string' },
  /** The whole content of stdin, if it is a regular file of at most STREAM_WINDOW_BYTES. */
  stdinCopy: { tag: 64, type: 'bytes' },
  /** Whether stdin is a regular file that only its owner may read. */
  isStdinOwnerOnly: { tag: 65, type: 'flag' },
  /** `--allow`: the paths that the export policy does not protect. */
  allowedPaths: { tag: 66, type: 'text', isRepeated: true },
  /** The longest outage that the command survives. Absent unless the user has set it. */
  leaseMs: { tag: 67, type: 'number' },
  /** The inode number of the PID namespace in which `clientPid` is valid. */
  clientPidNamespace: { tag: 69, type: 'number' },
  /** The CPU time of a recipe command's last run, if that was far above the average of similar ones. */
  stragglerMs: { tag: 74, type: 'number', default: 0 },
  /** Whether the command runs on the node's own filesystem (`--no-mount` and `--sync`). */
  skipsMount: { tag: 75, type: 'flag' },
  /**
   * Whether the command runs locally without being placed. A recipe command waits for a local CPU.
   */
  isLocalOnly: { tag: 76, type: 'flag' },
  /** For a detached job, the time since its submission. */
  jobAgeMs: { tag: 77, type: 'number', default: 0 },
  /** The values of `--localhost`. */
  localhostLists: { tag: 78, type: 'text', isRepeated: true },
  /** The average CPU time of similar build commands, if the runtime history has any. */
  expectedCpuMs: { tag: 84, type: 'number' },
  /**
   * Whether the job starts immediately where there is no queue, as on a host outside the cluster.
   */
  isQueueOptional: { tag: 85, type: 'flag' },
  /** DSH_HOLDS_CPUS of the enclosing job. */
  parent: { tag: 86, type: 'text' },
  /** The first entry of PATH that is in /run or /dev/shm. */
  runtimeSearchDirectory: { tag: 89, type: 'text' },
  /**
   * The facts about the command's paths. This field and the next two are specified in
   * `command-facts.ts`.
   */
  paths: { tag: 91, type: 'bytes', isRepeated: true },
  descriptors: { tag: 92, type: 'bytes', isRepeated: true },
  words: { tag: 93, type: 'text', default: '' },
  /** The start of each script and response file of a recipe command. */
  scripts: { tag: 94, type: 'text', isRepeated: true },
  /** Whether the stdin of a recipe command is a pipe or the like that has unread data. */
  hasUnreadStdin: { tag: 95, type: 'flag' },
  /** What the runtime history says of a recipe command, if that is `new`, `pinned` or `sccache`. */
  historyState: { tag: 96, type: 'text' },
  /** The values of DSH_NODE_DIRS, DSH_ALLOW, DSH_LOCALHOST and DSH_CACHE_SIZE. */
  nodeDirectoriesVariable: { tag: 97, type: 'text', default: '' },
  allowVariable: { tag: 98, type: 'text', default: '' },
  localhostVariable: { tag: 99, type: 'text', default: '' },
  cacheSizeVariable: { tag: 115, type: 'text', default: '' },
  /** The job's name, from `--name`. This field and the next four are for the job service. */
  jobName: { tag: 100, type: 'text' },
  /** The indices of a job array, from `--array`. */
  array: { tag: 101, type: 'text' },
  /** The job's dependencies, from `--after`. */
  after: { tag: 102, type: 'text', isRepeated: true },
  /** Whether the command is `/bin/sh -c SCRIPT sh ARGUMENT...`, from `--sh`. */
  isShellScript: { tag: 103, type: 'flag' },
  /** The error message, if the program does not exist on the local node. */
  missingProgram: { tag: 104, type: 'text' },
  /** Whether `scripts` is incomplete, because the request would have become too large. */
  hasOmittedScripts: { tag: 105, type: 'flag' },
  /** The standard outputs that are redirected to a file or a device, one bit per descriptor. */
  redirected: { tag: 106, type: 'number', max: 0b111, default: 0 },
  /** The `DEVICE INODE` of each redirected output that is a regular file. */
  outputFiles: { tag: 107, type: 'text', isRepeated: true },
  /** DSH_JOB_ID: the detached job that this command is, or that has started it. */
  enclosingJob: { tag: 110, type: 'text' },
  /** Whether DSH_ALLOW_DEGRADED is on. */
  allowsDegraded: { tag: 111, type: 'flag' },
  /** Whether the node in `only` was chosen by the job service, not by the user. */
  isNodeGranted: { tag: 112, type: 'flag' },
  /** The values of `--include`. */
  includedPaths: { tag: 114, type: 'text', isRepeated: true },
  /** Whether `--sync` was given, which implies `skipsMount`. */
  syncsProject: { tag: 116, type: 'flag' },
  /** The parts of `exclude` that come from `-x`, and from DSH_EXCLUDE (`placement/exclusions.ts`). */
  excludeOptions: { tag: 117, type: 'text', isRepeated: true },
  excludeVariable: { tag: 118, type: 'text' },
  /** Whether the stdin of `dsh --detach` may have data, which the job does not get. */
  hasWithheldInput: { tag: 119, type: 'flag' },
} as const satisfies FieldTable;

/**
 * The variables in `remoteShellEnvironment`. They let the remote shell find credentials and programs,
 * and show a password prompt. The agent itself reads DSH_SOCKET and DSH_SHOW.
 */
export const requestVariables = [
  'DISPLAY',
  'XAUTHORITY',
  'PATH',
  'XDG_RUNTIME_DIR',
  'SLURM_CONF',
  'DSH_EXEC',
  'DSH_SHOW',
  'DSH_SOCKET',
];
/** The prefixes of further such variables. */
export const requestVariablePrefixes = ['SSH_', 'KRB5', 'AWS_'];

/**
 * Where a command's files come from: the mount of the caller's, the node's own (`--no-mount`), or a
 * copy of the project (`--sync`).
 */
export type FileSource = 'mount' | 'node' | 'sync';

/** A client's request to run a command: its fields, with the lists and the resource request interpreted. */
export interface Request
  extends Omit<
    FieldValues<typeof requestFields>,
    'parent' | 'paths' | 'descriptors' | 'skipsMount' | 'syncsProject'
  > {
  readonly command: Uint8Array;
  readonly files: FileSource;
  readonly paths: readonly PathFacts[];
  readonly descriptors: readonly DescriptorFacts[];
  readonly cpus: number;
  /**
   * The options for queueing, including the job's GPU request. Present if the job may be queued.
   */
  readonly wait: Omit<QueueOptions, 'waitedMs'> | undefined;
  /** The queued job that has started this command. */
  readonly parent: QueueOptions['parent'];
}

const decodeRequestFields = createFieldDecoder(requestFields);
const decodePath = createFieldDecoder(pathFields);
const decodeDescriptor = createFieldDecoder(descriptorFields);

/** Decodes the payload of REQUEST. Fails if it is malformed or has no command. */
export function decodeRequest(bytes: Uint8Array): Result<Request> {
  const fields = decodeRequestFields(bytes);
  if (!fields.ok) return fields;
  const { command, millicpus, gpus, gpuMemoryBytes, waitMs, parent } = fields.value;
  if (command === undefined) return { ok: false, reason: 'a request without a command' };

  const hasCpuRequest = millicpus !== undefined;
  const cpus = hasCpuRequest ? millicpus / MILLICPUS_PER_CPU : 1;
  const wait =
    waitMs === undefined ? undefined : toQueueOptions(gpus, gpuMemoryBytes, waitMs, hasCpuRequest);

  const paths = fields.value.paths.map(decodePath);
  const descriptors = fields.value.descriptors.map(decodeDescriptor);
  if (!paths.every((each) => each.ok) || !descriptors.every((each) => each.ok)) {
    return { ok: false, reason: 'a truncated path or descriptor' };
  }

  return {
    ok: true,
    // V8 takes longer to copy this many properties than to decode them.
    value: Object.assign(fields.value, {
      command,
      files: toFileSource(fields.value),
      cpus,
      wait,
      parent: parseParent(parent),
      only: fields.value.only.flatMap((list) => list.split(',')),
      exclude: fields.value.exclude.flatMap((list) => list.split(',')),
      paths: paths.map(({ value }) => value),
      descriptors: descriptors.map(({ value }) => value),
    }),
  };
}

function toFileSource(fields: FieldValues<typeof requestFields>): FileSource {
  if (fields.syncsProject) return 'sync';
  return fields.skipsMount ? 'node' : 'mount';
}
