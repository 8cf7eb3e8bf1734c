/** The interface between a command and the files that it uses on its node. */
import type { Fence, SideEffect } from '../../../core/command/fence.ts';
import type { LaunchParameters } from '../../../core/wire/command.ts';
import type { Changes } from './journal.ts';
import type { FileEvent } from './file-server-process.ts';
import type { AwaitWrites } from '../../transport/write-barriers.ts';

/**
 * How a command accesses the caller's files on its node. The optional members are present only with
 * file forwarding (`file-forwarding.ts`), and a few with `--sync` (`command/synced-files.ts`).
 */
export interface CommandFiles {
  /** What the runner must know about the files. */
  readonly launchParameters: LaunchParameters;
  /** Returns an encoded command with the arguments and variables that suit these files. */
  adaptCommand?(command: Uint8Array): Uint8Array;
  /** Resolves when the remote node has been notified of all local changes so far. */
  flushInvalidations?(): Promise<void>;
  readonly awaitWrites?: AwaitWrites;
  /**
   * Whether the local node sets the timestamps of files in the working directory. If so, skew of
   * the remote clock does not matter.
   */
  readonly hasLocalTimestamps?: boolean;
  /** Whether the command can see only the user's UID and primary GID. */
  readonly hasSingleId?: boolean;
  /** Why the node is degraded: it cannot intercept the system calls that FUSE does not forward. */
  readonly obstacle?: string | undefined;
  /** A directory in which a recipe command can change files that its journal misses. */
  readonly unobservedDirectory?: string | undefined;
  /**
   * A signal that is aborted, with a one-line reason, if file forwarding stops. The command is then
   * lost.
   */
  readonly stopSignal?: AbortSignal;
  /**
   * A signal that is aborted, with a one-line reason, if a recipe command is refused what it could
   * do locally.
   */
  readonly refusalSignal?: AbortSignal;
  /**
   * Returns what a recipe command has done that no rollback undoes. The result is final only after
   * the fence.
   */
  getSideEffect?(): SideEffect | undefined;
  /**
   * Returns a promise that resolves when the command's forwarded connections have closed, or
   * undefined if it has none.
   */
  watchConnections?(): Promise<unknown> | undefined;
  /** Returns whether `close` is waiting for the command's results, or for data that it has sent to a socket. */
  isTransferring?(): boolean;
  /**
   * Records that the command has left processes running, which still need its files. Resolves when
   * they have exited.
   */
  retain?(): Promise<void>;
  /**
   * Makes sure that the command changes no more files, closes its files and releases its locks. This
   * needs no connection to the node. Call it before `release` or `close`. Never rejects.
   *
   * @param timeoutMs How long to wait for a local disk that does not respond.
   */
  fence?(timeoutMs: number): Promise<Fence<Changes>>;
  /**
   * Releases the files after the command has exited or was abandoned. Call it at least once. A
   * command that `isRunning` is fenced first.
   */
  release?(isRunning?: boolean): void;
  /** Resolves once the listener has had a `traffic` event that covers everything so far. Takes a round trip. */
  reportTraffic?(): Promise<void>;
  /** Passes the file server's events about the command to `listener`, until the files are released. */
  subscribe?(listener: (event: FileEvent) => void): void;
  /**
   * Releases the files after the command has exited. Resolves once they are closed on the local node
   * and the last event has been delivered. Rejects if file forwarding has failed.
   */
  close?(hasSucceeded: boolean): Promise<void>;
}
