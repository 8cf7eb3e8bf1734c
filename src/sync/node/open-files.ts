/** Finds the files in a workspace that a running command has open for writing. */
import { matchWriters, parseWritableInodes, type Writer } from '../../project/files/writers.ts';
import { splitAtSpace } from './description.ts';
import { formatBatches } from './shell-session.ts';
import type { Workspace } from './workspace.ts';

/**
 * Returns those of `names` that are open for writing. That takes a round trip only if a file with
 * the same base name is open under another path.
 *
 * @param names Relative to the project.
 * @throws A `NodeError`, if the connection is lost.
 */
export async function findOpenNames(
  { shell, root }: Workspace,
  writers: readonly Writer[],
  names: Iterable<string>,
): Promise<Set<string>> {
  if (writers.length === 0) return new Set();
  const { openNames, candidates, procFiles } = matchWriters(root, writers, [...names]);
  if (candidates.length === 0) return new Set(openNames);

  const [texts, fields] = await Promise.all([
    shell.run(formatBatches('print_proc_files', procFiles).join('\n')),
    shell.run(formatBatches('print_inodes', candidates).join('\n')),
  ]);
  const inodes = parseWritableInodes(texts.join(''));
  const aliased = fields.map(splitAtSpace).filter(([inode]) => inodes.has(inode));
  return new Set([...openNames, ...aliased.map(([, path]) => path.slice('./'.length))]);
}
