/**
 * The local record of a workspace. It is kept locally, because the node is not trusted. Losing it is
 * safe: files that differ then conflict.
 */
import { closeSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { lockFile } from '../os/blocking-calls.ts';
import { randomName } from '../os/random-name.ts';
import { listNames, readText } from '../os/read-files.ts';
import { updateFile } from '../os/write-files.ts';
import {
  type Base,
  type BaseUpdate,
  parseBase,
  serializeBase,
  updateBase,
} from '../project/base.ts';
import type { Include } from './project-record.ts';
import { locateWorkspaceRecord } from './state-paths.ts';

/** The record of one workspace. */
export interface SyncRecord {
  /** The local directory of the record. */
  readonly directory: string;
  base: Base;
  /** The files that git tracks although they match an ignore rule. */
  forcedNames: readonly string[];
  /** The project's included paths at the last upload, and those whose size the user has been told. */
  includes: readonly Include[];
  announcedIncludes: readonly Include[];
  /**
   * All paths that have ever been included in this workspace. Their files may exist nowhere else.
   */
  everIncludedNames: readonly string[];
  /** The workspace's last `openedSeconds` and `marker`. */
  openedSeconds: number;
  marker: string;
  /** Whether the workspace has gone back to an earlier state, and has not been fetched since. */
  isRestored: boolean;
  /** The number of started commands whose results have not been fetched. */
  pendingCommandCount: number;
  /** Whether the last fetch has left changes on the node, because a file was being written. */
  hasDeferredChanges: boolean;
  /** The ignored paths on the node that the user has been told about. */
  reportedPaths: readonly string[];
  /** The node's time when those paths were last checked for changes. */
  reportedSeconds: number;
  /** The directory of the latest conflict, or an empty string. */
  lastConflict: string;
}

const emptyRecord: Omit<SyncRecord, 'directory' | 'base'> = {
  forcedNames: [],
  includes: [],
  announcedIncludes: [],
  everIncludedNames: [],
  openedSeconds: 0,
  marker: '',
  isRestored: false,
  pendingCommandCount: 0,
  hasDeferredChanges: false,
  reportedPaths: [],
  reportedSeconds: 0,
  lastConflict: '',
};

/**
 * The base that was last read or written. It is large and often unchanged, so it has a file of its own,
 * which gets a new name with each change.
 */
let lastBase:
  | { readonly directory: string; readonly name: string; readonly base: Base }
  | undefined;

/** Calls `use` with the record of the workspace that has this lock file. The record is locked meanwhile. */
export async function withSyncRecord<Value>(
  lockPath: string,
  use: (record: SyncRecord) => Promise<Value>,
): Promise<Value> {
  const directory = locateWorkspaceRecord(lockPath);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  // The node's lock would not do, because it ends with the connection.
  const lock = openSync(directory, 'r');
  try {
    lockFile(lock, 'exclusive', directory);
    const { baseName, ...stored } = JSON.parse(readText(`${directory}/record`) ?? '{}');
    const base = baseName ? loadBase(directory, baseName) : parseBase(stored.base);
    return await use({ ...emptyRecord, ...stored, directory, base });
  } finally {
    closeSync(lock);
  }
}

/** Updates the record's base, without saving it. */
export function applyUpdates(record: SyncRecord, updates: readonly BaseUpdate[]): void {
  record.base = updateBase(record.base, updates);
}

/** Replaces the stored record durably. */
export function saveRecord({ directory, base, ...rest }: SyncRecord): void {
  const baseName = saveBase(directory, base);
  updateFile(`${directory}/record`, JSON.stringify({ ...rest, baseName }), 0o600);
  for (const name of listNames(directory)) {
    if (name.startsWith('base.') && name !== baseName) rmSync(`${directory}/${name}`);
  }
}

function loadBase(directory: string, name: string): Base {
  if (lastBase?.directory === directory && lastBase.name === name) return lastBase.base;
  const base = parseBase(JSON.parse(readText(`${directory}/${name}`) ?? '{}'));
  lastBase = { directory, name, base };
  return base;
}

/** Returns the name of a file that has a base, and writes one if necessary. */
function saveBase(directory: string, base: Base): string {
  if (lastBase?.directory === directory && lastBase.base === base) return lastBase.name;
  const name = `base.${randomName(8)}`;
  updateFile(`${directory}/${name}`, JSON.stringify(serializeBase(base)), 0o600);
  lastBase = { directory, name, base };
  return name;
}
