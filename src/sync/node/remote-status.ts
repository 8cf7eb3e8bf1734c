/** Asks git on a node which files of a workspace its .gitignore files match. */
import { hashValue } from '../../project/files/digest.ts';
import { joinName, listAllAncestors, listAncestors, trimSlash } from '../../project/files/names.ts';
import type { ListingCache } from './listing-cache.ts';
import { formatCommand } from './shell-session.ts';

/** The git status of a workspace. */
export interface RemoteStatus {
  /** The local repositories, and those that commands have created in them. */
  readonly tops: readonly string[];
  /** The directories that lead to a file which is not ignored, or to one of `ignoredNames`. */
  readonly parents: ReadonlySet<string>;
  /** The ignored files, and the top of each ignored directory. */
  readonly ignoredNames: ReadonlySet<string>;
  /** The directories among them. */
  readonly ignoredDirectories: readonly string[];
}

/** The output of `print_status` for each top that was asked about, without the labels. */
export type StatusOutput = ReadonlyMap<string, readonly string[]>;

/**
 * Returns the status of each repository, and of those that commands have created in them.
 *
 * @param localTops Their copies have no `.git`, so an outer repository does not stop at them.
 * @param output The result of `requestStatus` for a guess.
 */
export async function readStatus(
  cache: ListingCache,
  localTops: readonly string[],
  output: StatusOutput,
): Promise<RemoteStatus> {
  const status = parseStatus(output, localTops);
  if (status.tops.every((top) => output.has(top))) return status;
  return await readStatus(cache, localTops, await requestStatus(cache, status.tops));
}

/** Returns git's output for some directories. */
export async function requestStatus(
  cache: ListingCache,
  tops: readonly string[],
): Promise<StatusOutput> {
  if (tops.length === 0) return new Map();
  const linesByLabel = new Map(tops.map((top) => [hashValue(top), [] as string[]]));
  const commands = tops.map((top) => formatCommand('print_status', `./${top}`, hashValue(top)));
  for (const field of await cache.run('status', commands.join('\n'))) {
    const space = field.indexOf(' ');
    linesByLabel.get(field.slice(0, space))?.push(field.slice(space + 1));
  }
  return new Map(tops.map((top) => [top, linesByLabel.get(hashValue(top))!]));
}

/**
 * Parses the status of all repositories. It omits from each one's lines the names that belong to
 * another repository, or lead to one.
 */
function parseStatus(output: StatusOutput, localTops: readonly string[]): RemoteStatus {
  const tops = new Set(localTops);
  const leading = new Set([...tops, ...listAllAncestors(tops)]);
  const names: string[] = [];
  const ignoredNames = new Set<string>();
  const ignoredDirectories: string[] = [];
  // The loop also visits the tops that it adds.
  for (const top of tops) {
    for (const line of output.get(top) ?? []) {
      const name = joinName(top, trimSlash(line.slice('?? '.length)));
      const owner = listAncestors(name).findLast((each) => tops.has(each)) ?? '.';
      if (owner !== top || leading.has(name)) continue;
      names.push(name);
      const [isIgnored, isDirectory] = [line.startsWith('!!'), line.endsWith('/')];
      if (isIgnored) ignoredNames.add(name);
      if (isDirectory && isIgnored) ignoredDirectories.push(name);
      if (isDirectory && !isIgnored) tops.add(name);
    }
  }
  return { tops: [...tops], parents: listAllAncestors(names), ignoredNames, ignoredDirectories };
}
