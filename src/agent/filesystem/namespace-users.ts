/**
 * Tracks who uses a view, so that it stays up until the last of them is done. The agent knows its own commands.
 * Processes that outlive their command, such as `setsid ./server`, are found by polling the node.
 */
import { setTimeout as sleep } from 'node:timers/promises';

export interface ViewUsers {
  /** Registers a command. `leave` revokes what was granted for it, and is called once nothing of it runs. */
  add(leave: () => void): ViewUser;
  /** Whether a process has outlived its command and may still be running. */
  hasBackgroundProcesses(): boolean;
  /** Resolves when no process on the node uses the view, or the view is gone. */
  whenUnused(): Promise<void>;
}

interface ViewUser {
  /** Records that the command has left processes running. Call it before `end`. */
  keep(): void;
  /** Unregisters the command. Resolves after `onIdle`, if this was the last one. Idempotent. */
  end(): Promise<void>;
}

interface ViewUsersOptions {
  /** Asks the node whether any process uses the view. Never rejects. */
  isInUse(): Promise<boolean>;
  /** Called when the last command ends, and again when the last background process does. Never rejects. */
  onIdle(hasBackgroundProcesses: boolean): Promise<void>;
}

const POLL_INTERVAL_MS = 1000;

export function createViewUsers({ isInUse, onIdle }: ViewUsersOptions): ViewUsers {
  let commandCount = 0;
  let deferred: (() => void)[] = [];
  let polling: Promise<void> | undefined;

  async function poll(): Promise<void> {
    for (;;) {
      // A response says nothing about commands that ended while it was on its way.
      const covered = deferred;
      deferred = [];
      const isBusy = await isInUse();
      if (isBusy) deferred = [...covered, ...deferred];
      else for (const leave of covered) leave();
      if (!isBusy && deferred.length === 0) break;
      await sleep(POLL_INTERVAL_MS);
    }
    polling = undefined;
    if (commandCount === 0) await onIdle(false);
  }

  function whenUnused(): Promise<void> {
    polling ??= poll();
    return polling;
  }

  function add(leave: () => void): ViewUser {
    let isKept = false;
    let hasEnded = false;
    commandCount += 1;
    return {
      keep() {
        isKept = true;
      },
      async end() {
        if (hasEnded) return;
        hasEnded = true;
        commandCount -= 1;
        if (isKept) {
          deferred.push(leave);
          void whenUnused();
        } else leave();
        if (commandCount === 0) await onIdle(polling !== undefined);
      },
    };
  }

  return { add, hasBackgroundProcesses: () => polling !== undefined, whenUnused };
}
