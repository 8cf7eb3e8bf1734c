/**
 * The local record of a workspace. It is kept locally, because the node is not trusted.
 * `record-format.ts` defines how it is stored.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { acquireLock } from '../../os/blocking-calls.ts';
import { randomName } from '../../os/random-name.ts';
import { listNames } from '../../os/read-files.ts';
import { removeKnownEntries } from '../../os/write-files.ts';
import {
  type Base,
  type BaseUpdate,
  parseBase,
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
 * The base that was last read or written. It is large and often unchanged, so it has a file of its own,
 * which gets a new name with each change.
 */
let lastBase:
  | { readonly directory: string; readonly name: string; readonly base: Base }
  | undefined;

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
  const baseName = saveBase(directory, base);
  workspaceFormat.write(`${directory}/record`, { ...state, baseName });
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
  if (!stored) return { ...emptyState, directory, base: parseBase() };
  if ('base' in stored) return { ...stored, directory };
  const { baseName, ...state } = stored;
  return { ...state, directory, base: loadBase(directory, baseName) };
}

function loadBase(directory: string, name: string): Base {
  if (lastBase?.directory === directory && lastBase.name === name) return lastBase.base;
  const base = parseBase(baseFormat.readRequired(`${directory}/${name}`));
  lastBase = { directory, name, base };
  return base;
}

/** Returns the name of a file that has a base, and writes one if necessary. */
function saveBase(directory: string, base: Base): string {
  if (lastBase?.directory === directory && lastBase.base === base) return lastBase.name;
  const name = `base.${randomName(8)}`;
  baseFormat.write(`${directory}/${name}`, serializeBase(base));
  lastBase = { directory, name, base };
  return name;
}
