/** Applies `timestamps.ts` to downloads, and reports the cases in which a local build may be misled. */
import { lstatSync, writeFileSync } from 'node:fs';
import { formatNames } from '../../core/text/name-list.ts';
import { hasSameContents } from '../../project/files/digest.ts';
import type { FileEntry } from '../../project/files/entry.ts';
import type { InstallStep, Listings } from '../../project/receive/install-plan.ts';
import { readLocalEntry } from '../../project/files/listing.ts';
import type { Staging } from '../../project/receive/staging.ts';
import { selectCopied } from '../compare/file-set.ts';
import { findLateEdits, recordLateEdits } from './late-edits.ts';
import type { Reporter } from '../protocol.ts';
import {
  type Anchor,
  describeUnordered,
  listAnchors,
  type NewTime,
  planTimes,
  type TimedCopy,
} from '../compare/timestamps.ts';

/** The inputs that are needed to choose the modification times of one download. */
export interface DownloadContext {
  /** The top-level directories of the project's repositories. */
  readonly repositories: readonly string[];
  /** The node's time when it was listed. */
  readonly remoteNowMs: number;
  /** The `DEVICE INODE` of each file that dsh's own output goes to. */
  readonly outputFiles: readonly string[];
  readonly report: Reporter;
}

type FileStep = Extract<InstallStep, { action: 'install' | 'touch' }> & { entry: FileEntry };

const SECOND_NS = 1_000_000_000n;

/** Returns the steps with a time for each file. Old files come first, so that a kill keeps the order too. */
export function assignTimes(
  steps: readonly InstallStep[],
  staging: Staging,
  listings: Listings,
  { repositories, remoteNowMs, outputFiles, report }: DownloadContext,
): readonly InstallStep[] {
  const files = steps.filter(isFileStep);
  if (files.length === 0) return steps;
  const root = staging.target;
  const copies = files.map((step) => toCopy(step, listings));
  const anchors = listAnchors(listings.base, 'remote', remoteNowMs, (name) =>
    readLocalEntry(root, name),
  );
  const plan = planTimes(copies, anchors);
  const unordered = describeUnordered(plan);
  if (unordered) report('failure', unordered);

  const nowNs = chooseCurrentNs(staging, copies, anchors, report);
  const intact = new Set(anchors.map(({ name }) => name));
  const others = [...listings.base.common.keys()].filter((name) => !intact.has(name));
  const edited = findLateEdits(root, listings.base, others, outputFiles);
  // A file that both sides have only touched gets its time now.
  const received = new Set(copies.map(({ name }) => name));
  const late = edited
    .filter((name) => !received.has(name))
    .map((name) => ({ name, kind: 'file' as const }));
  // The base still has the files that are no longer copied, whose edits no upload has seen.
  const lateNames = selectCopied(root, repositories, late);
  recordLateEdits(root, lateNames, Number(nowNs / 1000n) / 1000, report);

  const timed = files.map((step) => ({
    ...step,
    timeNs: resolveTime(plan.times.get(step.entry.name)!, root, nowNs),
  }));
  timed.sort((one, other) => Number(one.timeNs - other.timeNs));
  return [...steps.filter((step) => !isFileStep(step)), ...timed];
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
