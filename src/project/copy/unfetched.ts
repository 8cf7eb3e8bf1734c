/**
 * Remembers the workspaces with results that have not been fetched, as after a killed client, so that
 * a command elsewhere does not succeed without them unnoticed.
 */
import { rmSync } from 'node:fs';
import * as v from 'valibot';
import { orUndefined } from '../../core/result.ts';
import { getStateHome, HOME_STATE_DIRECTORY } from '../../installation/private-directory.ts';
import { defineRecordFormat } from '../../installation/record-format.ts';
import { listIfExists } from '../../os/read-files.ts';
import { suggestSyncCommand } from './workspace-command.ts';

const FILE_NAME = 'unfetched';
const schema = v.object({ project: v.string(), node: v.string() });

/** The format of `workspaces/KEY/unfetched`. */
export const unfetchedFormat = defineRecordFormat({
  format: 1,
  schema,
  migrations: { 0: schema },
  advise: () => 'delete it; it says that an interrupted --sync command has left results on a node',
});

/** Returns the directory of all workspace records. */
export function locateWorkspaceRecords(): string {
  return `${getStateHome()}/${HOME_STATE_DIRECTORY}/workspaces`;
}

/** Records that a command has ended without a complete fetch. Never rejects, because its client may be gone. */
export async function markUnfetched(
  recordDirectory: string,
  project: string,
  node: string,
): Promise<void> {
  const path = `${recordDirectory}/${FILE_NAME}`;
  await unfetchedFormat.writeAsync(path, { project, node }).catch(() => {});
}

/** Removes the sentinel file of a workspace, if there is one. */
export function clearUnfetched(recordDirectory: string): void {
  rmSync(`${recordDirectory}/${FILE_NAME}`, { force: true });
}

/**
 * Returns the sentinel files of a project's workspaces.
 *
 * @param onError Gets the error for a file that cannot be read, which does not stop a command.
 */
export function listUnfetched(
  projectId: string,
  onError: (error: unknown) => void,
): { readonly path: string; readonly node: string }[] {
  const directory = locateWorkspaceRecords();
  const keys = listIfExists(directory).filter((key) => /^[0-9a-f]{12}$/.test(key));
  return keys.flatMap((key) => {
    const path = `${directory}/${key}/${FILE_NAME}`;
    const sentinel = orUndefined(() => unfetchedFormat.read(path), onError);
    return sentinel?.project === projectId ? { path, node: sentinel.node } : [];
  });
}

/**
 * Returns a message for each of a project's unfetched workspaces. It does so only once, as a node may
 * be gone for good.
 */
export function takeUnfetched(projectId: string, onError: (error: unknown) => void): string[] {
  return listUnfetched(projectId, onError).map(({ path, node }) => {
    rmSync(path, { force: true });
    const command = suggestSyncCommand(projectId, node, 'true');
    return `an earlier command may have left results on ${node}; to fetch them, run: ${command}; the next command goes on without them`;
  });
}
