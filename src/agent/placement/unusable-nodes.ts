/**
 * A negative cache of unusable nodes, so that later commands skip those nodes instead of failing on
 * them again. A node is unusable if it cannot access the caller's files, or has a different
 * architecture. One without uidmap is unusable only in another group's directory, and a degraded
 * one only without the user's consent.
 */
import { needsIdMap } from '../filesystem/mounts/directory-group.ts';
import type { JobRequest } from '../request.ts';

/** The nodes that were recently found to be unusable. */
export interface UnusableNodes {
  /** Empties the cache, because the names may now mean other hosts. */
  clear(): void;
  /** Records that a node is unusable, and why. */
  recordFailure(node: string, reason: string, isDegraded?: boolean): void;
  /** Records that a node is usable, and whether it maps only the user's UID and primary GID. */
  recordSuccess(node: string, hasSingleId?: boolean): void;
  /**
   * Returns the nodes that placement should skip, or undefined if there are none. No node is
   * skipped if the user requested specific nodes or --no-mount.
   */
  getNodesToSkip(request: JobRequest): SkippedNodes | undefined;
  /** Returns those nodes, and the ones that cannot map the working directory's group. */
  listAll(request: JobRequest): Promise<readonly string[]>;
}

interface SkippedNodes {
  /** The nodes to exclude from placement. */
  readonly nodes: readonly string[];
  /** A notice for the user that lists the nodes and gives the reason for the first one. */
  readonly message: string;
  /**
   * Whether several nodes have failed and none has succeeded. The remaining nodes are then not
   * worth trying.
   */
  readonly isClusterWideFailure: boolean;
}

/** How long an unusable node is skipped before it is tried again. */
const RETRY_AFTER_MS = 60_000;
/** How many nodes must fail for the failure to count as cluster-wide. */
const CLUSTER_WIDE_FAILURES = 3;

/** Creates an empty cache. */
export function createUnusableNodes(): UnusableNodes {
  const failures = new Map<string, { atMs: number; reason: string; isDegraded: boolean }>();
  const singleIdSeenAtMs = new Map<string, number>();
  let hasAnySucceeded = false;
  return {
    clear() {
      failures.clear();
      singleIdSeenAtMs.clear();
    },
    recordFailure(node, reason, isDegraded = false) {
      failures.set(node, { atMs: performance.now(), reason, isDegraded });
    },
    recordSuccess(node, hasSingleId) {
      if (hasSingleId) singleIdSeenAtMs.set(node, performance.now());
      else singleIdSeenAtMs.delete(node);
      if (!failures.get(node)?.isDegraded) failures.delete(node);
      hasAnySucceeded = true;
    },
    getNodesToSkip(request) {
      if (failures.size === 0 || request.only.length > 0 || request.files !== 'mount') {
        return undefined;
      }
      const oldestMs = performance.now() - RETRY_AFTER_MS;
      for (const [node, { atMs }] of failures) {
        if (atMs < oldestMs) failures.delete(node);
      }

      const nodes = [...failures.keys()].filter(
        (node) => !failures.get(node)!.isDegraded || !isDegradedAccepted(request),
      );
      if (nodes.length === 0) return undefined;
      const message = `${nodes.join(', ')}: ${failures.get(nodes[0]!)!.reason}`;
      return {
        nodes,
        message,
        isClusterWideFailure: !hasAnySucceeded && nodes.length >= CLUSTER_WIDE_FAILURES,
      };
    },
    async listAll(request) {
      const failed = this.getNodesToSkip(request)?.nodes ?? [];
      const oldestMs = performance.now() - RETRY_AFTER_MS;
      for (const [node, atMs] of singleIdSeenAtMs) {
        if (atMs < oldestMs) singleIdSeenAtMs.delete(node);
      }
      if (singleIdSeenAtMs.size === 0 || !(await needsIdMap(request))) return failed;
      return [...failed, ...singleIdSeenAtMs.keys()];
    },
  };
}

/** Returns whether the user accepts a node that cannot forward `localhost`, directory locks or `sync`. */
export function isDegradedAccepted(request: JobRequest): boolean {
  const { allowsDegraded, usesNodeSystem, localhost } = request;
  return allowsDegraded || usesNodeSystem || localhost.mode === 'node' || isHostNamed(request);
}

/** Returns whether the command has `-H`, unless the job service has added that. */
export function isHostNamed({ only, isNodeGranted }: JobRequest): boolean {
  return only.length > 0 && !isNodeGranted;
}
