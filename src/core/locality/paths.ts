/** Selects those of a command's paths that dsh cannot forward: named pipes, and files in /run or /dev/shm. */
import { MEDIA_DIRECTORY } from '../system-directories.ts';
import { type PathFacts, pathSources } from '../wire/command-facts.ts';
import type { Request } from '../wire/request.ts';
import { isWithin } from '../text/path.ts';

const databaseDirectories = ['/run/postgresql', '/run/mysqld'];

/** Returns the program and the arguments that lead through /run or /dev/shm. */
export function findRuntimeFiles({ paths, directory }: Request): string[] {
  return paths.flatMap((path) => {
    const { source, text, entry, target } = path;
    // Only the program's target matters, because the client resolves the entries of PATH.
    if (source === pathSources.program) return isInRunOrDevShm(target) ? target : [];
    if (source !== pathSources.argument || entry === '' || isSocketAddress(path)) return [];
    // The working directory has its own rule. A bare `run` is a subcommand, even in `/`.
    const isRelative = !text.startsWith('/');
    if (isRelative && (isInRunOrDevShm(directory) || text === 'run')) return [];
    return entry;
  });
}

/** Returns the real paths of the arguments that are named pipes. */
export function findNamedPipes({ paths }: Request): string[] {
  return paths
    .filter((path) => path.source !== pathSources.word && isNamedPipe(path))
    .map(({ target }) => target);
}

/** Returns whether a word of a recipe command is a named pipe. */
export function hasPipeWord({ paths }: Request): boolean {
  return paths.some((path) => path.source === pathSources.word && isNamedPipe(path));
}

/**
 * Returns whether `path` is in /run or /dev/shm. Each node has its own in-memory filesystems at
 * these paths, so the caller would not see files that a remote command wrote there. /run/media is
 * forwarded, so it does not count.
 */
export function isInRunOrDevShm(path: string): boolean {
  if (isWithin(path, MEDIA_DIRECTORY)) return false;
  return isWithin(path, '/run') || isWithin(path, '/dev/shm');
}

/**
 * Returns whether a path is a socket, or a directory of database sockets. Connections to sockets
 * are forwarded, and database clients take the socket's directory.
 */
function isSocketAddress({ target, isSocket, hasDatabaseSocket }: PathFacts): boolean {
  // /dev/shm itself is more likely a destination for files.
  if (target === '/dev/shm') return false;
  return isSocket || hasDatabaseSocket || databaseDirectories.includes(target);
}

/**
 * Returns whether a path is a named pipe. A pipe in /proc is a descriptor, such as /dev/fd/63, and
 * is relayed.
 */
function isNamedPipe({ isPipe, target }: PathFacts): boolean {
  return isPipe && !isWithin(target, '/proc');
}
