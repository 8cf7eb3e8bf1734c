/**
 * The base of a three-way comparison: what a local directory and its remote copy last had in common.
 * It is the only state that a transfer keeps, and only `updateBase` changes it. This file touches no
 * filesystem.
 */
import * as v from 'valibot';
import { DIRECTORY_DIGEST } from './digest.ts';
import type { Entry } from './entry.ts';

/** The state of one pair of directories. Each map is keyed by a name relative to them. */
export interface Base {
  readonly common: ReadonlyMap<string, CommonState>;
  readonly rejected: ReadonlyMap<string, Rejection>;
  readonly pending: ReadonlyMap<string, PendingCopy>;
}

/** The contents that both sides last had, and each side's version while it had them, if that is known. */
export interface CommonState {
  readonly digest: string;
  readonly localVersion?: string | undefined;
  readonly remoteVersion?: string | undefined;
  /** A directory's modification time on each side, when they were last in order. */
  readonly times?: readonly [localMs: number, remoteMs: number] | undefined;
}

/** A remote change that has been reported to the user instead of being installed. */
export interface Rejection {
  /**
   * The rejected version, or undefined for a removal. The rejection ends when the remote file
   * changes again.
   */
  readonly remoteVersion?: string | undefined;
  /**
   * The reason for the rejection. After a `conflict` or a refusal, `directory` has a copy. What was
   * `skipped` cannot be copied.
   */
  readonly reason: 'conflict' | 'refused' | 'skipped';
  readonly directory?: string | undefined;
}

/** A copy that has begun. The process may be killed before or after it takes effect. */
export interface PendingCopy {
  readonly receiver: 'local' | 'remote';
  readonly digest: string;
  /** The version that is being downloaded. */
  readonly remoteVersion?: string | undefined;
}

/** A change to what is known about one name. It supersedes a pending copy of that name. */
export type BaseUpdate = { readonly name: string } & (
  | { readonly type: 'begin'; readonly copy: PendingCopy }
  /** The cancellation of a pending copy that has not taken effect. */
  | { readonly type: 'cancel' }
  | { readonly type: 'agree'; readonly state: CommonState }
  | { readonly type: 'reject'; readonly rejection: Rejection }
  /** The removal of a rejection that is out of date. */
  | { readonly type: 'expire' }
  /**
   * The removal of the name from the base. Afterward, a file of that name counts as new on
   * whichever side has it.
   */
  | { readonly type: 'forget' }
);

/** A base in a form that JSON can hold. */
export interface StoredBase {
  readonly common: readonly (readonly [string, CommonState])[];
  readonly rejected: readonly (readonly [string, Rejection])[];
  readonly pending: readonly (readonly [string, PendingCopy])[];
}

/** The changes to a stored base. `common` has only the changed names, and the other lists are complete. */
export interface BaseDifference extends StoredBase {
  readonly forgotten: readonly string[];
}

const optionalText = v.optional(v.string());

const storedLists = {
  common: listByName({
    digest: v.string(),
    localVersion: optionalText,
    remoteVersion: optionalText,
    times: v.optional(v.tuple([v.number(), v.number()])),
  }),
  rejected: listByName({
    remoteVersion: optionalText,
    reason: v.picklist(['conflict', 'refused', 'skipped']),
    directory: optionalText,
  }),
  pending: listByName({
    receiver: v.picklist(['local', 'remote']),
    digest: v.string(),
    remoteVersion: optionalText,
  }),
};

/** The schema of `StoredBase`. */
export const storedBaseSchema: v.GenericSchema<unknown, StoredBase> = v.object(storedLists);

/** The schema of `BaseDifference`. */
export const baseDifferenceSchema: v.GenericSchema<unknown, BaseDifference> = v.object({
  ...storedLists,
  forgotten: v.array(v.string()),
});

/** Returns the schema of a map from names to objects, in the form that JSON can hold. */
export function listByName<Entries extends v.ObjectEntries>(entries: Entries) {
  return v.array(v.tuple([v.string(), v.object(entries)]));
}

/** The differences between a remote listing and the base. */
export interface RemoteChanges {
  /** The new and changed entries. */
  readonly changes: readonly Entry[];
  /** The names that have disappeared. */
  readonly removals: readonly string[];
}

