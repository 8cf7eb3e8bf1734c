/**
 * Chooses the modification times of copied files, in either direction. The two clocks may differ, so
 * a time cannot be copied as it is. Instead, each file is placed among the receiver's files as it is
 * among the sender's. This file touches no filesystem.
 *
 * Each unchanged file and directory is an _anchor_, whose time is known on both sides, and a copy
 * goes between the same anchors on the receiver as on the sender. A directory gets its time after
 * its contents, because dsh's own renames change it.
 */
import { formatNames } from '../../core/text/name-list.ts';
import type { Base, CommonState } from '../../project/files/base.ts';
import { isFileDigest } from '../../project/files/digest.ts';
import { type DirectoryEntry, type Entry, parseFileVersion } from '../../project/files/entry.ts';

/** A regular file or a directory that needs a time on the receiver. */
export interface TimedCopy {
  readonly name: string;
  readonly isDirectory?: boolean;
  readonly senderMs: number;
  /** Whether it replaces other contents, from which the receiver may have built anything. */
  readonly hasNewContents: boolean;
}

/** A file that both sides have had, and its time on each. It need not exist on the sender anymore. */
export interface Anchor {
  readonly name: string;
  readonly senderMs: number;
  readonly receiverMs: number;
}

/** The time for one file. */
export type NewTime =
  /** The receiver's current time, minus a few milliseconds at most. */
  | { readonly type: 'current'; readonly ageUs: number }
  /** The exact time of the receiver's file `name`, before it is replaced. */
  | { readonly type: 'anchor'; readonly name: string }
  | { readonly type: 'absolute'; readonly timeUs: number };

/** The result of `planTimes`. */
export interface TimePlan {
  readonly times: ReadonlyMap<string, NewTime>;
  /** The files that belong between two anchors which are too close for them. */
  readonly unorderedNames: readonly string[];
}

/**
 * The interval over which the current times are spread, which leaves room for later files between
 * them. They lie in the past, so that whatever is written next is newer. No copy is as short as
 * this.
 */
const CURRENT_WINDOW_US = 2000;
/** The interval over which the files that are older than all anchors are spread. */
const OLDEST_WINDOW_US = 1_000_000;

/** Every copy needs the times of the whole base, in which few states are new. */
const parsedTimes = new WeakMap<CommonState, CommonState['times']>();

/**
 * Returns a time for each copy. A file with new contents, or one that is newer than all anchors, gets
 * the current time, and so is newer than the ignored outputs of a build too.
 */
export function planTimes(copies: readonly TimedCopy[], anchors: readonly Anchor[]): TimePlan {
  if (copies.length === 0) return { times: new Map(), unorderedNames: [] };
  const sorted = selectNear(copies, anchors).sort(compareAnchors);
  const times = matchAnchors(copies, sorted);
  const others = copies.filter(({ name }) => !times.has(name));
  const newestMs = sorted.at(-1)?.senderMs ?? -Infinity;
  const groups = groupByTime(others);
  const firstCurrent = groups.findIndex((group) =>
    group.some(({ senderMs, hasNewContents }) => hasNewContents || senderMs > newestMs),
  );

  const current = firstCurrent < 0 ? [] : groups.splice(firstCurrent);
  const stepUs = Math.max(1, Math.floor(CURRENT_WINDOW_US / (current.length + 1)));
  for (const [index, group] of current.entries()) {
    const ageUs = (current.length - index) * stepUs;
    for (const { name } of group) times.set(name, { type: 'current', ageUs });
  }

  const unorderedNames: string[] = [];
  for (const [next, gap] of groupByGap(groups, sorted)) {
    const { timesUs, fits } = fillGap(gap, sorted[next - 1], sorted[next]!);
    for (const [index, group] of gap.entries()) {
      for (const { name } of group) times.set(name, { type: 'absolute', timeUs: timesUs[index]! });
    }
    const files = fits ? [] : gap.flat().filter(({ isDirectory }) => !isDirectory);
    unorderedNames.push(...files.map(({ name }) => name));
  }
  return { times, unorderedNames };
}

/** Returns the anchors that can affect some copies. Of those that are older than all, only one can. */
function selectNear(copies: readonly TimedCopy[], anchors: readonly Anchor[]): Anchor[] {
  const oldestMs = copies.reduce((oldest, { senderMs }) => Math.min(oldest, senderMs), Infinity);
  const near: Anchor[] = [];
  let previous: Anchor | undefined;
  for (const anchor of anchors) {
    if (anchor.senderMs >= oldestMs) near.push(anchor);
    else if (!previous || compareAnchors(anchor, previous) >= 0) previous = anchor;
  }
  return previous ? [previous, ...near] : near;
}

function compareAnchors(one: Anchor, other: Anchor): number {
  return one.senderMs - other.senderMs || one.receiverMs - other.receiverMs;
}

