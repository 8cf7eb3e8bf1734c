/**
 * Finishes the migration of a workspace whose record was a list of files (`record-format.ts`), with
 * the steps that need the project or the node. Each can be repeated after an interruption.
 */
import { existsSync, rmdirSync } from 'node:fs';
import { forgetNames } from '../../project/files/base.ts';
import { listTree } from '../../project/files/listing.ts';
import { moveToTrash } from '../../project/files/trash.ts';
import type { Comparison } from './comparison.ts';
import { applyUpdates, type SyncRecord } from '../state/record.ts';
import { locateTrash } from '../state/state-paths.ts';
import type { Workspace } from '../node/workspace.ts';

/**
 * Checks that the record may be saved. A running command of the version that wrote it would take
 * the new format for an empty record.
 */
export function checkMigratable({ resultNames }: SyncRecord, workspace: Workspace): void {
  if (resultNames === undefined || !workspace.isInUse) return;
  throw new Error(
    'a command that an older dsh has started is still running in this workspace; try again when it has finished',
  );
}

/** Moves the trash that a workspace had of its own into the trash of its project. */
export function migrateTrash({ directory }: SyncRecord, project: string): void {
  const source = `${directory}/removed`;
  if (!existsSync(source)) return;
  // Children precede their directory.
  for (const { name, kind } of listTree(source, '.').reverse()) {
    if (kind === 'directory') rmdirSync(name === '.' ? source : `${source}/${name}`);
    else moveToTrash(source, name, locateTrash(project));
  }
}

/**
 * Decides what the absence of a file from the node means, because a list of files has no marker and
 * no count of unfetched commands. Its rule was that a command's removal applies only to results,
 * and that a workspace without any of its files has been wiped.
 */
export function migrateRemovals({ workspace, record, remote }: Comparison): void {
  const { resultNames, base } = record;
  if (resultNames === undefined) return;
  record.resultNames = undefined;
  const names = [...base.common.keys()];
  // `rm -r *` spares hidden files.
  const visibleNames = names.filter((name) => !name.startsWith('.'));
  const isWiped = !visibleNames.some((name) => remote.entries.get(name)?.kind === 'file');
  if (isWiped) return;

  record.marker = workspace.marker;
  record.pendingCommandCount = 1;
  const resent = names.filter((name) => !remote.entries.has(name) && !resultNames.has(name));
  applyUpdates(record, forgetNames(resent));
}
