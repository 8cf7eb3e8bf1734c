/**
 * The input and output of `probe.ts`, the program that `dshctl doctor` runs on each node. The
 * output is one line of JSON.
 */
import { statSync } from 'node:fs';
import * as v from 'valibot';
import { type Infer, unsigned } from '../../core/schema.ts';
import { daemonInfoSchema } from '../../core/wire/control-report.ts';
import { readBootId } from '../../os/boot-id.ts';
import { randomName } from '../../os/random-name.ts';

/**
 * The prefix that marks the JSON line, because the login shell's startup files may print other
 * text.
 */
export const FACTS_PREFIX = 'dsh-doctor-facts:';

/** The probe's input. dshctl prepends it to the probe's source text. */
export interface ProbeRequest {
  /** The shell command that starts dshexec on the probed node. */
  readonly dshexec: string;
  /** The caller's user and group ID, as `UID GID`. They decide whether a mount needs a user namespace. */
  readonly callerIds: string;
  /**
   * A temporary directory that dshctl has created. The probed node sees it only if that node shares
   * the filesystem. The probe tries to write a file there, and skips that check if this is
   * undefined.
   */
  readonly directory: string | undefined;
  /**
   * The result of `readRootDirectoryId()` on the node where dshctl runs, or undefined if remote
   * commands use the system files of the node that they run on (`DSH_NODE_SYSTEM`).
   */
  readonly rootDirectoryId: string | undefined;
  /** Whether the user's settings accept a node that cannot forward sockets. */
  readonly isDegradedAccepted: boolean;
}

/**
 * Returns an ID that is equal on nodes with the same root directory, such as containers on one
 * host. Without a boot ID, it equals no other.
 */
export function readRootDirectoryId(): string {
  const { dev, ino } = statSync('/');
  return `${readBootId() ?? randomName(8)} ${dev} ${ino}`;
}

/** The facts that the probe has collected about a node. */
export type NodeFacts = Infer<typeof nodeFactsSchema>;
/** The facts that the probe has collected about a node's daemon. */
export type DaemonFacts = NodeFacts['daemon'];

/**
 * A node as the daemon lists it. The daemon's version may differ from that of dshctl, so this
 * schema has only the fields that the checks read, and accepts any string as a state.
 */
const nodeSchema = v.object({
  name: v.string(),
  self: v.boolean(),
  state: v.string(),
  route: v.exactOptional(v.string()),
  gpus: v.exactOptional(
    v.array(v.object({ index: unsigned, kind: v.exactOptional(v.string()), state: v.string() })),
  ),
});

/** Validates the probe's output. */
export const nodeFactsSchema = v.object({
  uid: unsigned,
  user: v.string(),
  /** The version that dshexec prints, or `null` if it prints none. */
  dshVersion: v.nullable(v.string()),
  daemon: v.object({
    /**
     * The daemon's state. `absent`: no daemon is listening. `unresponsive`: a daemon is listening
     * but did not respond in time.
     */
    state: v.picklist(['running', 'unresponsive', 'absent']),
    /** The socket on which the daemon listens, or all sockets that were tried. */
    sockets: v.array(v.string()),
    about: v.exactOptional(daemonInfoSchema),
    nodes: v.exactOptional(v.array(nodeSchema)),
  }),
  /**
   * The error code from writing to `ProbeRequest.directory`, or empty on success. `ENOENT` means
   * that the node does not share the filesystem.
   */
  directoryError: v.string(),
  /** Why file forwarding to the node is impossible. Empty if it works or is not needed. */
  forwardingError: v.string(),
  /** Why the node cannot forward sockets. Empty if it can. */
  socketObstacle: v.string(),
  /** Whether nvidia-smi is in the PATH of a login. */
  hasNvidiaSmi: v.boolean(),
  /** Whether systemd-logind kills the processes of this login when it ends. */
  isKilledAtLogout: v.boolean(),
  /** The node's wall clock when the probe finished, and the probe's run time. */
  clockMs: v.number(),
  elapsedMs: v.number(),
});
