/** Defines the stored form of a workspace's record (`record.ts`), and converts the earlier ones. */
import { dirname } from 'node:path';
import * as v from 'valibot';
import { type Infer, unsigned } from '../../core/schema.ts';
import { defineRecordFormat } from '../../installation/record-format.ts';
import {
  type Base,
  baseDifferenceSchema,
  type BaseUpdate,
  listByName,
  parseBase,
  storedBaseSchema,
  updateBase,
} from '../../project/files/base.ts';
import { deliverySchema, recordDelivery } from '../../project/files/deliveries.ts';

/** What a record holds besides its base. */
export type WorkspaceState = { -readonly [Key in keyof StoredState]: StoredState[Key] };

type StoredState = Infer<typeof stateSchema>;

const names = v.array(v.string());

const stateSchema = v.object({
  /** The workspace's last `openedSeconds` and `marker`. */
  openedSeconds: v.number(),
  marker: v.string(),
  /** Whether the workspace has gone back to an earlier state, and has not been fetched since. */
  isRestored: v.boolean(),
  /** The number of started commands whose results have not been fetched. */
  pendingCommandCount: unsigned,
  /** Whether the last fetch has left changes on the node, because a file was being written. */
  hasDeferredChanges: v.boolean(),
  /** The node's time when it was last searched for changes to the files that are not copied. */
  searchedSeconds: v.number(),
  /** The directory of the latest conflict, or an empty string. */
  lastConflict: v.string(),
  /**
   * The ignored files that git tracks. Only a migration sets it, from a version in which no other
   * ignored file followed its local removal.
   */
  forcedNames: v.optional(names),
});

/** The state of a workspace that has no record. */
export const emptyState: Readonly<WorkspaceState> = {
  openedSeconds: 0,
  marker: '',
  isRestored: false,
  pendingCommandCount: 0,
  hasDeferredChanges: false,
  searchedSeconds: 0,
  lastConflict: '',
};

/** Matches the name of a base's file. */
export const BASE_NAME = /^base\.[0-9a-f]{16}$/;

const recordSchema = v.object({
  ...stateSchema.entries,
  baseName: v.pipe(v.string(), v.regex(BASE_NAME)),
  /** What has changed since that file was written. */
  difference: v.optional(baseDifferenceSchema),
});

/** Format 1, and format 0 with a base. */
const withReports = v.pipe(
  v.object({ ...v.omit(recordSchema, ['searchedSeconds']).entries, reportedSeconds: v.number() }),
  v.transform(({ reportedSeconds, ...rest }) => ({ ...rest, searchedSeconds: reportedSeconds })),
);

/** A record that was converted from a list of files, and whose base has no file yet. */
interface ConvertedRecord extends WorkspaceState {
  readonly base: Base;
  /** The files that a fetch has created. The others were sent. */
  readonly resultNames: ReadonlySet<string>;
}

const optionalText = v.optional(v.string());
const optionalFlag = v.optional(v.boolean());

/** The earliest record, which has a list of files in place of a base. */
const fileListSchema = v.object({
  files: listByName({
    /** The node's version that has last been dealt with. */
    version: optionalText,
    /** The contents that both sides last had in common. */
    digest: optionalText,
    localVersion: optionalText,
    isCreated: optionalFlag,
    isForced: optionalFlag,
    /** The conflict directory to which `version` has gone, instead of the project. */
    divertedTo: optionalText,
    isSkipped: optionalFlag,
    /** The contents that were being uploaded. */
    pendingDigest: optionalText,
  }),
  /** What a fetch was installing. It supersedes `files`. */
  deliveries: v.array(deliverySchema),
  openedSeconds: v.number(),
  lastConflict: v.string(),
});

type FileList = v.InferOutput<typeof fileListSchema>;

const converted = v.pipe(fileListSchema, v.transform(convertFileList));

/** The format of `workspaces/KEY/record`. */
export const workspaceFormat = defineRecordFormat<Infer<typeof recordSchema> | ConvertedRecord>({
  format: 2,
  schema: recordSchema,
  migrations: {
    // A record with a base may still have an outdated list of files.
    0: v.lazy((stored) => (Object.hasOwn(stored as object, 'baseName') ? withReports : converted)),
    1: withReports,
  },
  advise,
});

/** The format of `workspaces/KEY/base.NAME`. */
export const baseFormat = defineRecordFormat({
  format: 2,
  schema: storedBaseSchema,
  migrations: { 0: storedBaseSchema, 1: storedBaseSchema },
  advise,
});

function advise(path: string): string {
  return `move ${dirname(path)} away; files that differ on the node then conflict, and those that you have deleted come back`;
}

function convertFileList(stored: FileList): ConvertedRecord {
  const { files, deliveries, openedSeconds, lastConflict } = stored;
  const updates = [...files.flatMap(convertFile), ...deliveries.map(recordDelivery)];
  return {
    ...emptyState,
    base: updateBase(parseBase(), updates),
    resultNames: new Set([
      ...files.filter(([, { isCreated }]) => isCreated).map(([name]) => name),
      ...deliveries.filter(({ effect }) => effect === 'created').map(({ name }) => name),
    ]),
    forcedNames: files.filter(([, { isForced }]) => isForced).map(([name]) => name),
    openedSeconds,
    searchedSeconds: openedSeconds,
    lastConflict,
  };
}

function convertFile([name, file]: FileList['files'][number]): BaseUpdate[] {
  const { version: remoteVersion, digest, localVersion, divertedTo: directory } = file;
  const isRejected = remoteVersion !== undefined && (file.isSkipped || directory !== undefined);
  const updates: BaseUpdate[] = [];
  if (digest !== undefined) {
    const state = { digest, localVersion, remoteVersion: isRejected ? undefined : remoteVersion };
    updates.push({ type: 'agree', name, state });
  }
  if (isRejected) {
    // A new file that was set aside has stayed on the node, as a refused one does.
    const divertedReason = digest === undefined ? 'refused' : 'conflict';
    const reason = file.isSkipped ? 'skipped' : divertedReason;
    updates.push({ type: 'reject', name, rejection: { remoteVersion, reason, directory } });
  }
  if (file.pendingDigest !== undefined) {
    updates.push({ type: 'begin', name, copy: { receiver: 'remote', digest: file.pendingDigest } });
  }
  return updates;
}
