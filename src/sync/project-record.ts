/**
 * Stores a project's state that applies to all nodes. The record is not in the project, where a
 * node could change it.
 */
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { orUndefined } from '../core/result.ts';
import { withLock } from '../os/blocking-calls.ts';
import { listIfExists } from '../os/read-files.ts';
import { ignoreMissing } from '../os/system-error.ts';
import { updateFile } from '../os/write-files.ts';
import { hashValue } from '../project/listing.ts';
import { locateProjectRecords } from './state-paths.ts';

/** The record of one project. */
export interface ProjectRecord {
  readonly root: string;
  readonly includes: readonly Include[];
  /** The paths that stopped being included when they disappeared, and are still missing. */
  readonly droppedNames: readonly string[];
  /** The conflicts that the user has not resolved, and that no later command has mentioned. */
  readonly conflicts: readonly { readonly directory: string; readonly names: string }[];
  readonly lateEdits: readonly LateEdit[];
}

/** A local edit that is older than results which were built without it. On a node, it must be newer. */
export interface LateEdit {
  readonly name: string;
  readonly mtimeMs: number;
  /** The local time of the newest of those results. */
  readonly resultsMs: number;
}

/** A path that `--include` has added to the copied set. */
export interface Include {
  readonly name: string;
  /**
   * A random ID, which tells a workspace that a path has been included again since its last
   * command.
   */
  readonly id: string;
  /** The ssh destination of the command that has added it. */
  readonly destination: string;
  /**
   * The path's last known state in the project. If a `present` path is missing, the user has
   * deleted it.
   */
  readonly state: 'expected' | 'present' | 'removed';
}

/** Changes some members of a project's record durably, and returns what `change` has returned. */
export function updateProjectRecord<Change extends Partial<ProjectRecord>>(
  root: string,
  change: (record: ProjectRecord) => Change,
): Change {
  const directory = locateProjectRecords();
  const path = `${directory}/${hashValue(root)}`;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  return withLock(directory, () => {
    const before = readProjectRecord(root);
    const result = change(before);
    const { includes, droppedNames, conflicts, lateEdits } = { ...before, ...result };
    const lists = { includes, droppedNames, conflicts, lateEdits };
    if (Object.values(lists).every(({ length }) => length === 0)) rmSync(path, { force: true });
    else updateFile(path, JSON.stringify({ root, ...lists }), 0o600);
    return result;
  });
}

/** Returns a project's record, which is empty if nothing is remembered. */
export function readProjectRecord(root: string): ProjectRecord {
  return (
    readRecordFile(hashValue(root)) ?? {
      root,
      includes: [],
      droppedNames: [],
      conflicts: [],
      lateEdits: [],
    }
  );
}

/** Returns the records of all projects. */
export function listProjectRecords(): ProjectRecord[] {
  // A file that starts with a dot is a lock, or an update in progress.
  const keys = listIfExists(locateProjectRecords()).filter((key) => !key.startsWith('.'));
  return keys.flatMap((key) => readRecordFile(key) ?? []);
}

function readRecordFile(key: string): ProjectRecord | undefined {
  const path = `${locateProjectRecords()}/${key}`;
  const text = orUndefined(() => readFileSync(path, 'utf8'), ignoreMissing);
  return text === undefined ? undefined : JSON.parse(text);
}
