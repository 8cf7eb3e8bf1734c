/**
 * Encodes the launch parameters: the fields of the START frame (`command.ts`) that the agent adds
 * once it has chosen a node.
 */
import { commandTags } from './command.ts';
import { encodeFields } from './field-list.ts';
import { concatChunks } from './frame-codec.ts';

/** The node-specific settings of a command. */
export interface LaunchParameters {
  /**
   * A sequence number that identifies the agent's last check of which filesystems the node shares.
   * The command starts only if the node's mounts have not changed since that check.
   */
  readonly mountGeneration?: number;
  /**
   * With file forwarding, the PID of the `dsh-files mount` process. The command joins the mount
   * namespace of that process.
   */
  readonly namespacePid?: number;
  /** With file forwarding, the nonzero ID under which the file server knows the command. */
  readonly commandId?: number;
  /**
   * With file forwarding, a position in the file server's stream, after the invalidations that the
   * command depends on. The command waits on the node until the kernel has processed those.
   */
  readonly syncPoint?: number | undefined;
  /** If true, `localhost` and Unix sockets are the caller's. Needs file forwarding. */
  readonly forwardsSockets?: boolean;
  /** How long the command may run without a heartbeat from the agent. If absent, forever. */
  readonly leaseMs?: number;
  /** The GPU locks to acquire, as `formatGpuLock` returns them. */
  readonly gpus?: readonly string[];
  /** The resource lock to acquire, as `formatResourceLock` returns it. */
  readonly resourceLock?: string | undefined;
  /**
   * `NAME=value` entries that replace the caller's environment variables of the same name, such as
   * the variables that select GPUs.
   */
  readonly environmentOverrides?: readonly string[];
  /** If true, the home directory and the search paths are those of the login on the node. */
  readonly usesNodeLogin?: boolean;
  /** The minimum nice value, from 0 to 19. If absent, the remote node decides. */
  readonly minNice?: number | undefined;
  /** If stdin is a regular file, the path under which the node should find it. */
  readonly inputPath?: Uint8Array | undefined;
  /** The content of that file, in case the node cannot open it. */
  readonly inputCopy?: Uint8Array | undefined;
}

/**
 * Appends the launch parameters to an encoded command, without decoding the command, and returns
 * the result.
 */
export function appendLaunchParameters(
  command: Uint8Array,
  parameters: LaunchParameters,
): Uint8Array {
  const { gpus = [], environmentOverrides = [] } = parameters;
  const fields = encodeFields([
    [commandTags.mountGeneration, parameters.mountGeneration],
    [commandTags.namespacePid, parameters.namespacePid],
    [commandTags.commandId, parameters.commandId],
    [commandTags.syncPoint, parameters.syncPoint],
    [commandTags.forwardsSockets, parameters.forwardsSockets ? 1 : undefined],
    [commandTags.leaseMs, parameters.leaseMs],
    ...gpus.map((lock) => [commandTags.gpu, lock] as const),
    ...environmentOverrides.map((variable) => [commandTags.environmentOverride, variable] as const),
    [commandTags.resourceLock, parameters.resourceLock],
    [commandTags.minNice, parameters.minNice],
    [commandTags.inputPath, parameters.inputPath],
    [commandTags.inputCopy, parameters.inputCopy],
    [commandTags.usesNodeLogin, parameters.usesNodeLogin ? 1 : undefined],
  ]);
  return concatChunks([command, fields], command.byteLength + fields.byteLength);
}
