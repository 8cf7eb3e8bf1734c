/** What an attempt to run a command works on, and how it can end. */
import type { Frame } from '../core/wire/frame.ts';
import type { CommandHistory } from './placement/command-history.ts';
import type { Relay } from './relay.ts';
import type { ReplayBuffer } from './replay-buffer.ts';
import type { JobRequest } from './request.ts';
import type { LostFiles } from './retry.ts';

/** One invocation of `dsh`: a command that a client is waiting for. */
export interface Invocation {
  readonly request: JobRequest;
  readonly relay: Relay;
  readonly replay: ReplayBuffer;
  readonly history: CommandHistory | undefined;
  /** Sends a frame to the client. */
  reply(frame: Frame): void;
  /**
   * Shows `message` to the user, at most once per topic and terminal session. Does nothing if
   * `message` is undefined.
   */
  notifyOnce(topic: string, message: string | undefined): void;
  /** The node that the command was last sent to. */
  node: string;
  /** Whether the client has disconnected, or the agent has given up on the command. */
  isAbandoned: boolean;
  /** True from the failure of an attempt until the command is sent to the next node. */
  isBetweenAttempts: boolean;
}

/** `finished` means that the client has received the command's outcome. */
export type AttemptResult = { readonly kind: 'finished' } | FailedAttempt;

/** An attempt that produced no outcome. The command has not run, unless `kind` is `lost` or `needs-local`. */
export interface FailedAttempt extends LostFiles {
  /**
   * - `unreachable`: no channel to the node could be opened.
   * - `files-unavailable`: the node cannot access the caller's files.
   * - `rejected`: another job has locked the CPUs, memory or GPUs without the daemon's knowledge, or
   *   the command arrived too late.
   * - `lost`: the command was sent, but its outcome is unknown, as when its lease has expired.
   * - `needs-local`: a recipe command has run, but can get make's result only on the local node.
   */
  readonly kind: 'unreachable' | 'files-unavailable' | 'rejected' | 'lost' | 'needs-local';
  readonly reason: string;
  /** Set if no final frame has arrived, so that `reason` does not say what became of the command. */
  readonly isUnconfirmed?: true;
}
