/** Defines the stored form of a snapshot's local record (`records.ts`), and converts the earlier one. */
import * as v from 'valibot';
import type { Infer } from '../../core/schema.ts';
import { defineRecordFormat } from '../../installation/record-format.ts';
import {
  type BaseUpdate,
  parseBase,
  serializeBase,
  storedBaseSchema,
  updateBase,
} from '../../project/files/base.ts';
import { deliverySchema, recordDelivery } from '../../project/files/deliveries.ts';
import { DIRECTORY_DIGEST } from '../../project/files/digest.ts';
import { readDirectoryInode } from '../../project/copy/results-directory.ts';
import { listAllAncestors } from '../../project/files/names.ts';

/** The record of what has been transferred for a snapshot, in both directions. */
export type HandoverRecord = Infer<typeof recordSchema>;

/** The description of what has been sent to the node for a snapshot. */
export type SnapshotManifest = Infer<typeof manifestSchema>;

/** A file of a snapshot, with its version on the node and its digest when the job was submitted. */
export type SubmittedFile = SnapshotManifest['submitted'][number];

/** The digest of a submitted file that an update has begun to replace or remove. It is no result. */
export const UNSETTLED_DIGEST = 'unsettled';

const manifestSchema = v.object({
  /** The local project, where it was last seen. */
  root: v.string(),
  /** The project's copy on the node. */
  directory: v.string(),
  /** The entries of that copy. The digest is empty for those that the node has created. */
  submitted: v.array(v.object({ name: v.string(), version: v.string(), digest: v.string() })),
  /** The links of the project's `Tree`. */
  links: v.array(v.tuple([v.string(), v.string()])),
  /**
   * The commit in the copy's repository, which is empty if it has none or if it is unknown. Absent
   * without a repository.
   */
  commit: v.optional(v.string()),
  /** The copies of the environments on the node. */
  environments: v.array(v.string()),
  /** The absolute paths of `--allow`. */
  allowedPaths: v.array(v.string()),
});

const recordSchema = v.object({
  /** The first job that has used the snapshot. */
  id: v.string(),
  host: v.object({ name: v.string(), destination: v.string(), isLocal: v.boolean() }),
  remoteShell: v.string(),
  /** Whether the host has queued the job itself, without being a node. */
  isStandalone: v.optional(v.literal(true)),
  /** What a standalone host's destination has led to. Its volume may move to another machine. */
  identity: v.optional(v.string()),
  projectId: v.string(),
  ...manifestSchema.entries,
  /** Each `rerun --update`: the node's time, the commit before it, and the files that it has changed. */
  updates: v.optional(
    v.array(
      v.object({
        nodeMs: v.number(),
        previousCommit: v.optional(v.string()),
        names: v.array(v.string()),
      }),
    ),
  ),
  /** The local directory of the results, and what it has received. Absent before the first fetch. */
  results: v.optional(
    v.object({
      path: v.string(),
      inode: v.number(),
      base: v.optional(storedBaseSchema),
      /** Whether the directory has other files too, as the project does. Only a migration sets it. */
      isShared: v.optional(v.literal(true)),
    }),
  ),
});

/**
 * The earliest record, which lists the fetched files. They went to the project itself, or to any
 * number of other directories. It has `results` too if a later version has fetched the job.
 */
const deliveryListSchema = v.object({
  ...v.pick(recordSchema, [
    'id',
    'host',
    'remoteShell',
    'root',
    'directory',
    'submitted',
    'results',
  ]).entries,
  fetched: v.array(v.object({ ...deliverySchema.entries, target: v.string() })),
});

type DeliveryList = v.InferOutput<typeof deliveryListSchema>;

const converted = v.pipe(deliveryListSchema, v.transform(convertDeliveryList));

/** Formats 0 to 2, in which the project's path was its ID. */
const withoutProjectId = v.pipe(
  v.omit(recordSchema, ['projectId']),
  v.transform((record) => ({ ...record, projectId: record.root })),
);

/** The format of `handovers/ID/record`. */
export const handoverFormat = defineRecordFormat<HandoverRecord>({
  format: 3,
  schema: recordSchema,
  migrations: {
    0: v.lazy((stored) =>
      Object.hasOwn(stored as object, 'fetched') ? converted : withoutProjectId,
    ),
    1: withoutProjectId,
    2: withoutProjectId,
  },
  advise: () =>
    "copy the job's results from dsh-snapshots/jobs on the node, and delete its directory there and this file",
});

function convertDeliveryList({ fetched, results, ...rest }: DeliveryList): HandoverRecord {
  const hasRepository = rest.submitted.some(({ name }) => name === '.git');
  return {
    ...rest,
    projectId: rest.root,
    links: [],
    commit: hasRepository ? '' : undefined,
    environments: [],
    allowedPaths: [],
    results: results ?? adoptLastTarget(fetched),
  };
}

/** Returns the last directory that has received results and still exists. */
function adoptLastTarget(fetched: DeliveryList['fetched']): HandoverRecord['results'] {
  const targets = [...Map.groupBy(fetched, ({ target }) => target)].reverse();
  for (const [path, all] of targets) {
    const deliveries = all.filter(({ effect }) => effect !== 'none');
    const inode = readDirectoryInode(path);
    if (inode === undefined || deliveries.length === 0) continue;

    // A base has the directories that lead to its files, even those that were submitted.
    const parents = [...listAllAncestors(deliveries.map(({ name }) => name))].map(
      (name): BaseUpdate => ({
        type: 'agree',
        name,
        state: { digest: DIRECTORY_DIGEST, remoteVersion: '' },
      }),
    );
    const base = updateBase(parseBase(), [...parents, ...deliveries.map(recordDelivery)]);
    return { path, inode, base: serializeBase(base), isShared: true };
  }
  return undefined;
}
