/** Asks git on a node which files of a workspace its .gitignore files match. */
import { hashValue } from '../../project/files/digest.ts';
import { joinName, listAllAncestors, listAncestors, trimSlash } from '../../project/files/names.ts';
import { type Description, STATUS_PREFIX } from './description.ts';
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

/** Returns the commands that print the status of some directories. */
export function formatStatus(tops: readonly string[]): string[] {
  return tops.map((top) => formatCommand('print_status', `./${top}`, toLabel(top)));
}

function toLabel(top: string): string {
  return STATUS_PREFIX + hashValue(top);
}

/**
 * Parses the status of all repositories. It omits from each one's lines the names that belong to
 * another repository, or lead to one.
 *
 * @param localTops Their copies have no `.git`, so an outer repository does not stop at them.
 */
export function parseStatus({ status }: Description, localTops: readonly string[]): RemoteStatus {
  const tops = new Set(localTops);
  const leading = new Set([...tops, ...listAllAncestors(tops)]);
  const names: string[] = [];
  const ignoredNames = new Set<string>();
  const ignoredDirectories: string[] = [];
  // The loop also visits the tops that it adds.
  for (const top of tops) {
    for (const line of status.get(toLabel(top)) ?? []) {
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
