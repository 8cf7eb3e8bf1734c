/** Applies `timestamps.ts` to downloads, and reports the cases in which a local build may be misled. */
import { lstatSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { formatNames } from '../../core/text/name-list.ts';
import type { Project } from '../../project/copy/identity.ts';
import type { Base } from '../../project/files/base.ts';
import { hasSameContents } from '../../project/files/digest.ts';
import type { DirectoryEntry, FileEntry } from '../../project/files/entry.ts';
import {
  type InstallStep,
  type Listings,
  selectNames,
} from '../../project/receive/install-plan.ts';
import { readLocalEntry } from '../../project/files/listing.ts';
import type { Staging } from '../../project/receive/staging.ts';
import { listLateEdits, touchLateEdits } from './late-edits.ts';
import type { Reporter } from '../protocol.ts';
import {
  type Anchor,
  describeUnordered,
  listAnchors,
  type NewTime,
  planTimes,
  type TimedCopy,
  toDirectoryCopy,
} from '../compare/timestamps.ts';

/** The inputs that are needed to choose the modification times of one download. */
export interface DownloadContext extends Project {
  /** The node's directories that are new, or have a new time. */
  readonly retimed: readonly DirectoryEntry[];
  /** The top-level directories of the project's repositories. */
  readonly repositories: readonly string[];
  /** The node's time when it was listed. */
  readonly remoteNowMs: number;
  /** The `DEVICE INODE` of each file that dsh's own output goes to. */
  readonly outputFiles: readonly string[];
  readonly report: Reporter;
}

type FileStep = Extract<InstallStep, { action: 'install' | 'touch' }> & { entry: FileEntry };

const MICROSECOND_NS = 1000n;
const SECOND_NS = 1_000_000_000n;

/**
 * Returns the steps with a time for each file and directory. Old files come first, so that a kill
 * keeps the order too. Touches the files that the user has edited meanwhile.
 */
export function assignTimes(
  steps: readonly InstallStep[],
  staging: Staging,
  listings: Listings,
  context: DownloadContext,
): readonly InstallStep[] {
  const { root, remoteNowMs, report } = context;
  const files = steps.filter(isFileStep);
  const directories = selectRetimed(context, steps, listings.base);
  const copies = [
    ...files.map((step) => toCopy(step, listings)),
    ...directories.map(toDirectoryCopy),
  ];
  if (copies.length === 0) return [...steps, ...restoreParentTimes(root, steps, [])];

  const anchors = listAnchors(listings.base, 'remote', remoteNowMs, (name) =>
    readLocalEntry(root, name),
  );
  const plan = planTimes(copies, anchors);
  const unordered = describeUnordered(plan);
  if (unordered) report('failure', unordered);

  const nowNs = chooseCurrentNs(staging, copies, anchors, report);
  const findTimeNs = (name: string): bigint => resolveTime(plan.times.get(name)!, root, nowNs);
  const timed = files.map((step) => ({ ...step, timeNs: findTimeNs(step.entry.name) }));
  timed.sort((one, other) => Number(one.timeNs - other.timeNs));
  const retimings = directories.map((entry): InstallStep => {
    return { entry, action: 'retime', timeNs: findTimeNs(entry.name), remoteMs: entry.mtimeMs };
  });

  const edits = listLateEdits(
    context,
    listings.base,
    anchors,
    copies.map(({ name }) => name),
  );
  touchLateEdits(root, edits, nowNs, nowNs % SECOND_NS === 0n ? SECOND_NS : MICROSECOND_NS);
  const restorations = restoreParentTimes(root, steps, directories);
  return [...steps.filter((step) => !isFileStep(step)), ...timed, ...retimings, ...restorations];
}

/** Returns the directories that take the node's time. One that the user has changed too keeps its own. */
function selectRetimed(
  { root, retimed }: DownloadContext,
  steps: readonly InstallStep[],
  base: Base,
): DirectoryEntry[] {
  const created = new Set(selectNames(steps, 'install'));
  return retimed.filter(({ name }) => {
    const local = readLocalEntry(root, name);
    if (local?.kind !== 'directory') return created.has(name);
    return local.mtimeMs === base.common.get(name)?.times?.[0];
  });
}

/** Returns the steps that undo the effect of dsh's own renames on the other directories. */
function restoreParentTimes(
  root: string,
  steps: readonly InstallStep[],
  retimed: readonly DirectoryEntry[],
): InstallStep[] {
  const changed = [...selectNames(steps, 'install'), ...selectNames(steps, 'remove')];
  const parents = new Set(changed.map(dirname));
  for (const { name } of retimed) parents.delete(name);
  parents.delete('.');
  return [...parents].flatMap((name): InstallStep[] => {
    const entry = readLocalEntry(root, name);
    if (entry?.kind !== 'directory') return [];
    const { mtimeNs } = lstatSync(`${root}/${name}`, { bigint: true });
    return [{ entry, action: 'retime', timeNs: mtimeNs }];
  });
}

function isFileStep(step: InstallStep): step is FileStep {
  return (step.action === 'install' || step.action === 'touch') && step.entry.kind === 'file';
}

function toCopy({ entry: { name, mtimeMs }, digest }: FileStep, { local }: Listings): TimedCopy {
  const previous = local.digests.get(name);
  const hasNewContents = previous !== undefined && !hasSameContents(previous, digest);
  return { name, senderMs: mtimeMs, hasNewContents };
}

/**
 * Returns the time that counts as current: that of the project's filesystem, which may be a server's.
 * New contents must also be newer than any file that is dated in the future.
 */
function chooseCurrentNs(
  staging: Staging,
  copies: readonly TimedCopy[],
  anchors: readonly Anchor[],
  report: Reporter,
): bigint {
  writeFileSync(`${staging.path}/clock`, '');
  const { mtimeNs } = lstatSync(`${staging.path}/clock`, { bigint: true });
  const replaced = new Set(copies.map(({ name }) => name));
  const future = anchors.filter(
    ({ name, receiverMs }) => receiverMs > Number(mtimeNs / 1_000_000n) + 1 && !replaced.has(name),
  );
  if (future.length === 0 || !copies.some(({ hasNewContents }) => hasNewContents)) return mtimeNs;

  const names = formatNames(future.map(({ name }) => name));
  report(
    'notice',
    `gave the results a modification time in the future, because they must be newer than ${names}; touch those files and the results, or a local build may miss your next edits`,
  );
  const latestMs = future.reduce((latest, { receiverMs }) => Math.max(latest, receiverMs), 0);
  return BigInt(Math.ceil(latestMs)) * 1_000_000n + SECOND_NS + 1n;
}

function resolveTime(time: NewTime, root: string, nowNs: bigint): bigint {
  if (time.type === 'anchor') return lstatSync(`${root}/${time.name}`, { bigint: true }).mtimeNs;
  if (time.type === 'absolute') return BigInt(time.timeUs) * 1000n;
  // With whole seconds, any age would be rounded to a second.
  if (nowNs % SECOND_NS === 0n) return nowNs;
  return (nowNs / 1000n - BigInt(time.ageUs)) * 1000n;
}
