/** Sends the project's changes to a workspace whose own changes have been fetched. */
import { dirname } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { formatNames } from '../../core/text/name-list.ts';
import { formatSize } from '../../core/text/quantity.ts';
import { randomName } from '../../os/random-name.ts';
import {
  agreeOnDirectory,
  type Base,
  type BaseUpdate,
  forgetNames,
} from '../../project/files/base.ts';
import { findDigests } from '../../project/files/digest-cache.ts';
import {
  createDirectoryEntry,
  type DirectoryEntry,
  type Entry,
  getStableVersion,
  sumSizes,
} from '../../project/files/entry.ts';
import { dependsOnLocation, isForbiddenName } from '../../project/files/fetchable.ts';
import { readLocalEntry } from '../../project/files/listing.ts';
import { isAtOrBelow } from '../../project/files/names.ts';
import { isOutOfSpace } from '../../project/files/rsync.ts';
import { selectSendable } from '../../project/copy/tree.ts';
import { type CommitResult, commitUpload } from './commit.ts';
import type { Comparison, UploadSides } from '../compare/comparison.ts';
import { findExcluded, isGone, listDeleted, type LocalFiles } from '../compare/file-set.ts';
import { NodeError } from '../node/shell-session.ts';
import { acquireLinkLock } from '../state/link-lock.ts';
import { applyUpdates, saveRecord } from '../state/record.ts';
import { describeUnordered } from '../compare/timestamps.ts';
import { formatInline } from './inline.ts';
import { stageFiles } from './stage.ts';
import { planUpload, type UploadPlan } from './upload-plan.ts';

type Upload = Comparison<LocalFiles>;

/**
 * Updates the workspace and the record, which the caller must save.
 *
 * @param unfetchedNames As in `UploadSides`.
 * @returns False, having changed nothing, if either side is no longer as listed.
 * @throws If an edit cannot be sent.
 */
export async function sendChanges(
  comparison: Upload,
  unfetchedNames: ReadonlySet<string>,
): Promise<boolean> {
  const { workspace, record, remote, isShared } = comparison;
  const { root, directories: selected } = comparison.local;
  using _lock = acquireLinkLock(comparison.projectId, 'shared');
  // Since the files were selected, another command may have installed a link.
  if (selected.some((name) => readLocalEntry(root, name)?.kind === 'link')) return false;

  const local = listLocal(comparison);
  const absent = listAbsent(comparison);
  const clocks = { localNowMs: Date.now(), remoteNowMs: workspace.openedSeconds * 1000 };
  const sides = { base: record.base, local, ...absent, unfetchedNames, remote, isShared };
  const plan = planUpload(sides, clocks);
  checkPlan(comparison, plan);
  reportDifferences(comparison, plan);
  applyUpdates(record, plan.updates);

  const lists = [plan.files, plan.touched, plan.removals, plan.directories, plan.retimed];
  if (lists.every(({ length }) => length === 0)) return true;
  try {
    return await upload(comparison, plan, local.digests);
  } catch (error) {
    if (!(error instanceof NodeError) || !isOutOfSpace(error)) throw error;
    const advice = `log in to make room on the disk of ${workspace.root}`;
    throw new NodeError(`${error.message}; ${advice}`, { cause: error });
  }
}

/** Returns the local side, with the digest of each file that may have to be sent. Reports those that may not. */
function listLocal(comparison: Upload): UploadSides['local'] {
  const { record, local, policy, report } = comparison;
  const { common, rejected } = record.base;
  const isCurrent = ({ name, version }: Entry): boolean =>
    version === common.get(name)?.localVersion && !rejected.has(name);
  const outdated = local.entries.filter((entry) => !isCurrent(entry));
  const tree = { root: local.root, entries: outdated, directories: [], links: [] };
  const sendable = selectSendable(tree, policy);
  for (const notice of sendable.notices) report('notice', notice);

  const digests = findDigests(local.root, sendable.entries);
  const entries = new Map<string, Entry>();
  for (const entry of listDirectories(comparison)) entries.set(entry.name, entry);
  for (const entry of local.entries) entries.set(entry.name, entry);
  for (const { name } of outdated.filter((each) => !digests.has(each.name))) entries.delete(name);
  return { entries, digests };
}

/** Returns the local directories. An ignored one has no time, because each side has other files in it. */
function listDirectories({ local, remote }: Upload): DirectoryEntry[] {
  const { filter, directoryTimes } = local;
  const omitted = new Set(local.omitted);
  const isCopied = (name: string): boolean =>
    filter.isIncluded(name) ||
    !(
      filter.isLeftOut(name) ||
      isAtOrBelow(name, omitted) ||
      isAtOrBelow(name, remote.ignoredNames)
    );
  const isReplaced = (name: string): boolean =>
    (remote.entries.get(name)?.kind ?? 'directory') !== 'directory';
  return [...directoryTimes].map(([name, mtimeMs]) =>
    createDirectoryEntry(name, isCopied(name) && !isReplaced(name) ? mtimeMs : undefined),
  );
}

