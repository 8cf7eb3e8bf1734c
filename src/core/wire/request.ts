/**
 * A command and where it may run: the fields of REQUEST, tags from 32 on (`field-list.ts`). One
 * of them contains all fields of START, so that the agent can pass a command on without reading
 * it.
 *
 * New tags are appended and never get a new meaning. 35, 41, 43, 45, 47, 48 and 50 are no longer used.
 */
import type { Result } from '../result.ts';
import type { WaitWishes } from './constraints.ts';
import { readFields } from './field-list.ts';

export const requestTags = {
  command: 32,
  /** -H: only these nodes; repeated. */
  only: 33,
  /** -x: none of these; repeated. */
  exclude: 34,
  cpus: 36,
  memoryBytes: 37,
  /** The session id of the caller, so that a notice appears only once in a session. */
  session: 38,
  verbosity: 39,
  requireCluster: 40,
  /** How often to run a command again if its outcome is unknown. */
  retries: 42,
  /** Variables for a new ssh, such as SSH_AUTH_SOCK, and DSH_SHOW; repeated. */
  shellVariable: 44,
  /** The process id of `dsh`. */
  callerPid: 46,
  /** -e as the user typed it. */
  remoteShell: 49,
  /** Memory with `gpus` is `--min-gpu-mem`; without, it is `--gpu-mem`. */
  gpus: 51,
  gpuMemoryBytes: 52,
  /** Present if the command queues. 0: no limit. */
  waitMs: 53,
  /** --detach=NODE. */
  isIndependent: 54,
  detached: 62,
  /** The current directory without links. */
  realDirectory: 55,
  /** --node-dir: the command uses the node's own; repeated. */
  nodeDirectory: 56,
  /** --node-system. */
  usesNodeSystem: 57,
  isLine: 58,
  /** --cpus, as opposed to --load. */
  isHeld: 59,
  /** --fallback=local. */
  mayRunHere: 60,
  isUnderMake: 61,
} as const;

export interface Request {
  /** The fields of a `Command`, encoded. */
  readonly command: Uint8Array;
  readonly only: readonly string[];
  readonly exclude: readonly string[];
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly session: number;
  readonly verbosity: number;
  readonly requireCluster: boolean;
  /** The remote shell with its options. */
  readonly remoteShell: string;
  readonly retries: number;
  readonly shellVariables: readonly string[];
  /** 0: unknown. */
  readonly callerPid: number;
  /** The current directory without links; empty if the client does not know it. */
  readonly directory: string;
  /** Absolute paths of which the command uses the node's own. */
  readonly nodeDirectories: readonly string[];
  /** The same for directories with programs, libraries and settings. */
  readonly usesNodeSystem: boolean;
  readonly wait?: Omit<WaitWishes, 'waitedMs'>;
  /** What the command starts outlives its connection, so it cannot use files of the caller's machine. */
  readonly isIndependent: boolean;
  /** The name of the detached job on this machine, such as `d3`. */
  readonly detached?: string;
  /** A line of a Makefile. */
  readonly isLine: boolean;
  /** The command runs here if it gets no place. */
  readonly mayRunHere: boolean;
  readonly isUnderMake: boolean;
  readonly isHeld?: true;
}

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
  const wait = limitMs !== undefined && {
    gpus,
    gpuMemoryBytes,
    ...(gpus === 0 && gpuMemoryBytes > 0 && { gpus: 1, isPart: true as const }),
    ...(limitMs > 0 && { limitMs }),
  };
  return {
    ok: true,
    value: {
      command,
      only: texts(requestTags.only),
      exclude: texts(requestTags.exclude),
      cpus: number(requestTags.cpus) ?? 1,
      memoryBytes: number(requestTags.memoryBytes) ?? 0,
      session: number(requestTags.session) ?? 0,
      verbosity: number(requestTags.verbosity) ?? 0,
      requireCluster: number(requestTags.requireCluster) === 1,
      remoteShell: texts(requestTags.remoteShell)[0] ?? 'ssh',
      retries: number(requestTags.retries) ?? 0,
      shellVariables: texts(requestTags.shellVariable),
      callerPid: number(requestTags.callerPid) ?? 0,
      directory: texts(requestTags.realDirectory)[0] ?? '',
      nodeDirectories: texts(requestTags.nodeDirectory),
      usesNodeSystem: number(requestTags.usesNodeSystem) === 1,
      ...(wait && { wait }),
      isIndependent: number(requestTags.isIndependent) === 1,
      ...(detached !== undefined && { detached }),
      isLine: number(requestTags.isLine) === 1,
      mayRunHere: number(requestTags.mayRunHere) === 1,
      isUnderMake: number(requestTags.isUnderMake) === 1,
      ...(number(requestTags.isHeld) === 1 && { isHeld: true }),
    },
  };
}
