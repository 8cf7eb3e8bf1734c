/** Recognizes the paths in a node's store of snapshots, whose layout `src/handover/node/store.ts` defines. */

/** Captures the store, and the rest of a path below a project's copy. */
const SNAPSHOT_PATH = /^(\/.+)\/jobs\/[\da-f]{12}-[^/]+\/project\/[^/]+(\/.*)?$/;

/** Returns the store that contains the copy of a project, or undefined if `path` is no such copy. */
export function findSnapshotStore(path: string): string | undefined {
  const [, store, rest] = SNAPSHOT_PATH.exec(path) ?? [];
  return rest === undefined ? store : undefined;
}

/** Returns whether a path is the copy of a project, or lies below one. */
export function isInSnapshot(path: string): boolean {
  return SNAPSHOT_PATH.test(path);
}
