/** Lists and deletes the storage on nodes (`node-storage.ts`) for `dshctl clean`. Needs no cluster. */
import { parseJobId } from '../../core/detached/job-id.ts';
import { resolve } from 'node:path';
import { cleanText } from '../../core/text/clean-text.ts';
import { buildHostScript } from '../../installation/installation.ts';
import { describeRemoval, isWorkspace, parseStorageName } from '../../installation/node-storage.ts';
import { listUsedHosts, removeUsedHost, type UsedHost } from '../../installation/used-hosts.ts';
import { printLines } from '../../cli/output.ts';
import { findLastRoot, findProject } from '../../project/copy/identity.ts';
import { findRepository } from '../../project/copy/root.ts';
import { findRealPath } from '../../project/files/listing.ts';
import { openFilteredLogin } from '../../ssh/filtered-login.ts';
import { failureReason, type Host, runOnHost } from '../../ssh/remote-command.ts';
import { type RemoteShell, splitRemoteShellCommand } from '../../ssh/shell-options.ts';
import { findWorkspaceObstacle, removeWorkspace, type StorageRemoval } from '../../sync/removal.ts';
import type { Inspection, Removal, StoredItem } from './stored-item.ts';

type Storage = NonNullable<UsedHost['storage']>;

/** A storage, and how to reach it. */
interface Location {
  readonly name: string;
  readonly directory: string;
  readonly host: Host;
  readonly shell: RemoteShell;
  readonly records: readonly UsedHost[];
  /** The local path of --node-dir, or the ID of a workspace's project, if there is a record. */
  readonly source: string | undefined;
}

/** The time limit for a deletion. It is long, because there may be millions of files. */
const TIMEOUT_MS = 3_600_000;

/** Returns whether an argument of `dshctl clean` means storage rather than a job. */
export function isStorageName(argument: string): boolean {
  return argument.includes(':') && !parseJobId(argument);
}

/** Returns each storage that this machine has used. That of --node-dir is deleted only by name. */
export function listStorage(isForced: boolean): StoredItem[] {
  const names = listUsedHosts().flatMap(({ destination, storage }) =>
    storage ? `${destination}:${storage.directory}` : [],
  );
  return [...new Set(names.sort())].map((name) => {
    const item = openStorage(name, isForced);
    const lines = [`kept ${name}; ${describeRemoval(name)}`];
    return item.kind === 'workspace'
      ? item
      : { ...item, remove: () => ({ isDeleted: false, lines }) };
  });
}

/**
 * Returns the storage that `HOST:DIR` names. DIR is its own directory, or else the project or the DIR
 * of --node-dir if that is unambiguous.
 */
export function openStorage(argument: string, isForced: boolean): StoredItem {
  const name = resolveStorageName(argument);
  return {
    kind: isWorkspace(parseStorageName(name)?.directory ?? '') ? 'workspace' : 'storage',
    name,
    inspect: () => inspectStorage(locateStorage(name)),
    remove: () => removeStorage(locateStorage(name), isForced),
  };
}

function locateStorage(name: string): Location {
  const parsed = parseStorageName(name);
  if (!parsed) throw new Error(`${name} is not dsh's storage; dshctl clean lists the valid names`);
  const { destination, directory } = parsed;
  const records = listUsedHosts().filter(
    (each) => each.destination === destination && each.storage?.directory === directory,
  );
  // $DSH_RSH comes first, because the way to the host may have changed.
  const recordedShell = process.env['DSH_RSH'] ? undefined : records[0]?.remoteShell;
  const host = { name: destination, destination, isLocal: false };
  const shell = { argv: recordedShell ?? splitRemoteShellCommand(), timeoutMs: TIMEOUT_MS };
  return { name, directory, host, shell, records, source: records[0]?.storage?.path };
}

async function inspectStorage(location: Location): Promise<Inspection> {
  const { name, directory, host, shell, source } = location;
  const output = await runStorageScript(location, 'measure_storage').catch((cause: Error) => {
    throw new Error(`cannot inspect ${name}: ${cause.message}`, { cause });
  });
  const [, kibibytes = 0, seconds = 0] = /^dsh-usage (\d+) (\d+)/m.exec(output) ?? [];
  const usage = { bytes: Number(kibibytes) * 1024, usedMs: Number(seconds) * 1000 };
  if (!isWorkspace(directory)) {
    return { ...usage, obstacle: `only the node has the files of ${source}` };
  }
  const obstacle = await findWorkspaceObstacle(
    await openFilteredLogin(host, shell),
    directory,
    source,
  );
  return { ...usage, obstacle: obstacle && obstacle + formatProjectHint(location) };
}

