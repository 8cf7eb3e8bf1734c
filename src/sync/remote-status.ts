/** Asks git on a node which files of a workspace its .gitignore files match. */
import { joinName, listAllAncestors, listAncestors, trimSlash } from '../project/listing.ts';
import { formatCommand, type ShellSession } from './shell-session.ts';

/** What git says about a workspace. */
export interface RemoteStatus {
  /** All files outside of ignored directories, and the top of each of those. */
  readonly names: readonly string[];
  readonly ignoredNames: ReadonlySet<string>;
}

/**
 * Returns the status of each repository, and of those that commands have created in them.
 *
 * @param tops The local repositories. Their copies have no `.git`, so an outer one does not stop at them.
 * @param prefetched The result of `requestStatus` for `.`.
 */
export async function readStatus(
  shell: ShellSession,
  tops: readonly string[],
  prefetched: readonly string[],
): Promise<RemoteStatus> {
  const repositories = new Set(tops);
  const others = tops.filter((top) => top !== '.');
  let records = parseStatus([...prefetched, ...(await requestStatus(shell, others))], repositories);
  let all = records;
  while (records.length > 0) {
    const created = records
      .filter((each) => each.isDirectory && !each.isIgnored)
      .map(({ name }) => name);
    for (const top of created) repositories.add(top);
    records = parseStatus(await requestStatus(shell, created), repositories);
    all = all.concat(records);
  }
  const ignored = all.filter(({ isIgnored }) => isIgnored);
  return {
    names: all.map(({ name }) => name),
    ignoredNames: new Set(ignored.map(({ name }) => name)),
  };
}

/** Returns git's output for some directories. */
export async function requestStatus(
  shell: ShellSession,
  tops: readonly string[],
): Promise<string[]> {
  if (tops.length === 0) return [];
  return await shell.run(tops.map((top) => formatCommand('print_status', `./${top}`)).join('\n'));
}

/** Omits what belongs to another repository, or leads to one. */
function parseStatus(lines: readonly string[], repositories: ReadonlySet<string>) {
  const leading = new Set([...repositories, ...listAllAncestors(repositories)]);
  let top = '.';
  return lines.flatMap((line) => {
    const [code, path] = [line.slice(0, 2), line.slice(3)];
    if (code === '##') top = path.slice('./'.length);
    const name = joinName(top, trimSlash(path));
    const owner = listAncestors(name).findLast((each) => repositories.has(each)) ?? '.';
    if (code === '##' || owner !== top || leading.has(name)) return [];
    return { name, isIgnored: code === '!!', isDirectory: path.endsWith('/') };
  });
}