/** Gives a file that has an anchor's time on the sender, as after a rename, that anchor's time. */
function matchAnchors(
  copies: readonly TimedCopy[],
  anchors: readonly Anchor[],
): Map<string, NewTime> {
  const byTime = new Map(anchors.map((anchor) => [anchor.senderMs, anchor]));
  const byName = new Map(anchors.map((anchor) => [anchor.name, anchor]));
  const times = new Map<string, NewTime>();
  for (const { name, senderMs, hasNewContents } of copies) {
    const own = byName.get(name);
    const anchor = own?.senderMs === senderMs ? own : byTime.get(senderMs);
    if (anchor && !hasNewContents) times.set(name, { type: 'anchor', name: anchor.name });
  }
  return times;
}

/** Groups the copies that have the same time, oldest first. */
function groupByTime(copies: readonly TimedCopy[]): TimedCopy[][] {
  const sorted = copies.toSorted((a, b) => a.senderMs - b.senderMs);
  return [...Map.groupBy(sorted, ({ senderMs }) => senderMs).values()];
}

/** Returns the groups that belong before each anchor, by its index. Both lists must be sorted. */
function groupByGap(
  groups: readonly TimedCopy[][],
  anchors: readonly Anchor[],
): Map<number, TimedCopy[][]> {
  const gaps = new Map<number, TimedCopy[][]>();
  let next = 0;
  for (const group of groups) {
    while (anchors[next]!.senderMs < group[0]!.senderMs) next += 1;
    gaps.getOrInsert(next, []).push(group);
  }
  return gaps;
}

/** Returns ascending times between two anchors: the sender's own if they fit, or else evenly spaced ones. */
function fillGap(
  groups: readonly TimedCopy[][],
  before: Anchor | undefined,
  after: Anchor,
): { timesUs: number[]; fits: boolean } {
  const upperUs = toMicroseconds(after.receiverMs);
  const lowerUs = before ? toMicroseconds(before.receiverMs) : -1;
  const ownUs = groups.map(([first]) => toMicroseconds(first!.senderMs));
  const isAscending = [...ownUs, upperUs].every((us, at) => us > (ownUs[at - 1] ?? lowerUs));
  if (isAscending) return { timesUs: ownUs, fits: true };

  const startUs = before ? lowerUs : Math.max(upperUs - OLDEST_WINDOW_US, -1);
  const stepUs = Math.floor((upperUs - startUs) / (groups.length + 1));
  // Anchors that are equal or reversed on the receiver have no order that could be kept.
  const fits = stepUs > 0 || upperUs <= startUs;
  return { timesUs: groups.map((_, at) => startUs + (at + 1) * Math.max(stepUs, 1)), fits };
}

function toMicroseconds(ms: number): number {
  return Math.round(ms * 1000);
}

/**
 * Returns the files and directories of the base that can serve as anchors.
 *
 * @param senderNowMs A file that is dated later is left out, or every new file would count as old.
 * @param findReceived Returns the receiver's current entry.
 */
export function listAnchors(
  base: Base,
  sender: 'local' | 'remote',
  senderNowMs: number,
  findReceived: (name: string) => Entry | undefined,
): Anchor[] {
  const anchors: Anchor[] = [];
  for (const [name, state] of base.common) {
    const times = findTimes(state);
    if (!times) continue;
    const [senderMs, receiverMs] = sender === 'local' ? times : [times[1], times[0]];
    const entry = findReceived(name);
    const isIntact =
      (entry?.kind === 'file' || entry?.kind === 'directory') && entry.mtimeMs === receiverMs;
    if (isIntact && senderMs <= senderNowMs) anchors.push({ name, senderMs, receiverMs });
  }
  return anchors;
}

/** Returns the local and the remote modification time that a base has recorded, if it has both. */
export function findTimes(state: CommonState): CommonState['times'] {
  return parsedTimes.getOrInsertComputed(state, parseTimes);
}

function parseTimes(state: CommonState): CommonState['times'] {
  const { digest, localVersion, remoteVersion } = state;
  if (!isFileDigest(digest)) return state.times;
  if (localVersion === undefined || remoteVersion === undefined) return undefined;
  const local = parseFileVersion('node', localVersion);
  return [local.mtimeMs, parseFileVersion('find', remoteVersion).mtimeMs];
}

/** Returns the copy of a directory that has been listed with its time. */
export function toDirectoryCopy({ name, mtimeMs }: DirectoryEntry): TimedCopy {
  return { name, senderMs: mtimeMs!, hasNewContents: false, isDirectory: true };
}

/** Returns the failure to report if a plan cannot keep the order of some files. */
export function describeUnordered({ unorderedNames }: TimePlan): string | undefined {
  if (unorderedNames.length === 0) return undefined;
  return `cannot keep the order of modification times for ${formatNames(unorderedNames)}; touch those files`;
}
