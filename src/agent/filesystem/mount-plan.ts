/**
 * What a command sees on a node: the caller's `/`. Only what belongs to the place is the node's, and what the user or
 * the node's administrator names.
 */
import { isWithin } from './mount-table.ts';
import { isOfPlace, isShared, type Sharing } from './shared-filesystems.ts';

export interface Wishes {
  /** The current directory, without links. */
  readonly directory: string;
  readonly home: string;
  /** --node-dir. */
  readonly nodeDirectories: readonly string[];
  /** --node-system. */
  readonly usesNodeSystem: boolean;
}

/** Whose files are at a path: the node's, or the caller's. */
type Owner = 'node' | 'node-file' | 'caller';

/** Paths at which the owner changes. Elsewhere it is that of the nearest path above, and above all the caller. */
export type ViewPlan = ReadonlyMap<string, Owner>;

/** Directories of which the command uses the node's own. `/` among them stands for the node's system. */
function namedDirectories(sharing: Sharing, wishes: Wishes): readonly string[] {
  return [...sharing.named, ...wishes.nodeDirectories].filter(
    (path) => path !== '/' && !path.includes('\n'),
  );
}

/** False: the node has all that the caller has, so the command needs no view of it. */
export function needsView(sharing: Sharing, wishes: Wishes): boolean {
  const named = namedDirectories(sharing, wishes);
  const { directory, home, usesNodeSystem } = wishes;
  const needed = usesNodeSystem ? [directory, home] : [...sharing.points.keys()];
  return !needed.every(
    (path) =>
      // Whoever stands in `/` and wants the node's own system has it there.
      (usesNodeSystem && path === '/') ||
      isOfPlace(path) ||
      isShared(sharing, path) ||
      named.some((each) => isWithin(path, each)),
  );
}

export function planView(sharing: Sharing, wishes: Wishes): ViewPlan {
  const plan = new Map<string, Owner>();
  for (const [path, isSame] of [...sharing.points].sort(
    ([one], [other]) => one.length - other.length,
  )) {
    if (path === '/' || isOfPlace(path)) continue;
    const owner = isSame ? 'node' : 'caller';
    if (owner !== ownerAt(plan, path)) plan.set(path, owner);
  }
  for (const path of namedDirectories(sharing, wishes)) plan.set(path, 'node');
  // With a system of its own, the node has these already.
  if (!wishes.usesNodeSystem) for (const path of nameService) plan.set(path, 'node-file');
  return plan;
}

/** Returns whose files a command sees at an absolute path. */
export function ownerAt(plan: ViewPlan, path: string): Owner {
  const above = [...plan.keys()].filter((each) => isWithin(path, each));
  const [nearest] = above.toSorted((one, other) => other.length - one.length);
  return nearest === undefined ? 'caller' : plan.get(nearest)!;
}

/** The network of a node has names of its own, and may have resolvers that only it reaches. */
const nameService = ['/etc/hosts', '/etc/hostname', '/etc/resolv.conf'];