/** Names a workspace's project, because the advice about its files only works there. */
function formatProjectHint({ directory, source }: Location): string {
  const hasProject = isWorkspace(directory) && source !== undefined;
  return hasProject ? ` (the project is ${describeProject(source)})` : '';
}

/** Deletes a storage. Throws if it is in use or does not exist, or like `removeWorkspace`. */
async function removeStorage(location: Location, isForced: boolean): Promise<Removal> {
  const { name, directory, host, shell, records, source } = location;
  const removal = isWorkspace(directory)
    ? openFilteredLogin(host, shell).then((login) =>
        removeWorkspace(login, directory, source, isForced),
      )
    : removeMountedStorage(location);
  const { hasExisted, keptTrash } = await removal.catch((cause: Error) => {
    throw new Error(`cannot delete ${name}: ${cause.message}${formatProjectHint(location)}`, {
      cause,
    });
  });

  await Promise.all(records.map(removeUsedHost));
  if (!hasExisted) throw new Error(`${name} does not exist`);
  const kept = keptTrash ? [`kept the project's trash, ${keptTrash}`] : [];
  return { isDeleted: true, lines: [`deleted ${name}`, ...kept] };
}

async function removeMountedStorage(location: Location): Promise<StorageRemoval> {
  // A command's supervisor exits a moment after the command.
  const output = await runStorageScript(location, 'lock_storage 2\nremove_storage');
  return { hasExisted: /^dsh-deleted$/m.test(output) };
}

async function runStorageScript(
  { host, shell, directory }: Location,
  commands: string,
): Promise<string> {
  const script = `${buildHostScript(['remove-storage'], { storage: directory })}\n${commands}\n`;
  const result = await runOnHost(host, shell, 'exec sh -s', script);
  if (result.status !== 0) throw new Error(failureReason(result));
  return result.stdout;
}

/** Replaces the local path in `HOST:PATH` with the directory of its storage, if that is unambiguous. */
function resolveStorageName(argument: string): string {
  const matches = listUsedHosts().flatMap(({ destination, storage }) => {
    const prefix = `${destination}:`;
    if (!storage || !argument.startsWith(prefix) || argument === prefix) return [];
    const rank = rankStorage(storage, resolve(argument.slice(prefix.length)));
    return rank === undefined ? [] : [{ rank, name: prefix + storage.directory }];
  });
  const best = Math.min(...matches.map(({ rank }) => rank));
  const names = new Set(matches.filter(({ rank }) => rank === best).map(({ name }) => name));
  return names.size === 1 ? [...names][0]! : argument;
}

/** Returns how well a storage fits a local path, from 0 for the best, or undefined if it does not. */
function rankStorage(storage: Storage, path: string): number | undefined {
  if (!isWorkspace(storage.directory)) return storage.path === path ? 0 : undefined;
  const root = findProject(storage.path)?.root;
  const realPath = findRealPath(path);
  if (root !== undefined && root === realPath) return 0;
  if (root !== undefined && root === findRepository(realPath ?? '/')) return 2;
  return root === undefined && findLastRoot(storage.path) === path ? 1 : undefined;
}

/** Prints each storage that this machine has used, without contacting any node. */
export function printKeptStorage(): void {
  const lines = listUsedHosts().flatMap(({ destination, storage }) => {
    if (!storage) return [];
    const { path, directory } = storage;
    const kept = isWorkspace(directory)
      ? `workspace for ${describeProject(path)}`
      : `storage for ${path}`;
    return `kept the ${kept}; ${describeRemoval(`${destination}:${directory}`)}`;
  });
  for (const line of new Set(lines.sort())) printLines([cleanText(line, Infinity)]);
}

/** Prints each workspace for `dshctl uninstall`, which forgets them. */
export function printKeptWorkspaces(): void {
  for (const { destination, storage } of listUsedHosts()) {
    if (!storage || !isWorkspace(storage.directory)) continue;
    const line = `kept the workspace for ${describeProject(storage.path)} in ${destination}:${storage.directory}`;
    printLines([cleanText(line, Infinity)]);
  }
}

function describeProject(id: string): string {
  return findProject(id)?.root ?? `${findLastRoot(id)} (moved, deleted or replaced)`;
}
