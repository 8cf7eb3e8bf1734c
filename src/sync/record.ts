/**
 * The local record of what a project and a workspace have in common. It is kept here, because the
 * node is not trusted. Losing it is safe: files that differ then conflict.
 *
 *     workspaces/KEY/record     a `SyncRecord`
 *     workspaces/KEY/removed    the trash: local files that a command has removed or shrunk
 *     conflicts/NAME            the results that could not be installed in the project
 */
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { homedir } from 'node:os';
import { getStateHome, HOME_STATE_DIRECTORY } from '../installation/private-directory.ts';
import { lockFile } from '../os/blocking-calls.ts';
import { readText } from '../os/read-files.ts';
import { updateFile } from '../os/write-files.ts';
import type { Delivery } from '../project/history.ts';
import { type Entry, hashValue, parseTimes } from '../project/listing.ts';

/** What is known about one name. */
export interface FileState {
  /** The node's version that has last been dealt with. Absent if the node had no such file. */
  readonly version?: string | undefined;
  /** The contents that both sides last had in common. */
  readonly digest?: string | undefined;
  /** The version of the local file while it had those contents. Absent if that is not known. */
  readonly localVersion?: string | undefined;
  /** Whether a fetch has created the local file, and so may remove it again. */
  readonly isCreated?: boolean;
  /** Set if git tracks the file although it matches an ignore rule. */
  readonly isForced?: boolean;
  /** The conflict directory to which `version` has gone, instead of the project. */
  readonly divertedTo?: string | undefined;
  /** Set if `version` cannot be fetched. */
  readonly isSkipped?: boolean;
  /** The contents that are being uploaded. The process may be killed before or after they arrive. */
  readonly pendingDigest?: string | undefined;
}

/** The record of one workspace. */
export interface SyncRecord {
  /** The local directory of the record. */
  readonly directory: string;
  readonly files: Map<string, FileState>;
  /** What a fetch is installing, until it has been merged into `files`. */
  deliveries: readonly Delivery[];
  /** The workspace's last `openedSeconds`. */
  openedSeconds: number;
  /** The ignored places on the node that the user has been told about. */
  ignoredPlaces: readonly string[];
  /** The directory of the latest conflict, or an empty string. */
  lastConflict: string;
}

/** The most that any filesystem rounds a timestamp by. */
const TIME_RESOLUTION_MS_MAX = 2000;

/** Calls `use` with the record of the workspace that has this lock file. The record is locked meanwhile. */
export async function withSyncRecord<Value>(
  lockPath: string,
  use: (record: SyncRecord) => Promise<Value>,
): Promise<Value> {
  const directory = `${locateState('workspaces')}/${hashValue(lockPath)}`;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  // The node's lock would not do, because it ends with the connection.
  const lock = openSync(directory, 'r');
  try {
    lockFile(lock, 'exclusive', directory);
    const stored = JSON.parse(readText(`${directory}/record`) ?? '{}');
    const empty = { deliveries: [], openedSeconds: 0, ignoredPlaces: [], lastConflict: '' };
    return await use({ ...empty, ...stored, directory, files: new Map(stored.files) });
  } finally {
    closeSync(lock);
  }
}

/** Returns the directory of all records, or that of all conflicts. */
export function locateState(kind: 'workspaces' | 'conflicts'): string {
  // These results exist nowhere else, so they must outlive the demo.
  const home = kind === 'conflicts' ? homedir() : getStateHome();
  return `${home}/${HOME_STATE_DIRECTORY}/${kind}`;
}

/** Replaces the stored record durably. */
export function saveRecord({ directory, files, ...rest }: SyncRecord): void {
  updateFile(`${directory}/record`, JSON.stringify({ ...rest, files: [...files] }), 0o600);
}

/** Returns the path of the workspace's local trash. It may not exist. */
export function locateTrash({ directory }: SyncRecord): string {
  return `${directory}/removed`;
}

/** Changes some of what is known about a name. */
export function updateState({ files }: SyncRecord, name: string, change: FileState): void {
  files.set(name, { ...files.get(name), ...change });
}

/** Returns a local file's version, unless another edit could follow without changing it. */
export function getStableVersion(entry: Entry): string | undefined {
  const { kind, version } = entry;
  if (kind !== 'file') return version;
  const { ctimeMs } = parseTimes(entry);
  const isAmbiguous = ctimeMs % 1000 === 0 && Date.now() - ctimeMs < TIME_RESOLUTION_MS_MAX;
  return isAmbiguous ? undefined : version;
}
