/** Gives a command of `dsh --sync` its files, by running `src/sync` before and after it. */
import type { StartFailure } from '../../core/command/command-state.ts';
import { softwareVariables } from '../../core/software-variables.ts';
import type { LaunchParameters } from '../../core/wire/command.ts';
import type { PreparedWorkspace } from '../../sync/protocol.ts';
import type { CommandFiles } from '../filesystem/session/command-files.ts';
import { runSync, type SyncContext } from './sync-process.ts';

/** The workspaces of the commands that are running. */
const running = new Set<PreparedWorkspace>();

/**
 * Copies the project to the node. Closing the returned files fetches the results.
 *
 * @param launchParameters Those of a command on the node's own filesystem.
 */
export async function prepareSyncedFiles(
  context: SyncContext,
  launchParameters: LaunchParameters,
): Promise<CommandFiles | StartFailure> {
  const { request, notifier, reply } = context.invocation;
  // With -v, the client prints the node itself.
  if (request.only.length !== 1 && request.verbosity === 0) {
    notifier.notify(`running on ${context.node}`);
  }

  const outcome = await runSync(context, {
    getState: () => ({ busyLockPaths: [...running].map(({ lockPath }) => lockPath) }),
    onFailure: (message) => reply({ type: 'error', message }),
  });
  if (outcome.kind === 'done') return createFiles(context, outcome.prepared, launchParameters);
  const kind = context.channel.isConnected() ? 'files-unavailable' : 'unreachable';
  return { kind, reason: outcome.message, isFinal: !outcome.isNodeSpecific };
}

function createFiles(
  context: SyncContext,
  prepared: PreparedWorkspace,
  launchParameters: LaunchParameters,
): CommandFiles {
  const { directory, lockPath } = prepared;
  let listener: Parameters<NonNullable<CommandFiles['subscribe']>>[0] = () => {};
  let isFetching = false;
  const canceler = new AbortController();
  const onFailure = (message: string): void => listener({ kind: 'failure', message });
  const describeFailure = (reason: string): string =>
    `not all results have arrived from ${context.node}: ${reason}; the next dsh --sync there fetches what is left`;

  async function close(): Promise<void> {
    running.delete(prepared);
    isFetching = true;
    const getState = () => ({ busyLockPaths: [], prepared });
    const outcome = await runSync(context, { getState, onFailure, signal: canceler.signal });
    isFetching = false;
    if (outcome.kind === 'error' && !canceler.signal.aborted) {
      onFailure(describeFailure(outcome.message));
    }
  }

  running.add(prepared);
  return {
    launchParameters: { ...launchParameters, directory, storageLocks: [lockPath] },
    // With the caller's HOME, the runner would translate a directory below it.
    omittedVariables: ['HOME', ...softwareVariables],
    subscribe(next) {
      listener = next;
    },
    isTransferring: () => isFetching,
    close,
    release() {
      running.delete(prepared);
      if (isFetching) onFailure(describeFailure('interrupted'));
      canceler.abort();
    },
  };
}
