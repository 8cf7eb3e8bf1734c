/** Recognizes the paths in a node's store of snapshots, whose layout `src/handover/node/store.ts` defines. */

/** Returns the store that contains the copy of a project, or undefined if `path` is no such copy. */
export function findSnapshotStore(path: string): string | undefined {
  return /^(\/.+)\/jobs\/[\da-f]{12}-[^/]+\/project\/[^/]+$/.exec(path)?.[1];
}

/** Returns whether a path is the copy of a project, or lies below one. */
export function isInSnapshot(path: string): boolean {
  return /\/jobs\/[\da-f]{12}-[^/]+\/project\/[^/]/.test(path);
}
