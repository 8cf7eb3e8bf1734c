/** Finds the files in a workspace that a running command has open for writing. */
import { basename } from 'node:path';
import { formatBatches } from './shell-session.ts';
import type { Workspace } from './workspace.ts';

/** A descriptor or memory map through which a process on the node can write to a file. */
export interface Writer {
  /** Relative to /proc, such as `812/fd/3`. */
  readonly link: string;
  /** The absolute path by which that process knows the file. */
  readonly path: string;
}

/** Parses the output of `print_writers`. */
export function parseWriters(fields: readonly string[]): Writer[] {
  return fields.map(splitAtSpace).map(([link, path]) => ({ link, path }));
}

/**
 * Returns those of `names` that are open for writing. That takes a round trip only if a file with
 * the same base name is open outside the workspace.
 *
 * @param names Relative to the project.
 * @throws A `NodeError`, if the connection is lost.
 */
export async function findOpenNames(
  workspace: Workspace,
  writers: readonly Writer[],
  names: readonly string[],
): Promise<Set<string>> {
  if (writers.length === 0) return new Set();
  const prefix = `${workspace.root}/`;
  const paths = new Set(writers.map(({ path }) => path));
  const outsiders = writers.filter(({ path }) => !path.startsWith(prefix));
  return new Set([
    ...names.filter((name) => paths.has(prefix + name)),
    ...(await matchByInode(workspace, outsiders, names)),
  ]);
}

/** Returns the names that a writer knows by another path, as in a container with a bind mount. */
async function matchByInode(
  { shell }: Workspace,
  writers: readonly Writer[],
  names: readonly string[],
): Promise<string[]> {
  // Comparing base names first keeps `stat` away from unrelated files, whose mounts may be dead.
  const openBaseNames = new Set(writers.map(({ path }) => basename(path)));
  const candidates = names.filter((name) => openBaseNames.has(basename(name)));
  if (candidates.length === 0) return [];
  const baseNames = new Set(candidates.map((name) => basename(name)));
  const links = writers.filter(({ path }) => baseNames.has(basename(path))).map(({ link }) => link);

  const [linkFields, fileFields] = await Promise.all([
    shell.run(formatBatches('print_inodes /proc', links).join('\n')),
    shell.run(formatBatches('print_inodes .', candidates).join('\n')),
  ]);
  const openInodes = new Set(linkFields.map(splitAtSpace).map(([inode]) => inode));
  const openFiles = fileFields.map(splitAtSpace).filter(([inode]) => openInodes.has(inode));
  return openFiles.map(([, path]) => path.slice('./'.length));
}

function splitAtSpace(field: string): [before: string, after: string] {
  const at = field.indexOf(' ');
  return [field.slice(0, at), field.slice(at + 1)];
}
