/** Finds what a job has done to its snapshot. Nothing that the node reports is trusted. */
import { basename, dirname } from 'node:path';
import * as v from 'valibot';
import { isDisposable, MARKER_NAMES } from '../../project/copy/disposable.ts';
import {
  type Base,
  forgetNames,
  parseBase,
  type StoredBase,
  updateBase,
} from '../../project/files/base.ts';
import { DIRECTORY_DIGEST } from '../../project/files/digest.ts';
import { type Entry, parseEntry, storedEntrySchema } from '../../project/files/entry.ts';
import { findLinkProblem } from '../../project/files/fetchable.ts';
import { readLocalEntry } from '../../project/files/listing.ts';
import { isBytecode, listAllAncestors, listAncestors } from '../../project/files/names.ts';
import type { Source } from '../../project/receive/receive.ts';
import { receiveFiles } from '../../project/files/rsync.ts';
import { readLocalDigest, settleDownloads } from '../../project/receive/target.ts';
import { type HandoverRecord, type SubmittedFile, UNSETTLED_DIGEST } from './record-format.ts';
import type { HandoverSession } from './session.ts';

/** A job's results, and the way to fetch them. */
export interface JobResults extends Omit<Source, 'changes' | 'removals'> {
  /** The results, and the directories that lead to them. */
  readonly entries: readonly Entry[];
  /** The submitted files that the job has removed. */
  readonly removedNames: readonly string[];
  /**
   * The links that cannot be fetched, each with the reason. `entries` omits them, so an earlier
   * result of that name is removed.
   */
  readonly skippedLinks: ReadonlyMap<string, string>;
  /** One of those that is a result. */
  readonly lostLink: string | undefined;
}

const digestsSchema = v.array(v.tuple([v.string(), v.string()]));

/**
 * Lists the files that a job has created or changed.
 *
 * @throws If the snapshot is unreadable or missing, as on a disk that is not mounted.
 */
export async function listResults(
  session: HandoverSession,
  { root: project, directory: root, submitted }: HandoverRecord,
): Promise<JobResults> {
  const readDigests = async (names: readonly string[]) =>
    v.parse(digestsSchema, await session.call('hash', root, names));
  const listChanging = async (files: readonly Entry[]) =>
    v.parse(v.array(v.string()), await session.call('listChanging', root, files));

  const entries = await listSnapshot(session, root);
  const touched = listTouched(entries, submitted);
  const digests = new Map(touched.length > 0 ? await readDigests(touched) : []);
  const results = selectResults(entries, submitted, digests);
  const skippedLinks = listSkippedLinks(root, results);
  return {
    root,
    entries: results.filter((entry) => !skippedLinks.has(entry.name)),
    skippedLinks,
    lostLink: findLostLink(results, skippedLinks),
    removedNames: listRemoved(entries, submitted),
    lister: 'node',
    download: (names, to, bases) =>
      receiveFiles(session.peer, { names, from: root, to }, { bases }),
    findOriginal(name) {
      const digest = submitted.find((each) => each.name === name)?.digest;
      return digest && readLocalDigest(project, name) === digest ? `${project}/${name}` : undefined;
    },
    readDigests,
    listChanging,
  };
}

async function listSnapshot(session: HandoverSession, directory: string): Promise<Entry[]> {
  const entries = v.parse(v.array(storedEntrySchema), await session.call('list', directory));
  const top = entries.find(({ name }) => name === '.');
  if (top?.kind === 'directory') return entries.map((entry) => parseEntry('node', entry));
  throw new Error(`${directory} is ${top ? 'unreadable' : 'missing'} on ${session.node}`);
}

/** Returns the submitted files that have a new version but their old size, and so may be unchanged. */
export function listTouched(
  entries: readonly Entry[],
  submitted: readonly SubmittedFile[],
): string[] {
  const versions = new Map(submitted.map(({ name, version }) => [name, version]));
  const isTouched = ({ name, kind, size, version }: Entry): boolean => {
    const original = versions.get(name);
    return kind === 'file' && original !== version && original?.startsWith(`${size} `) === true;
  };
  return entries.filter(isTouched).map(({ name }) => name);
}

