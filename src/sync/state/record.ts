/**
 * The local record of a workspace. It is kept locally, because the node is not trusted.
 * `record-format.ts` defines how it is stored.
 *
 * The base has a file of its own, and the record holds the difference from that, until too many
 * names have changed. What applies to all nodes is in `src/project/copy/project-record.ts`: the
 * conflicts that the next command must mention, the hosts with builds, and each host's undecided
 * results.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { acquireLock } from '../../os/blocking-calls.ts';
import { randomName } from '../../os/random-name.ts';
import { listNames } from '../../os/read-files.ts';
import { removeKnownEntries } from '../../os/write-files.ts';
import {
  type Base,
  type BaseDifference,
  type BaseUpdate,
  diffBases,
  parseBase,
  patchBase,
  serializeBase,
  updateBase,
} from '../../project/files/base.ts';
import {
  BASE_NAME,
  baseFormat,
  emptyState,
  workspaceFormat,
  type WorkspaceState,
} from './record-format.ts';
import { Recent } from './recent.ts';
import { locateWorkspaceRecord } from './state-paths.ts';

/** The record of one workspace. */
export interface SyncRecord extends WorkspaceState {
  /** The local directory of the record. */
  readonly directory: string;
  base: Base;
  /** The files that fetches have created. Present only until `migration.ts` has finished its work. */
  resultNames?: ReadonlySet<string> | undefined;
}

/**
 * A base, and its stored form. A base is large and changes little, so it has a file of its own, and
 * the record has the difference from that. The file gets a new name whenever it is written.
 */
interface SavedBase {
  readonly base: Base;
  readonly baseName: string;
  /** What the file has. */
  readonly original: Base;
  readonly difference: BaseDifference | undefined;
}

/** The most names in a difference. Every command reads and writes it several times. */
const DIFFERENCE_NAMES_MAX = 200;

/** The base that was last read or written, for each record's directory. */
const savedBases = new Recent<SavedBase>();

/**
 * Calls `use` with the record of the workspace that has this lock file. The record is locked meanwhile.
 *
 * @throws If the record exists but cannot be read.
 */
export async function withSyncRecord<Value>(
  lockPath: string,
  use: (record: SyncRecord) => Promise<Value>,
): Promise<Value> {
  const directory = locateWorkspaceRecord(lockPath);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  // The node's lock would not do, because it ends with the connection.
  using _lock = acquireLock(directory);
  return await use(loadRecord(directory));
}

/** Updates the record's base, without saving it. */
export function applyUpdates(record: SyncRecord, updates: readonly BaseUpdate[]): void {
  record.base = updateBase(record.base, updates);
}

/** Replaces the stored record durably. */
export function saveRecord({ directory, base, ...state }: SyncRecord): void {
  const { baseName, difference } = saveBase(directory, base);
  workspaceFormat.write(`${directory}/record`, { ...state, baseName, difference });
  for (const name of listNames(directory)) {
    if (BASE_NAME.test(name) && name !== baseName) rmSync(`${directory}/${name}`);
  }
}

/** Deletes a locked record. */
export function removeRecord({ directory }: SyncRecord): void {
  // A record without its base would count as damaged.
  rmSync(`${directory}/record`, { force: true });
  removeKnownEntries(directory, new RegExp(`^(?:record|unfetched)$|${BASE_NAME.source}`));
}

function loadRecord(directory: string): SyncRecord {
  const stored = workspaceFormat.read(`${directory}/record`);
  if (!stored || 'base' in stored) savedBases.delete(directory);
  if (!stored) return { ...emptyState, directory, base: parseBase() };
  if ('base' in stored) return { ...stored, directory };
  const { baseName, difference, ...state } = stored;
  return { ...state, directory, base: loadBase(directory, baseName, difference) };
}

function loadBase(directory: string, baseName: string, difference?: BaseDifference): Base {
  const saved = savedBases.get(directory);
  const isSameFile = saved?.baseName === baseName;
  if (isSameFile && JSON.stringify(saved.difference) === JSON.stringify(difference)) {
    return saved.base;
  }
  const original = isSameFile
    ? saved.original
    : parseBase(baseFormat.readRequired(`${directory}/${baseName}`));
  const base = difference ? patchBase(original, difference) : original;
  return savedBases.set(directory, { base, baseName, original, difference }).base;
}

/** Returns the stored form of a base, and writes a new file if it has changed much. */
function saveBase(directory: string, base: Base): SavedBase {
  const saved = savedBases.get(directory);
  if (saved?.base === base) return saved;
  const difference = saved && diffBases(saved.original, base);
  if (difference && Object.values(difference).flat().length <= DIFFERENCE_NAMES_MAX) {
    return savedBases.set(directory, { ...saved, base, difference });
  }
  const baseName = `base.${randomName(8)}`;
  baseFormat.write(`${directory}/${baseName}`, serializeBase(base));
  return savedBases.set(directory, { base, baseName, original: base, difference: undefined });
}
