/**
 * Remembers the workspaces whose results have not been fetched, as after a killed client, so that a
 * command on another node does not run without them unnoticed.
 */
import { rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import * as v from 'valibot';
import { quoteIfNeeded } from '../core/text/shell-command.ts';
import { listIfExists, readJson } from '../os/read-files.ts';
import type { PreparedWorkspace, Reporter } from './protocol.ts';
import { locateWorkspaceRecord, locateWorkspaceRecords } from './state-paths.ts';

const FILE_NAME = 'unfetched';
const schema = v.object({ project: v.string(), node: v.string() });

/** Records that a command has ended without a complete fetch. Never rejects, because its client may be gone. */
export async function markUnfetched(prepared: PreparedWorkspace, node: string): Promise<void> {
  const text = JSON.stringify({ project: prepared.project, node });
  await writeFile(`${prepared.recordDirectory}/${FILE_NAME}`, text).catch(() => {});
}

/** Removes the sentinel file of the workspace that has this lock file, if there is one. */
export function clearUnfetched(lockPath: string): void {
  rmSync(`${locateWorkspaceRecord(lockPath)}/${FILE_NAME}`, { force: true });
}

/** Warns about a project's unfetched workspaces, only once, as a node may be gone for good. */
export function reportUnfetched(root: string, report: Reporter): void {
  const directory = locateWorkspaceRecords();
  for (const path of listIfExists(directory).map((key) => `${directory}/${key}/${FILE_NAME}`)) {
    const sentinel = readJson(schema, path);
    if (sentinel?.project !== root) continue;
    const command = `dsh --sync -H ${quoteIfNeeded(sentinel.node)} true`;
    report(
      'warning',
      `an interrupted command may have left results on ${sentinel.node}, which this command will not see; to fetch them, run: ${command}`,
    );
    rmSync(path, { force: true });
  }
}
