/** Takes a snapshot of the files that a conformance case leaves in its directory. */
import { createHash } from 'node:crypto';
import { lstatSync, readdirSync, readFileSync, readlinkSync, type Stats } from 'node:fs';

/**
 * Describes every entry below `directory`, recursively.
 *
 * @returns A map from relative path to the entry's mode, followed by its type, its symlink target,
 *   or its link count and content. Large content is replaced by its size and SHA-256 digest.
 */
export function snapshotFiles(directory: string): Record<string, string> {
  return Object.fromEntries(listEntries(Buffer.from(directory), Buffer.alloc(0)));
}

const CONTENT_BYTES_MAX = 1000;
const SLASH = Buffer.from('/');

/**
 * Lists the entries below `root` + `relativePath`. Paths are buffers, because file names need not
 * be UTF-8.
 */
function listEntries(root: Buffer, relativePath: Buffer): [string, string][] {
  const directory = Buffer.concat([root, relativePath]);
  return readNames(directory).flatMap((name) => {
    const path = Buffer.concat([relativePath, SLASH, name]);
    const entry: [string, string] = [
      path.toString('latin1', 1),
      describeEntry(Buffer.concat([root, path])),
    ];
    const isDirectory = lstatSync(Buffer.concat([root, path])).isDirectory();
    return [entry, ...(isDirectory ? listEntries(root, path) : [])];
  });
}

/** Returns the sorted names in a directory, or none if the case removed the directory. */
function readNames(directory: Buffer): Buffer[] {
  try {
    return readdirSync(directory, 'buffer').toSorted(Buffer.compare);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

function describeEntry(path: Buffer): string {
  const stats = lstatSync(path);
  const mode = (stats.mode & 0o7777).toString(8).padStart(4, '0');
  return `${mode} ${describeContent(path, stats)}`;
}

function describeContent(path: Buffer, stats: Stats): string {
  if (stats.isDirectory()) return 'directory';
  if (stats.isSymbolicLink()) return `-> ${readlinkSync(path, 'latin1')}`;
  if (!stats.isFile()) return 'special file';
  const content = readFileSync(path);
  const text =
    content.length <= CONTENT_BYTES_MAX
      ? content.toString('latin1')
      : `${content.length} bytes, ${createHash('sha256').update(content).digest('hex')}`;
  return `${stats.nlink} ${text}`;
}
