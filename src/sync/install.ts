/** Installs results in the user's project, and reports what that has done to the user's files. */
import { formatNames } from '../core/text/name-list.ts';
import { formatSize } from '../core/text/quantity.ts';
import type { AccessCheck } from '../export-policy/path-access.ts';
import { InstallError } from '../project/install.ts';
import { type InstallStep, keepLargerFiles, selectEntries } from '../project/install-plan.ts';
import { listTree, sumSizes } from '../project/listing.ts';
import {
  describeShrunk,
  type ReceiverState,
  receiveResults,
  type Source,
} from '../project/receive.ts';
import type { Target } from '../project/target.ts';
import { assignTimes, type DownloadContext } from './local-times.ts';
import { locateTrash, locateWorkspaceRecords } from './state-paths.ts';

/** The project that gets results. */
export interface Destination extends DownloadContext {
  readonly root: string;
  readonly policy: AccessCheck;
  /** Whether a file goes to the trash if a smaller one replaces it. */
  readonly keepsLargerFiles: boolean;
}

/**
 * Installs results, and returns the steps. If there are conflicts, they are the only steps.
 *
 * @throws If some results have not arrived. The next call completes the work.
 */
export async function installResults(
  source: Source,
  project: Destination,
  state: Pick<ReceiverState, 'base' | 'save'>,
): Promise<readonly InstallStep[]> {
  const { root, policy, keepsLargerFiles } = project;
  const trash = locateTrash(root);
  const target: Target = {
    path: root,
    policy,
    adjustSteps(planned, listings, staging) {
      const kept = keepsLargerFiles ? keepLargerFiles(planned, listings) : planned;
      return assignTimes(kept, staging, listings, project);
    },
  };
  const lockPath = locateWorkspaceRecords();
  const { steps, error } = await receiveResults(source, target, { ...state, trash, lockPath });

  reportTrash(project, steps, trash);
  if (error instanceof InstallError) {
    throw new Error(`${error.message}; fix that, or make git ignore it`, { cause: error });
  }
  if (error) throw error;
  return steps;
}

function reportTrash({ report }: Destination, steps: readonly InstallStep[], trash: string): void {
  const removed = selectEntries(steps, 'remove').filter(({ kind }) => kind !== 'directory');
  if (removed.length > 0) {
    const names = formatNames(removed.map(({ name }) => name));
    const size = formatSize(sumSizes(listTree(trash, '.')));
    report('notice', `the trash ${trash} (${size}) now has what the command has removed: ${names}`);
  }
  const shrunk = describeShrunk(steps, 'a command', trash);
  if (shrunk) report('notice', shrunk);
}
