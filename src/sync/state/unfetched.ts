/**
 * Remembers the workspaces whose results have not been fetched, as after a killed client, so that a
 * command on another node does not run without them unnoticed.
 */
import { rmSync } from 'node:fs';
import * as v from 'valibot';
import { orUndefined } from '../../core/result.ts';
import { defineRecordFormat } from '../../installation/record-format.ts';
import { listIfExists } from '../../os/read-files.ts';
import { suggestSyncCommand } from '../../project/copy/workspace-command.ts';
import type { PreparedWorkspace, Reporter } from '../protocol.ts';
import { locateWorkspaceRecord, locateWorkspaceRecords } from './state-paths.ts';

const FILE_NAME = 'unfetched';
const schema = v.object({ project: v.string(), node: v.string() });

/** The format of `workspaces/KEY/unfetched`. */
export const unfetchedFormat = defineRecordFormat({
  format: 1,
  schema,
  migrations: { 0: schema },
  advise: () => 'delete it; it says that an interrupted --sync command has left results on a node',
});

/** Records that a command has ended without a complete fetch. Never rejects, because its client may be gone. */
export async function markUnfetched(prepared: PreparedWorkspace, node: string): Promise<void> {
  const path = `${prepared.recordDirectory}/${FILE_NAME}`;
  await unfetchedFormat.writeAsync(path, { project: prepared.project.id, node }).catch(() => {});
}

/** Removes the sentinel file of the workspace that has this lock file, if there is one. */
export function clearUnfetched(lockPath: string): void {
  rmSync(`${locateWorkspaceRecord(lockPath)}/${FILE_NAME}`, { force: true });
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

/** Warns about a project's unfetched workspaces, only once, as a node may be gone for good. */
export function reportUnfetched(projectId: string, report: Reporter): void {
  const onError = (error: unknown): void => report('warning', (error as Error).message);
  for (const { path, node } of listUnfetched(projectId, onError)) {
    const command = suggestSyncCommand(projectId, node, 'true');
    report(
      'warning',
      `an interrupted command may have left results on ${node}, which this command will not see; to fetch them, run: ${command}`,
    );
    rmSync(path, { force: true });
  }
}
