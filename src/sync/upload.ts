/** Sends the project's changes to a workspace whose own changes have been fetched. */
import { dirname } from 'node:path';
import { orUndefined } from '../core/result.ts';
import { formatNames } from '../core/text/name-list.ts';
import { randomName } from '../os/random-name.ts';
import { ignoreMissing } from '../os/system-error.ts';
import { DIRECTORY_DIGEST, type Entry, readDigest, readEntry } from '../project/listing.ts';
import { InterruptedError, sendFiles } from '../project/rsync.ts';
import { dependsOnLocation, selectSendable } from '../project/tree.ts';
import { getKind } from './changes.ts';
import { commitUpload } from './commit.ts';
import type { Comparison } from './comparison.ts';
import { findExcluded, type LocalFiles } from './file-set.ts';
import { getStableVersion, saveRecord, updateState } from './record.ts';
import { NodeError } from './shell-session.ts';
import { planUpload, type UploadPlan } from './upload-plan.ts';

type Upload = Comparison<LocalFiles>;

/**
 * Updates the workspace and the record, which the caller must save. If other commands are running,
 * their changes to a file stay, unless the user has edited that file.
 *
 * @returns False, having changed nothing, if the node's files are no longer as listed.
 * @throws If an edit cannot be sent.
 */
export async function sendChanges(comparison: Upload): Promise<boolean> {
  const { record, local, remote } = comparison;
  const deletedNames = listDeleted(comparison);
  const { files, withheld } = selectOutdated(comparison);
  const plan = planUpload(
    { files, directories: local.directories, deletedNames },
    remote,
    record.files,
  );
  checkBlocked(comparison, plan);
  reportDifferences(comparison, plan, withheld);

  if (plan.files.length + plan.removals.length + plan.directories.length > 0) {
    const isCommitted = await upload(comparison, plan);
    if (!isCommitted) return false;
  }
  for (const name of deletedNames.filter((each) => !remote.entries.has(each))) {
    if (record.files.get(name)?.version === undefined) record.files.delete(name);
  }
  return true;
}

/** A file that still exists, or that git now ignores, has only left the set. */
function listDeleted({ record, local, remote }: Upload): string[] {
  const directories = new Set(local.directories);
  const isGone = ({ name, kind }: Pick<Entry, 'name' | 'kind'>): boolean => {
    if (kind === 'directory' ? directories.has(name) : local.names.has(name)) return false;
    const entry = orUndefined(() => readEntry(local.root, name) ?? 'missing');
    if (entry === undefined) return false;
    return entry === 'missing' || (entry.kind === 'directory') !== (kind === 'directory');
  };
  const gone = [...record.files]
    .filter(([, { digest }]) => digest !== undefined)
    .map(([name, state]) => ({ name, kind: getKind(state) }))
    .filter(isGone);
  const excluded = findExcluded(local, remote, gone);
  const names = gone.map(({ name }) => name);
  return names.filter((name) => !excluded.has(name) || record.files.get(name)!.isForced);
}

function selectOutdated(comparison: Upload) {
  const { record, local, isShared, policy, report } = comparison;
  const outdated: Entry[] = [];
  const withheld: Entry[] = [];
  for (const entry of local.entries) {
    const isEdited = record.files.get(entry.name)?.localVersion !== entry.version;
    if (isEdited) outdated.push(entry);
    else if (isRemovalDeferred(comparison, entry)) withheld.push(entry);
    else if (hasDiverged(comparison, entry)) (isShared ? withheld : outdated).push(entry);
  }

  const tree = { root: local.root, entries: outdated, directories: [], links: [] };
  const { entries, notices } = selectSendable(tree, policy);
  for (const notice of notices) report('notice', notice);
  return { files: entries, withheld };
}

/** Returns whether a result that the node has removed is still in the project. It may be a stale journal. */
function isRemovalDeferred({ record, remote }: Upload, { name }: Entry): boolean {
  return record.files.get(name)?.isCreated === true && !remote.entries.has(name);
}

/** Returns whether a command has done something to a file that is not in the project. */
function hasDiverged({ record, remote }: Upload, { name }: Entry): boolean {
  const { divertedTo, isSkipped = false } = record.files.get(name) ?? {};
  return divertedTo !== undefined || isSkipped || !remote.entries.has(name);
}

/** Throws if the command would miss an edit. */
function checkBlocked({ workspace, record, local, remote }: Upload, plan: UploadPlan): void {
  for (const { file, obstacle } of plan.blocked) {
    if (readDigest(local.root, file) === record.files.get(file.name)?.digest) continue;
    const reason = remote.openNames.has(obstacle)
      ? `a running command is writing ${obstacle}; try again when it has finished`
      : `only the node has ${workspace.root}/${obstacle}; move that away`;
    throw new Error(`cannot send ${file.name}, because ${reason}`);
  }
}

function reportDifferences(comparison: Upload, plan: UploadPlan, withheld: readonly Entry[]): void {
  const { report } = comparison;
  const blocked = plan.blocked
    .map(({ file }) => file)
    .filter((file) => hasDiverged(comparison, file));
  const unsent = formatNames([...withheld, ...blocked].map(({ name }) => name));
  if (unsent) {
    report('notice', `the command sees what other commands have left in place of your ${unsent}`);
  }
  const links = formatNames(plan.files.filter(dependsOnLocation).map(({ name }) => name));
  if (links) {
    report('notice', `these links lead to the node's own files, outside the workspace: ${links}`);
  }
}

async function upload(comparison: Upload, plan: UploadPlan): Promise<boolean> {
  const { workspace, record, local } = comparison;
  for (const file of plan.files) {
    const pendingDigest = orUndefined(() => readDigest(local.root, file), ignoreMissing);
    updateState(record, file.name, { pendingDigest });
  }
  const staging = `${dirname(workspace.lockPath)}/incoming.${randomName(8)}`;
  await stageFiles(comparison, plan.files, staging);

  saveRecord(record);
  const versions = await commitUpload(comparison, plan, staging);
  if (!versions) return false;
  recordUpload(comparison, plan, versions);
  return true;
}

async function stageFiles(
  { workspace, local }: Upload,
  files: readonly Entry[],
  staging: string,
): Promise<void> {
  const list = { names: files.map(({ name }) => name), from: local.root, to: staging };
  // The workspace is only a basis for rsync's deltas, because its sizes and times prove nothing.
  const options = ['--ignore-missing-args', '--ignore-times', `--copy-dest=${workspace.root}`];
  try {
    await sendFiles(workspace.peer, list, options);
  } catch (error) {
    if (error instanceof InterruptedError) throw error;
    await workspace.shell.run('remove_uploads');
    throw new NodeError((error as Error).message);
  }
}

function recordUpload(
  { record }: Upload,
  plan: UploadPlan,
  versions: ReadonlyMap<string, string | undefined>,
): void {
  const digests = plan.files.map(({ name }) => record.files.get(name)!.pendingDigest);
  for (const { name } of plan.removals) record.files.delete(name);
  for (const name of plan.directories) {
    record.files.set(name, { version: '', digest: DIRECTORY_DIGEST, localVersion: '' });
  }
  for (const [index, file] of plan.files.entries()) {
    const { name } = file;
    if (!versions.has(name)) continue;
    const localVersion = getStableVersion(file);
    record.files.set(name, { version: versions.get(name), digest: digests[index], localVersion });
  }
}
