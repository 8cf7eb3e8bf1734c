/** Decides how to change a workspace without destroying anything that only it has. Touches no filesystem. */
import { type Entry, groupByParent, isBytecode, listAncestors } from '../project/listing.ts';
import type { FileState } from './record.ts';
import type { RemoteListing } from './remote-listing.ts';

/** What the workspace lacks. */
export interface LocalChanges {
  /** The files and links to send. */
  readonly files: readonly Entry[];
  /** All directories that should exist. */
  readonly directories: readonly string[];
  /** The names that both sides have had, and that the user has deleted. */
  readonly deletedNames: readonly string[];
}

/** What to do on the node, in this order. */
export interface UploadPlan {
  /** The node's entries to delete. Children precede their directory. */
  readonly removals: readonly Entry[];
  readonly files: readonly Entry[];
  /** The names to move into place: each of `files`, or the topmost new directory above it. */
  readonly moves: readonly string[];
  readonly directories: readonly string[];
  /** The files that cannot be sent, each with the name on the node that must not be replaced. */
  readonly blocked: readonly { readonly file: Entry; readonly obstacle: string }[];
}

interface NodeState extends RemoteListing {
  readonly states: ReadonlyMap<string, FileState>;
  readonly children: ReadonlyMap<string, readonly Entry[]>;
}

/** Returns the plan. `states` must reflect a fetch of `remote`. */
export function planUpload(
  changes: LocalChanges,
  remote: RemoteListing,
  states: ReadonlyMap<string, FileState>,
): UploadPlan {
  const node = { ...remote, states, children: groupByParent(remote.entries.values()) };
  const removals = planDeletions(node, changes.deletedNames);
  const files: Entry[] = [];
  const blocked: UploadPlan['blocked'][number][] = [];
  for (const file of changes.files) {
    const displaced = listDisplaced(node, file.name);
    const obstacle = displaced.find((entry) => !isReplaceable(node, entry));
    if (obstacle) {
      blocked.push({ file, obstacle: obstacle.name });
      continue;
    }
    files.push(file);
    // A rename replaces a file atomically, so that a running command never misses it.
    const isRenameEnough = displaced[0]?.name === file.name && displaced[0].kind !== 'directory';
    if (!isRenameEnough) for (const { name } of displaced) removals.add(name);
  }

  const getKind = (name: string) => (removals.has(name) ? undefined : node.entries.get(name)?.kind);
  const findFirstNonDirectory = (name: string): string | undefined =>
    [...listAncestors(name), name].find((each) => getKind(each) !== 'directory');
  return {
    removals: [...removals]
      .sort()
      .reverse()
      .map((name) => node.entries.get(name)!),
    files,
    moves: [...new Set(files.map(({ name }) => findFirstNonDirectory(name)!))],
    // A mere directory displaces nothing, such as a link to the node's own data.
    directories: changes.directories.filter((name) => {
      const first = findFirstNonDirectory(name);
      return first !== undefined && getKind(first) === undefined;
    }),
    blocked,
  };
}

/** A directory is deleted only if no file remains below it. */
function planDeletions(node: NodeState, names: readonly string[]): Set<string> {
  const deleted = new Set(names);
  const isRemovable = (entry: Entry): boolean =>
    isReplaceable(node, entry) && (entry.kind === 'directory' || deleted.has(entry.name));
  const subtrees = names.map((name) => listSubtree(node, name));
  const removable = subtrees.filter((subtree) => subtree.every(isRemovable));
  return new Set(removable.flat().map(({ name }) => name));
}

/** Returns the node's entries that a file would take the place of. */
function listDisplaced(node: NodeState, name: string): Entry[] {
  const isInTheWay = (each: string): boolean =>
    (node.entries.get(each)?.kind ?? 'directory') !== 'directory';
  return listSubtree(node, listAncestors(name).find(isInTheWay) ?? name);
}

function listSubtree(node: NodeState, name: string): Entry[] {
  const entry = node.entries.get(name);
  if (!entry) return [];
  const children = node.children.get(name) ?? [];
  return [entry, ...children.flatMap((child) => listSubtree(node, child.name))];
}

/** The version must have come from the caller or reached it, and nothing may be adding to it. */
function isReplaceable(node: NodeState, { name, kind, version }: Entry): boolean {
  if (kind === 'directory') return !node.prunedNames.has(name) || isBytecode(name);
  const state = node.states.get(name);
  return state?.version === version && !state.isSkipped && !node.openNames.has(name);
}
