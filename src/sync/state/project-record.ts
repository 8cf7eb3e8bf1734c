/**
 * Stores a project's state that applies to all nodes. The record is not in the project, where a
 * node could change it.
 */
import { mkdirSync, rmSync } from 'node:fs';
import * as v from 'valibot';
import type { Infer } from '../../core/schema.ts';
import { isWithin } from '../../core/text/path.ts';
import { defineRecordFormat } from '../../installation/record-format.ts';
import { acquireLock } from '../../os/blocking-calls.ts';
import { listIfExists } from '../../os/read-files.ts';
import { hashValue } from '../../project/files/digest.ts';
import { locateProjectRecords } from './state-paths.ts';

/** The record of one project. */
export type ProjectRecord = Infer<typeof recordSchema>;

/** A local edit that is older than results which were built without it. On a node, it must be newer. */
export type LateEdit = Infer<typeof lateEditSchema>;

/** A path that `--include` has added to the copied set. */
export type Include = Infer<typeof includeSchema>;

/** The schema of `Include`. */
export const includeSchema = v.object({
  name: v.string(),
  /**
   * A random ID, which tells a workspace that a path has been included again since its last
   * command.
   */
  id: v.string(),
  /** The ssh destination of the command that has added it. */
  destination: v.string(),
  /**
   * The path's last known state in the project. If a `present` path is missing, the user has
   * deleted it.
   */
  state: v.picklist(['expected', 'present', 'removed']),
});

const lateEditSchema = v.object({
  name: v.string(),
  mtimeMs: v.number(),
  /** The local time of the newest of those results. */
  resultsMs: v.number(),
});

const firstSchema = v.object({
  root: v.string(),
  includes: v.array(includeSchema),
  /** The paths that stopped being included when they disappeared, and are still missing. */
  droppedNames: v.array(v.string()),
  /** The conflicts that the user has not resolved, and that no later command has mentioned. */
  conflicts: v.array(v.object({ directory: v.string(), names: v.string() })),
  lateEdits: v.array(lateEditSchema),
});

const recordSchema = v.object({
  ...firstSchema.entries,
  /** The paths that `--include` has named for an untrusted host, with that host's identity. */
  grants: v.array(v.object({ name: v.string(), identity: v.string() })),
});

const withoutGrants = v.pipe(
  firstSchema,
  v.transform((record) => ({ ...record, grants: [] })),
);

/** The format of `projects/KEY`. */
export const projectFormat = defineRecordFormat<ProjectRecord>({
  format: 2,
  schema: recordSchema,
  migrations: { 0: withoutGrants, 1: withoutGrants },
  advise: () => "delete it, and pass that project's --include options again",
});

/** Changes some members of a project's record durably, and returns what `change` has returned. */
export function updateProjectRecord<Change extends Partial<ProjectRecord>>(
  root: string,
  change: (record: ProjectRecord) => Change,
): Change {
  const directory = locateProjectRecords();
  const path = `${directory}/${hashValue(root)}`;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  using _lock = acquireLock(directory);
  const before = readProjectRecord(root);
  const result = change(before);
  const after = { ...before, ...result };
  const { includes, droppedNames, conflicts, lateEdits } = after;
  // A path that is included anew must be granted anew.
  const grants = after.grants.filter((grant) =>
    includes.some(({ name }) => name === '.' || isWithin(grant.name, name)),
  );
  const lists = { includes, droppedNames, conflicts, lateEdits, grants };
  if (Object.values(lists).every(({ length }) => length === 0)) rmSync(path, { force: true });
  else projectFormat.write(path, { root, ...lists });
  return result;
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
      grants: [],
    }
  );
}

/** Returns the records of all projects. */
export function listProjectRecords(): ProjectRecord[] {
  const keys = listIfExists(locateProjectRecords()).filter((key) => /^[0-9a-f]{12}$/.test(key));
  return keys.flatMap((key) => readRecordFile(key) ?? []);
}

function readRecordFile(key: string): ProjectRecord | undefined {
  return projectFormat.read(`${locateProjectRecords()}/${key}`);
}
