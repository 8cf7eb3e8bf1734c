/**
 * Stores what dsh knows about a project in its own state directory, under the project's ID
 * (`identity.ts`). The record is not in the project, where a node could change it.
 */
import { mkdirSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import * as v from 'valibot';
import { orUndefined } from '../../core/result.ts';
import type { Infer } from '../../core/schema.ts';
import { getStateHome, HOME_STATE_DIRECTORY } from '../../installation/private-directory.ts';
import { defineRecordFormat } from '../../installation/record-format.ts';
import { acquireLock } from '../../os/blocking-calls.ts';
import { listIfExists } from '../../os/read-files.ts';
import { hashValue } from '../files/digest.ts';
import { decisionsSchema, ignoreRuleSchema, noDecisions } from './decisions.ts';

/** The record of one project. */
export type ProjectRecord = Infer<typeof recordSchema>;

const conflictsSchema = v.array(v.object({ directory: v.string(), names: v.string() }));
const editsSchema = v.array(v.object({ name: v.string(), mtimeMs: v.number() }));
const hostEntries = { node: v.string(), destination: v.string() };

const recordSchema = v.object({
  id: v.string(),
  /** The project's last known path. */
  root: v.string(),
  /** Whether a git directory has taken the ID. It then has the decisions too. */
  isClaimed: v.boolean(),
  decisions: decisionsSchema,
  /** The conflicts that the user has not resolved, and that no later command has mentioned. */
  conflicts: conflictsSchema,
  /** The hosts on which commands have written files that are not copied, the latest first. */
  buildHosts: v.array(v.object(hostEntries)),
  /** The ignored results that each host had after its last command, and the jobs that ended so. */
  unfetched: v.array(
    v.object({
      ...hostEntries,
      results: v.array(v.object({ rule: ignoreRuleSchema, paths: v.array(v.string()) })),
      jobIds: v.array(v.string()),
    }),
  ),
  /** The edits that an earlier dsh has left older than a command's results. Only a migration sets it. */
  untouchedEdits: v.optional(editsSchema),
});

/** Formats 0 to 2, in which the path was the ID. */
const converted = v.pipe(
  v.object({
    root: v.string(),
    includes: v.array(v.object({ name: v.string() })),
    /** The included paths that the user has deleted. The nodes have kept their files. */
    droppedNames: v.array(v.string()),
    conflicts: conflictsSchema,
    lateEdits: editsSchema,
    grants: v.optional(decisionsSchema.entries.grants, []),
  }),
  v.transform(({ root, includes, droppedNames, conflicts, lateEdits, grants }): ProjectRecord => {
    const leftOut = droppedNames.map((name) => ({ name }));
    const decisions = { ...noDecisions, included: includes, leftOut, grants };
    return { ...createRecord(root), decisions, conflicts, untouchedEdits: lateEdits };
  }),
);

/** The format of `projects/KEY`. */
export const projectFormat = defineRecordFormat<ProjectRecord>({
  format: 3,
  schema: recordSchema,
  migrations: { 0: converted, 1: converted, 2: converted },
  advise: () => "delete it, and run that project's next --sync command with -H",
});

/** Returns the directory of all project records. */
export function locateProjectRecords(): string {
  return `${getStateHome()}/${HOME_STATE_DIRECTORY}/projects`;
}

/** Returns the path at which the project with an ID was first seen. */
export function getFirstRoot(id: string): string {
  return id.split('//')[0]!;
}

/** Keeps other processes from changing any project's record or decisions. */
export function lockProjects(): Disposable {
  mkdirSync(locateProjectRecords(), { recursive: true, mode: 0o700 });
  return acquireLock(locateProjectRecords());
}

/** Returns a project's record, or undefined if it has none. */
export function findProjectRecord(id: string): ProjectRecord | undefined {
  return projectFormat.read(`${locateProjectRecords()}/${hashValue(id)}`);
}

/** Returns a project's record, which is empty if nothing is remembered. */
export function readProjectRecord(id: string): ProjectRecord {
  return findProjectRecord(id) ?? createRecord(id);
}

/** Replaces a record durably. The caller must have `lockProjects`. */
export function writeProjectRecord(record: ProjectRecord): void {
  projectFormat.write(`${locateProjectRecords()}/${hashValue(record.id)}`, record);
}

/** Changes some members of a project's record durably. */
export function updateProjectRecord(
  id: string,
  change: (record: ProjectRecord) => Partial<ProjectRecord>,
): void {
  using _lock = lockProjects();
  const before = readProjectRecord(id);
  const after = { ...before, ...change(before) };
  if (!isDeepStrictEqual(after, before)) writeProjectRecord(after);
}

/**
 * Returns the records of all projects.
 *
 * @param onError Gets the error for a record that cannot be read, which is then skipped.
 */
export function listProjectRecords(onError: (error: unknown) => void): ProjectRecord[] {
  const directory = locateProjectRecords();
  const keys = listIfExists(directory).filter((key) => /^[0-9a-f]{12}$/.test(key));
  const read = (key: string) =>
    orUndefined(() => projectFormat.read(`${directory}/${key}`), onError);
  return keys.flatMap((key) => read(key) ?? []);
}

function createRecord(id: string): ProjectRecord {
  const lists = { conflicts: [], buildHosts: [], unfetched: [] };
  return { id, root: getFirstRoot(id), isClaimed: false, decisions: noDecisions, ...lists };
}
