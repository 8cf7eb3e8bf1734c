/** Finds the results that are being written, so that a fetch does not take them for complete. */
import { closeSync, constants, lstatSync, openSync } from 'node:fs';
import { orUndefined } from '../../core/result.ts';
import { randomName } from '../../os/random-name.ts';
import { listNames, listNumericNames, readLink, readText } from '../../os/read-files.ts';
import type { Entry } from '../../project/files/entry.ts';
import { readEntry } from '../../project/files/listing.ts';
import { matchWriters, parseWritableInodes, type Writer } from '../../project/files/writers.ts';

/**
 * Gives each file that is open for writing a version that never recurs, so that it is fetched again.
 * A write to a memory map need not change a file's times.
 */
export function markOpenFiles(root: string, entries: readonly Entry[]): Entry[] {
  const openNames = findOpenNames(root, entries);
  const suffix = ` open ${randomName(8)}`;
  return entries.map((entry) =>
    openNames.has(entry.name) ? { ...entry, version: entry.version + suffix } : entry,
  );
}

/** Returns the names of those files that have changed since they were listed, or are open for writing. */
export function listChanging(root: string, files: readonly Entry[]): string[] {
  // This comes first, so that a writer which closes its file meanwhile has changed the version.
  const openNames = findOpenNames(root, files);
  const isChanging = ({ name, version }: Entry): boolean =>
    openNames.has(name) || readVersion(root, name) !== version;
  return files.filter(isChanging).map(({ name }) => name);
}

/** Returns the names of those entries that this node's processes now have open or mapped for writing. */
function findOpenNames(root: string, entries: readonly Entry[]): Set<string> {
  const names = entries.filter(({ kind }) => kind === 'file').map(({ name }) => name);
  const { openNames, candidates, procFiles } = matchWriters(root, listWriters(), names);
  const inodes = parseWritableInodes(procFiles.map((file) => readText(`/proc/${file}`)).join(''));
  const aliased = candidates.filter((name) => inodes.has(readInode(`${root}/${name}`) ?? ''));
  return new Set([...openNames, ...aliased]);
}

function listWriters(): Writer[] {
  const links = listNumericNames('/proc')
    .flatMap((pid) => [`${pid}/fd`, `${pid}/map_files`])
    .flatMap((directory) => listNames(`/proc/${directory}`).map((name) => `${directory}/${name}`));
  return links.flatMap((link) => {
    const path = readLink(`/proc/${link}`);
    // The link's mode shows how the file was opened.
    const mode = orUndefined(() => lstatSync(`/proc/${link}`).mode) ?? 0;
    return path && mode & constants.S_IWUSR ? { link, path } : [];
  });
}

function readInode(path: string): string | undefined {
  return orUndefined(() => String(lstatSync(path, { bigint: true }).ino));
}

/** Returns a file's current version. On NFS, only opening it refreshes the cached attributes. */
function readVersion(root: string, name: string): string | undefined {
  return orUndefined(() => {
    closeSync(openSync(`${root}/${name}`, constants.O_RDONLY | constants.O_NONBLOCK));
    return readEntry(root, name)?.version;
  });
}
