/**
 * Tracks the commands and processes that use a remote mount namespace, so that the namespace exists
 * until the last of them has exited. The agent is notified when a command exits, but must poll the
 * node to learn when background processes exit. A background process is one that outlives its
 * command, as after `setsid ./server`.
 */
import { setTimeout as sleep } from 'node:timers/promises';

/**
 * A reference count of the _users_ of one mount namespace. These are commands and background
 * processes, not user accounts.
 *
 * A call registers a command. `revoke` withdraws the file access that the command was granted, and
 * is called once all the command's processes have exited.
 */
export type NamespaceUsers = (revoke: () => void) => NamespaceUser;

/** One command's reference to the mount namespace. */
export interface NamespaceUser {
  /**
   * Records that the command has left processes running. Call it before `release`. Resolves when no
   * remote process uses the namespace any more, or the namespace is gone.
   */
  retain(): Promise<void>;
  /**
   * Unregisters the command. If it was the last user, this resolves only after `onIdle` has
   * finished. Idempotent.
   */
  release(): Promise<void>;
}

interface NamespaceUsersOptions {
  /** Asks the remote node whether any process uses the namespace. Never rejects. */
  isInUse(): Promise<boolean>;
  /** Handles the moment when neither a command nor a background process is left. Never rejects. */
  onIdle(): Promise<void>;
}

const POLL_INTERVAL_MS = 1000;

/** Creates a tracker with no users. */
export function createNamespaceUsers({ isInUse, onIdle }: NamespaceUsersOptions): NamespaceUsers {
  let commandCount = 0;
  let deferredRevocations: (() => void)[] = [];
  let polling: Promise<void> | undefined;

  async function poll(): Promise<void> {
    for (;;) {
      // A command may exit while the query is in flight, too late for the response to account for
      // that command's background processes. So such a command keeps its file access until the next
      // query.
      const revocationsBeforeQuery = deferredRevocations;
      deferredRevocations = [];
      const isBusy = await isInUse();
      if (isBusy) {
        deferredRevocations = [...revocationsBeforeQuery, ...deferredRevocations];
      } else {
        for (const revoke of revocationsBeforeQuery) revoke();
        if (deferredRevocations.length === 0) break;
      }
      await sleep(POLL_INTERVAL_MS);
    }

    polling = undefined;
    if (commandCount === 0) await onIdle();
  }

  return (revoke) => {
    let onUnused: (() => void) | undefined;
    let isReleased = false;
    commandCount += 1;
    return {
      retain: () =>
        new Promise((resolve) => {
          onUnused = resolve;
        }),
      async release() {
        if (isReleased) return;
        isReleased = true;
        commandCount -= 1;
        if (onUnused) {
          deferredRevocations.push(revoke);
          polling ??= poll();
          void polling.then(onUnused);
        } else {
          revoke();
        }
        if (commandCount === 0 && !polling) await onIdle();
      },
    };
  };
}
