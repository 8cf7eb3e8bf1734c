/**
 * Finishes the migration of a workspace's record (`../state/record-format.ts`), with the steps that
 * need the project or the node. Each can be repeated after an interruption.
 */
import { existsSync, rmdirSync } from 'node:fs';
import { setModificationTime } from '../../os/blocking-calls.ts';
import type { Project } from '../../project/copy/identity.ts';
import { readProjectRecord, updateProjectRecord } from '../../project/copy/project-record.ts';
import { forgetNames, getKind } from '../../project/files/base.ts';
import { listTree, readLocalEntry } from '../../project/files/listing.ts';
import { isInTree } from '../../project/files/names.ts';
import { moveToTrash } from '../../project/files/trash.ts';
import type { Comparison } from './comparison.ts';
import { applyUpdates, type SyncRecord } from '../state/record.ts';
import { locateTrash } from '../state/state-paths.ts';
import type { Workspace } from '../node/workspace.ts';
import { findExcluded } from './file-set.ts';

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
export function migrateTrash({ directory }: SyncRecord, projectId: string): void {
  const source = `${directory}/removed`;
  if (!existsSync(source)) return;
  // Children precede their directory.
  for (const { name, kind } of listTree(source, '.').reverse()) {
    if (kind === 'directory') rmdirSync(name === '.' ? source : `${source}/${name}`);
    else moveToTrash(source, name, locateTrash(projectId));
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

/**
 * Forgets the ignored files that the user has deleted at a time when that did not affect the node,
 * so that they stay there. That included the files of an included path that was deleted as a whole.
 */
export function migrateIgnoredRemovals({ record, local, remote }: Comparison): void {
  if (record.forcedNames === undefined) return;
  const { root, filter } = local;
  const forced = new Set(record.forcedNames);
  record.forcedNames = undefined;
  const deleted = [...record.base.common]
    .filter(([name]) => !forced.has(name) && !readLocalEntry(root, name))
    .map(([name, state]) => ({ name, kind: getKind(state) }));
  const ignored = findExcluded(local, remote, deleted);
  const missing = filter.decisions.included.filter(({ name }) => !readLocalEntry(root, name));
  const isKept = (name: string): boolean =>
    ignored.has(name) || missing.some((spec) => isInTree(name, spec.name));
  applyUpdates(record, forgetNames(deleted.map(({ name }) => name).filter(isKept)));
}

/** Touches the files that an earlier dsh has asked the user to touch, if that has not been done. */
export function migrateLateEdits({ id, root }: Project): void {
  const { untouchedEdits } = readProjectRecord(id);
  if (untouchedEdits === undefined) return;
  for (const { name, mtimeMs } of untouchedEdits) {
    const entry = readLocalEntry(root, name);
    if (entry?.kind !== 'file' || entry.mtimeMs !== mtimeMs) continue;
    setModificationTime(`${root}/${name}`, BigInt(Date.now()) * 1_000_000n);
  }
  updateProjectRecord(id, () => ({ untouchedEdits: undefined }));
}
