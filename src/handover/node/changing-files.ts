/** Finds the results that are being written, so that a fetch does not take them for complete. */
import { closeSync, constants, lstatSync, openSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import { randomName } from '../../os/random-name.ts';
import { listNames, listNumericNames, readLink } from '../../os/read-files.ts';
import { type Entry, readEntry } from '../../project/listing.ts';

/**
 * Gives each file that is open for writing a version that never recurs, so that it is fetched again.
 * A write to a memory map need not change a file's times.
 */
export function markOpenFiles(root: string, entries: readonly Entry[]): Entry[] {
  const isOpen = inspectWriters(root);
  const suffix = ` open ${randomName(8)}`;
  return entries.map((entry) =>
    entry.kind === 'file' && isOpen(entry.name)
      ? { ...entry, version: entry.version + suffix }
      : entry,
  );
}

/** Returns the names of those files that have changed since they were listed, or are open for writing. */
export function listChanging(root: string, files: readonly Entry[]): string[] {
  // This comes first, so that a writer which closes its file meanwhile has changed the version.
  const isOpen = inspectWriters(root);
  const isChanging = ({ name, version }: Entry): boolean =>
    isOpen(name) || readVersion(root, name) !== version;
  return files.filter(isChanging).map(({ name }) => name);
}

/** Returns a test for the files below `root` that this node's processes now have open or mapped for writing. */
function inspectWriters(root: string): (name: string) => boolean {
  const links = listNumericNames('/proc')
    .flatMap((pid) => [`/proc/${pid}/fd`, `/proc/${pid}/map_files`])
    .flatMap((directory) => listNames(directory).map((name) => `${directory}/${name}`));
  // Comparing base names first keeps `stat` away from unrelated files, whose mounts may be dead.
  const writersByBaseName = new Map<string, { link: string; path: string }[]>();
  for (const link of links) {
    const path = readLink(link);
    // The link's mode shows how the file was opened.
    const mode = orUndefined(() => lstatSync(link).mode) ?? 0;
    if (!path || !(mode & constants.S_IWUSR)) continue;
    const writers = writersByBaseName.get(basename(path)) ?? [];
    writers.push({ link, path });
    writersByBaseName.set(basename(path), writers);
  }

  return (name) => {
    const file = `${root}/${name}`;
    const writers = writersByBaseName.get(basename(name)) ?? [];
    // A writer in a container may know the file by another path.
    return writers.some(({ link, path }) => path === file || isSameFile(link, file));
  };
}

function isSameFile(path: string, otherPath: string): boolean {
  const [one, other] = [path, otherPath].map((each) => orUndefined(() => statSync(each)));
  return one !== undefined && one.dev === other?.dev && one.ino === other.ino;
}

/** Returns a file's current version. On NFS, only opening it refreshes the cached attributes. */
function readVersion(root: string, name: string): string | undefined {
  return orUndefined(() => {
    closeSync(openSync(`${root}/${name}`, constants.O_RDONLY | constants.O_NONBLOCK));
    return readEntry(root, name)?.version;
  });
}
