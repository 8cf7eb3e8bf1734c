/**
 * Decides which of a project's files the processes on a node have open for writing. This file touches
 * no filesystem: the handover reads /proc itself, and `--sync` reads it through a shell.
 */
import { basename } from 'node:path';

/** A descriptor or memory map through which a process can write to a file. */
export interface Writer {
  /**
   * The path of its link, relative to /proc, such as `812/fd/3` or
   * `812/map_files/7f10c000-7f10d000`.
   */
  readonly link: string;
  /** The absolute path by which that process knows the file. */
  readonly path: string;
}

/** The result of comparing the writers' paths with a project's names. */
export interface WriterMatch {
  readonly openNames: readonly string[];
  /** The names that a writer may know by another path, as in a container with a bind mount. */
  readonly candidates: readonly string[];
  /** The files, relative to /proc, that have the inode numbers of those writers. */
  readonly procFiles: readonly string[];
}

/**
 * The pattern of an entry of /proc/PID/fdinfo with O_WRONLY or O_RDWR. It has `ino` since Linux
 * 5.14.
 */
const WRITABLE_DESCRIPTOR = /^flags:\t[0-7]*[12]\nmnt_id:\t\d+\nino:\t(\d+)$/gm;
/** The pattern of a line of /proc/PID/maps for a writable, shared map. */
const WRITABLE_MAP = /^[\da-f-]+ .w.s \S+ \S+ (\d+)/gm;

/**
 * Compares the writers' paths with `names`, which are relative to `root`. A candidate is open if its
 * inode number is among `parseWritableInodes` of the `procFiles`.
 *
 * `stat` on a writer's link would give the device too, but it hangs if that file's mount is dead,
 * and needs privileges for a map. The base name stands in for the device.
 */
export function matchWriters(
  root: string,
  writers: readonly Writer[],
  names: readonly string[],
): WriterMatch {
  const paths = new Set(writers.map(({ path }) => path));
  const openBaseNames = new Set(writers.map(({ path }) => basename(path)));
  const similar = names.filter((name) => openBaseNames.has(basename(name)));
  const openNames = similar.filter((name) => paths.has(`${root}/${name}`));
  const candidates = similar.filter((name) => !paths.has(`${root}/${name}`));

  const baseNames = new Set(candidates.map((name) => basename(name)));
  const procFiles = writers.filter(({ path }) => baseNames.has(basename(path))).map(locateProcFile);
  return { openNames, candidates, procFiles: [...new Set(procFiles)] };
}

/** Returns the decimal numbers of the writable inodes in the contents of `procFiles`. See proc(5). */
export function parseWritableInodes(text: string): Set<string> {
  const matches = [...text.matchAll(WRITABLE_DESCRIPTOR), ...text.matchAll(WRITABLE_MAP)];
  return new Set(matches.map(([, inode]) => inode!));
}

function locateProcFile({ link }: Writer): string {
  const [pid, directory, name] = link.split('/');
  return directory === 'fd' ? `${pid}/fdinfo/${name}` : `${pid}/maps`;
}
