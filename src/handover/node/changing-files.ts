/** Finds the results that are being written, so that a fetch does not take them for complete. */
import { closeSync, constants, lstatSync, openSync } from 'node:fs';
import { orUndefined } from '../../core/result.ts';
import { randomName } from '../../os/random-name.ts';
import { listNames, listNumericNames, readLink } from '../../os/read-files.ts';
import { type Entry, readEntry } from '../../project/listing.ts';

/**
 * Gives each file that is open for writing a version that never recurs, so that it is fetched again.
 * A write to a memory map need not change a file's times.
 */
export function markOpenFiles(root: string, entries: readonly Entry[]): Entry[] {
  const openPaths = listOpenForWriting(root);
  const suffix = ` open ${randomName(8)}`;
  return entries.map((entry) =>
    entry.kind === 'file' && openPaths.has(`${root}/${entry.name}`)
      ? { ...entry, version: entry.version + suffix }
      : entry,
  );
}

/** Returns the names of those files that have changed since they were listed, or are open for writing. */
export function listChanging(root: string, files: readonly Entry[]): string[] {
  // This comes first, so that a writer which closes its file meanwhile has changed the version.
  const openPaths = listOpenForWriting(root);
  const isChanging = ({ name, version }: Entry): boolean =>
    openPaths.has(`${root}/${name}`) || readVersion(root, name) !== version;
  return files.filter(isChanging).map(({ name }) => name);
}

/** Returns the files below `root` that this node's processes have open or mapped for writing. */
function listOpenForWriting(root: string): Set<string> {
  const links = listNumericNames('/proc')
    .flatMap((pid) => [`/proc/${pid}/fd`, `/proc/${pid}/map_files`])
    .flatMap((directory) => listNames(directory).map((name) => `${directory}/${name}`));
  const paths = new Set<string>();
  for (const link of links) {
    const path = readLink(link);
    if (!path?.startsWith(`${root}/`)) continue;
    // The link's mode shows how the file was opened.
    const mode = orUndefined(() => lstatSync(link).mode) ?? 0;
    if (mode & constants.S_IWUSR) paths.add(path);
  }
  return paths;
}

/** Returns a file's current version. On NFS, only opening it refreshes the cached attributes. */
function readVersion(root: string, name: string): string | undefined {
  return orUndefined(() => {
    closeSync(openSync(`${root}/${name}`, constants.O_RDONLY | constants.O_NONBLOCK));
    return readEntry(root, name)?.version;
  });
}
