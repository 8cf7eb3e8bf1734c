/** Sends the project's changes to a workspace whose own changes have been fetched. */
import { dirname } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { orUndefined } from '../../core/result.ts';
import { formatNames } from '../../core/text/name-list.ts';
import { formatSize } from '../../core/text/quantity.ts';
import { randomName } from '../../os/random-name.ts';
import { ignoreMissing } from '../../os/system-error.ts';
import { type Base, type BaseUpdate, forgetNames, getKind } from '../../project/files/base.ts';
import { DIRECTORY_DIGEST, readDigest } from '../../project/files/digest.ts';
import {
  createDirectoryEntry,
  type Entry,
  getStableVersion,
  sumSizes,
} from '../../project/files/entry.ts';
import { dependsOnLocation, isForbiddenName } from '../../project/files/fetchable.ts';
import { readLocalEntry } from '../../project/files/listing.ts';
import { InterruptedError, sendFiles } from '../../project/files/rsync.ts';
import { selectSendable } from '../../project/copy/tree.ts';
import { commitUpload } from './commit.ts';
import type { Comparison, UploadSides } from '../compare/comparison.ts';
import { findExcluded, isGone, type LocalFiles } from '../compare/file-set.ts';
import { isIncluded } from '../include-plan.ts';
import { acquireLinkLock } from '../state/link-lock.ts';
import { readProjectRecord } from '../state/project-record.ts';
import { applyUpdates, saveRecord } from '../state/record.ts';
import { NodeError } from '../node/shell-session.ts';
import { describeUnordered } from '../compare/timestamps.ts';
import { planUpload, type UploadPlan } from './upload-plan.ts';

type Upload = Comparison<LocalFiles>;

/**
 * Updates the workspace and the record, which the caller must save.
 *
 * @returns False, having changed nothing, if either side is no longer as listed.
 * @throws If an edit cannot be sent.
 */
export async function sendChanges(comparison: Upload): Promise<boolean> {
  const { workspace, record, remote, isShared } = comparison;
  const { root, directories: selected } = comparison.local;
  using _lock = acquireLinkLock(root, 'shared');
  // Since the files were selected, another command may have installed a link.
  if (selected.some((name) => readLocalEntry(root, name)?.kind === 'link')) return false;

  const { lateEdits, droppedNames } = readProjectRecord(root);
  const local = listLocal(comparison);
  const absentNames = listAbsent(comparison, local.entries).filter(
    (name) => !isIncluded(droppedNames, name),
  );
  const clocks = { localNowMs: Date.now(), remoteNowMs: workspace.openedSeconds * 1000 };
  const { base, everIncludedNames: includedNames } = record;
  const sides = { base, local, absentNames, includedNames, lateEdits, remote, isShared };
  const plan = planUpload(sides, clocks);
  checkPlan(comparison, plan);
  reportDifferences(comparison, plan);
  applyUpdates(record, plan.updates);

  const { files, touched, removals, directories } = plan;
  if ([files, touched, removals, directories].every(({ length }) => length === 0)) return true;
  return await upload(comparison, plan, local.digests);
}

/** Returns the local side, with the digest of each file that may have to be sent. Reports those that may not. */
function listLocal({ record, local, policy, report }: Upload): UploadSides['local'] {
  const { common, rejected } = record.base;
  const isCurrent = ({ name, version }: Entry): boolean =>
    version === common.get(name)?.localVersion && !rejected.has(name);
  const outdated = new Set(local.entries.filter((entry) => !isCurrent(entry)));
  const tree = { root: local.root, entries: [...outdated], directories: [], links: [] };
  const sendable = selectSendable(tree, policy);
  for (const notice of sendable.notices) report('notice', notice);

  const digests = new Map<string, string>();
  for (const entry of sendable.entries) {
    const digest = orUndefined(() => readDigest(local.root, entry), ignoreMissing);
    if (digest !== undefined) digests.set(entry.name, digest);
  }
  const entries: Entry[] = [
    ...local.directories.map((name) => createDirectoryEntry(name)),
    ...local.entries.filter((entry) => !outdated.has(entry) || digests.has(entry.name)),
  ];
  return { entries: new Map(entries.map((entry) => [entry.name, entry])), digests };
}

/** Returns the known names that the project lacks. A file that still exists, or is ignored, has only left the set. */
function listAbsent(
  { record, local, remote }: Upload,
  present: ReadonlyMap<string, Entry>,
): string[] {
  const { common, rejected } = record.base;
  const isAbsent = (name: string): boolean => !present.has(name) && !isForbiddenName(name);
  const known = [
    ...[...common.keys()]
      .filter(isAbsent)
      .map((name) => ({ name, kind: getKind(common.get(name)!) })),
    ...[...rejected.keys()].filter(isAbsent).flatMap((name) => remote.entries.get(name) ?? []),
  ];
  const gone = known.filter((each) => isGone(local.root, each));
  const excluded = findExcluded(local, remote, gone);
  const forced = new Set(record.forcedNames);
  return gone.map(({ name }) => name).filter((name) => !excluded.has(name) || forced.has(name));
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
  const { workspace, record } = comparison;
  const getDigest = (name: string): string =>
    digests.get(name) ?? record.base.common.get(name)!.digest;
  const staging = `${dirname(workspace.lockPath)}/incoming.${randomName(8)}`;
  const time = new Date().toISOString().replaceAll(':', '');
  const trash = `${dirname(workspace.lockPath)}/trash/${time}`;

  const copies = [...plan.files, ...plan.touched].map(({ name }): BaseUpdate => {
    return { type: 'begin', name, copy: { receiver: 'remote', digest: getDigest(name) } };
  });
  applyUpdates(record, copies);
  // The record reaches the disk while rsync connects.
  await Promise.all([
    stageFiles(comparison, plan.files, staging),
    setImmediate().then(() => saveRecord(record)),
  ]);
  const versions = await commitUpload(comparison, plan, { staging, trash });
  if (!versions) return false;
  reportTrash(comparison, plan, trash);
  applyUpdates(record, listUpdates(plan, record.base, versions));
  return true;
}

async function stageFiles(
  { workspace, local }: Upload,
  files: readonly Entry[],
  staging: string,
): Promise<void> {
  const list = { names: files.map(({ name }) => name), from: local.root, to: staging };
  const options = [
    '--ignore-missing-args',
    // The workspace is only a basis for rsync's deltas, because its sizes and times prove nothing.
    `--copy-dest=${workspace.root}`,
    '--ignore-times',
    // A new directory would otherwise keep the current time, if its own is within the same second.
    '--modify-window=-1',
  ];
  try {
    await sendFiles(workspace.peer, list, options);
  } catch (error) {
    if (error instanceof InterruptedError) throw error;
    await workspace.shell.run('remove_uploads');
    throw new NodeError((error as Error).message, { cause: error });
  }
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
  versions: ReadonlyMap<string, string | undefined>,
): BaseUpdate[] {
  const directoryState = { digest: DIRECTORY_DIGEST, localVersion: '', remoteVersion: '' };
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
    ...plan.directories.map((name) => ({ type: 'agree' as const, name, state: directoryState })),
    ...plan.files.map((file) => record(file.name, getStableVersion(file))),
    ...plan.touched.map(({ name }) => record(name, base.common.get(name)?.localVersion)),
  ];
}