/** Returns the base after some updates, which apply in order. */
export function updateBase(base: Base, updates: readonly BaseUpdate[]): Base {
  if (updates.length === 0) return base;
  const changesCommon = updates.some(({ type }) => type === 'agree' || type === 'forget');
  const common = new Map(changesCommon ? base.common : []);
  const rejected = new Map(base.rejected);
  const pending = new Map(base.pending);
  for (const update of updates) {
    const { name } = update;
    pending.delete(name);
    switch (update.type) {
      case 'begin':
        pending.set(name, update.copy);
        break;
      case 'cancel':
        break;
      case 'agree':
        common.set(name, update.state);
        rejected.delete(name);
        break;
      case 'reject':
        rejected.set(name, update.rejection);
        break;
      case 'expire':
        rejected.delete(name);
        break;
      case 'forget':
        common.delete(name);
        rejected.delete(name);
        break;
    }
  }
  return { common: changesCommon ? common : base.common, rejected, pending };
}

/** Returns the update that records a directory on both sides. */
export function agreeOnDirectory(name: string, times?: CommonState['times']): BaseUpdate {
  const state = { digest: DIRECTORY_DIGEST, localVersion: '', remoteVersion: '', times };
  return { type: 'agree', name, state };
}

/** Returns the updates that forget some names. */
export function forgetNames(names: readonly string[]): BaseUpdate[] {
  return names.map((name) => ({ type: 'forget', name }));
}

/** Returns the kind that the rules of git see. They do not tell links from files. */
export function getKind({ digest }: CommonState): Entry['kind'] {
  return digest === DIRECTORY_DIGEST ? 'directory' : 'file';
}

/** Returns a name's rejection, if it is about the remote entry as it is now, or about its absence. */
export function findRejection(
  base: Base,
  name: string,
  remote: Entry | undefined,
): Rejection | undefined {
  const rejection = base.rejected.get(name);
  return rejection?.remoteVersion === remote?.version ? rejection : undefined;
}

/** Compares a remote listing, in which no name repeats, with the base. A rejected change is not returned again. */
export function findRemoteChanges(base: Base, entries: Iterable<Entry>): RemoteChanges {
  const changes: Entry[] = [];
  const knownNames: string[] = [];
  for (const entry of entries) {
    const { name, kind, version } = entry;
    const common = base.common.get(name);
    if (common) knownNames.push(name);
    // An unreadable directory may have the same version as a readable one.
    const isChanged = kind === 'other' || common?.remoteVersion !== version;
    if (isChanged && !findRejection(base, name, entry)) changes.push(entry);
  }
  if (knownNames.length === base.common.size) return { changes, removals: [] };
  const missing = new Set(base.common.keys()).difference(new Set(knownNames));
  const removals = [...missing].filter((name) => !findRejection(base, name, undefined));
  return { changes, removals };
}

/** Returns the base that `serializeBase` has stored, or an empty one. */
export function parseBase(stored?: StoredBase): Base {
  return {
    common: new Map(stored?.common),
    rejected: new Map(stored?.rejected),
    pending: new Map(stored?.pending),
  };
}

/** Returns a base in the form in which it is stored. */
export function serializeBase({ common, rejected, pending }: Base): StoredBase {
  return { common: [...common], rejected: [...rejected], pending: [...pending] };
}

/** Returns the difference from an earlier base, of which `updateBase` has made this one. */
export function diffBases(earlier: Base, { common, rejected, pending }: Base): BaseDifference {
  const changed: [string, CommonState][] = [];
  let addedCount = 0;
  for (const [name, state] of common) {
    const previous = earlier.common.get(name);
    if (previous !== state) changed.push([name, state]);
    if (!previous) addedCount += 1;
  }
  const hasAll = common.size - addedCount === earlier.common.size;
  const forgotten = hasAll ? [] : [...earlier.common.keys()].filter((name) => !common.has(name));
  return { common: changed, rejected: [...rejected], pending: [...pending], forgotten };
}

/** Returns the base that differs from an earlier one as `diffBases` has said. */
export function patchBase(earlier: Base, difference: BaseDifference): Base {
  const common = new Map([...earlier.common, ...difference.common]);
  for (const name of difference.forgotten) common.delete(name);
  return { ...parseBase({ ...difference, common: [] }), common };
}