/** Returns the known names that the project lacks. They go, even if git now ignores them. */
function listAbsent(comparison: Upload): Pick<UploadSides, 'absentNames' | 'preciousNames'> {
  const { record, local, remote } = comparison;
  const rejected = [...record.base.rejected.keys()]
    .filter((name) => !isForbiddenName(name))
    .flatMap((name) => remote.entries.get(name) ?? [])
    .filter((entry) => isGone(local.root, entry));
  const known = [...listDeleted(record.base, local), ...rejected.map(({ name }) => name)];
  const absentNames = known.filter((name) => !local.filter.isLeftOut(name));

  const entries = absentNames.flatMap((name) => remote.entries.get(name) ?? []);
  const ignored = findExcluded(local, remote, entries);
  const included = absentNames.filter((name) => local.filter.isIncluded(name));
  return { absentNames, preciousNames: new Set([...ignored, ...included]) };
}

/** Throws if the command would miss an edit, or see the files in another order. */
function checkPlan({ workspace, remote }: Upload, plan: UploadPlan): void {
  const unordered = describeUnordered(plan);
  if (unordered) throw new Error(unordered);
  const { blocked } = plan;
  if (blocked.length === 0) return;
  const { name, obstacle } = blocked[0]!;
  const reason = remote.openNames.has(obstacle)
    ? `a running command is writing ${obstacle}; try again when it has finished`
    : `it would replace ${workspace.root}/${obstacle}, which only the node has; move or delete that first`;
  throw new Error(`cannot send ${name}, because ${reason}`);
}

function reportDifferences({ workspace, report }: Upload, plan: UploadPlan): void {
  const node = workspace.peer.host.name;
  const unsent = formatNames(plan.divergedNames);
  if (unsent) {
    report(
      'notice',
      `another command has changed or removed ${unsent} on ${node}, so this command will not see your local version`,
    );
  }
  const links = formatNames(plan.files.filter(dependsOnLocation).map(({ name }) => name));
  if (links) {
    report(
      'notice',
      `these symbolic links are absolute or leave the project, so they point to ${node}'s own files: ${links}`,
    );
  }
}

async function upload(
  comparison: Upload,
  plan: UploadPlan,
  digests: ReadonlyMap<string, string>,
): Promise<boolean> {
  const { workspace, record, local } = comparison;
  const getDigest = (name: string): string =>
    digests.get(name) ?? record.base.common.get(name)!.digest;
  const staging = `${workspace.storage}/incoming.${randomName(8)}`;
  const time = new Date().toISOString().replaceAll(':', '');
  const trash = `${dirname(workspace.lockPath)}/trash/${time}`;

  const copies = [...plan.files, ...plan.touched].map(({ name }): BaseUpdate => {
    return { type: 'begin', name, copy: { receiver: 'remote', digest: getDigest(name) } };
  });
  applyUpdates(record, copies);
  const inline = formatInline(local.root, plan, staging);
  // The record reaches the disk while rsync connects.
  await Promise.all([
    inline ?? stageFiles(comparison, plan, digests, staging),
    setImmediate().then(() => saveRecord(record)),
  ]);
  const result = await commitUpload(comparison, plan, { staging, trash }, inline);
  if (!result) return false;
  reportTrash(comparison, plan, trash);
  applyUpdates(record, listUpdates(plan, record.base, result));
  return true;
}

function reportTrash({ workspace, report }: Upload, { trashed }: UploadPlan, trash: string): void {
  if (trashed.length === 0) return;
  const names = formatNames(trashed.map(({ name }) => name));
  const [node, size] = [workspace.peer.host.name, formatSize(sumSizes(trashed))];
  report(
    'notice',
    `moved ${names} (${size}), which the project no longer has, to the trash at ${node}:${trash}; the trash is kept until you delete the workspace with dshctl clean`,
  );
}

/** Returns the updates that record a committed plan. */
function listUpdates(
  plan: UploadPlan,
  base: Base,
  { versions, installed }: CommitResult,
): BaseUpdate[] {
  function recordDirectory(name: string, localMs?: number): BaseUpdate[] {
    const remote = installed.get(name);
    if (remote?.kind !== 'directory') return [];
    return [agreeOnDirectory(name, localMs === undefined ? undefined : [localMs, remote.mtimeMs!])];
  }

  function record(name: string, localVersion: string | undefined): BaseUpdate {
    if (!versions.has(name)) return { type: 'cancel', name };
    const { digest } = base.pending.get(name)!;
    return {
      type: 'agree',
      name,
      state: { digest, localVersion, remoteVersion: versions.get(name) },
    };
  }

  return [
    ...forgetNames(plan.removals.map(({ name }) => name)),
    ...plan.directories.flatMap((name) => recordDirectory(name)),
    ...plan.retimed.flatMap(({ name, mtimeMs }) => recordDirectory(name, mtimeMs)),
    ...plan.files.map((file) => record(file.name, getStableVersion(file))),
    ...plan.touched.map(({ name }) => record(name, base.common.get(name)?.localVersion)),
  ];
}
