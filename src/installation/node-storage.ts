/**
 * Names the storage in which a node keeps files for a caller. Each is a directory
 * `$XDG_DATA_HOME/dsh-storage/HOSTNAME/ID` on the node, because nodes may share their home. It holds:
 *
 *     files        the data
 *     origin       a symbolic link that tells a person which path the data belongs to
 *     lock.RANDOM  locked by each command that uses the data. A recreated storage gets another name
 *
 * The scripts in packaging/host create and delete it. The storage of `--node-dir` is mounted. That of
 * `--sync` is called a workspace, and has `dsh-workspaces` in place of `dsh-storage`.
 */
import { hostname } from 'node:os';
import { formatSuggestion } from '../core/text/shell-command.ts';
import { readMachineId } from './membership.ts';
import { isWithin } from '../core/text/path.ts';

/**
 * Returns whether a --node-dir gets storage on a node that lacks it: only if it is below the working
 * directory. `workingDirectory` is empty if it is unknown.
 */
export function mayHaveStorage(path: string, workingDirectory: string): boolean {
  return workingDirectory !== '' && path !== workingDirectory && isWithin(path, workingDirectory);
}

/** Returns the ID of this caller's storage for an absolute local path, or a project's ID. */
export function deriveStorageId(path: string): string {
  const { createHash } = process.getBuiltinModule('node:crypto');
  // Clones share a machine ID, and unrelated laptops may share a name.
  const key = JSON.stringify([readMachineId(), hostname(), process.getuid!(), path]);
  return createHash('sha256').update(key).digest('hex').slice(0, 16);
}

/** Returns the advice on how to delete the storage that `HOST:DIR` names. */
export function describeRemoval(name: string): string {
  return `to delete it, run ${formatSuggestion(['dshctl', 'clean', name])}`;
}

/** Returns whether a path on a node has the form of a workspace. */
export function isWorkspace(directory: string): boolean {
  return /^\/.*\/dsh-workspaces\/[^/]+\/[0-9a-f]{16}$/.test(directory);
}

/**
 * Captures the parts of `DESTINATION:DIRECTORY`. The destination ends at the first colon before an
 * absolute path, so it may be an ssh:// URL.
 */
const STORAGE_NAME = /^([^-].*?):(?=\/[^/])(.*\/dsh-(?:storage|workspaces)\/[^/]+\/[0-9a-f]{16})$/;

/** Parses `DESTINATION:DIRECTORY`. Returns undefined unless DIRECTORY has the form of a storage. */
export function parseStorageName(
  name: string,
): { destination: string; directory: string } | undefined {
  const match = STORAGE_NAME.exec(name);
  return match ? { destination: match[1]!, directory: match[2]! } : undefined;
}