/**
 * Returns the entries that differ from the submitted ones, and their directories. This depends only
 * on the snapshot's current state, so earlier fetches do not affect what counts as a result.
 *
 * @param digests The current digests of the files that `listTouched` has returned.
 */
export function selectResults(
  entries: readonly Entry[],
  submitted: readonly SubmittedFile[],
  digests: ReadonlyMap<string, string>,
): Entry[] {
  const originals = new Map(submitted.map((each) => [each.name, each]));
  const isResult = ({ name, kind, version }: Entry): boolean => {
    const original = originals.get(name);
    // An unreadable directory has the same version as a readable one.
    if (!original || kind === 'other') return true;
    if (original.digest === UNSETTLED_DIGEST) return false;
    return original.version !== version && original.digest !== digests.get(name);
  };
  const parents = listAllAncestors(entries.filter(isResult).map(({ name }) => name));
  return entries.filter((entry) => isResult(entry) || parents.has(entry.name));
}

function listSkippedLinks(root: string, entries: readonly Entry[]): Map<string, string> {
  const reasons = new Map<string, string>();
  for (const entry of entries) {
    const reason = findLinkProblem(root, entry);
    if (reason) reasons.set(entry.name, reason);
  }
  return reasons;
}

/** Matches the target of the link that wandb puts into each run's directory. */
const CACHED_LOG_PATTERN = /\/\.cache\/.*\.log$/;

/** Returns a skipped link that is a result. Those of a virtualenv or a cache are not. */
function findLostLink(
  entries: readonly Entry[],
  skippedLinks: ReadonlyMap<string, string>,
): string | undefined {
  const markers = entries.filter(({ name }) => MARKER_NAMES.includes(basename(name)));
  const marked = new Set(markers.map(({ name }) => dirname(name)));
  return entries
    .filter((entry) => entry.kind === 'link' && !CACHED_LOG_PATTERN.test(entry.text))
    .map(({ name }) => name)
    .find((name) => skippedLinks.has(name) && !isDisposable(name, (each) => marked.has(each)));
}

/** Returns the submitted files that are gone. A listing omits bytecode, and unreadable directories' contents. */
export function listRemoved(
  entries: readonly Entry[],
  submitted: readonly SubmittedFile[],
): string[] {
  const kinds = new Map(entries.map(({ name, kind }) => [name, kind]));
  return submitted
    .filter(({ name, version }) => version !== '' && !kinds.has(name) && !isBytecode(name))
    .map(({ name }) => name)
    .filter((name) => listAncestors(name).every((each) => kinds.get(each) !== 'other'));
}

/**
 * Returns the base of a results directory. Nothing is ever uploaded from it, so a result that the user
 * has deleted is fetched again, and one that the user has edited outlives its removal by the job.
 *
 * @param entries The job's current results.
 */
export function loadBase(
  path: string,
  stored: StoredBase | undefined,
  entries: readonly Entry[],
): { readonly base: Base; readonly keptNames: readonly string[] } {
  const settled = settleDownloads(path, parseBase(stored));
  const remoteNames = new Set(entries.map(({ name }) => name));
  const deletedNames: string[] = [];
  const keptNames: string[] = [];
  for (const [name, { digest }] of settled.common) {
    const local = readLocalEntry(path, name);
    if (!local || (local.kind === 'directory') !== (digest === DIRECTORY_DIGEST)) {
      deletedNames.push(name);
    } else if (!remoteNames.has(name) && readLocalDigest(path, name) !== digest) {
      keptNames.push(name);
    }
  }
  return { base: updateBase(settled, forgetNames([...deletedNames, ...keptNames])), keptNames };
}
