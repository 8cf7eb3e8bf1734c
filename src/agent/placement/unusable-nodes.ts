/**
 * A negative cache of unusable nodes, so that later commands skip those nodes instead of failing on
 * them again. A node is unusable if it cannot access the caller's files, or has a different
 * architecture.
 */
import type { JobRequest } from '../request.ts';

/** The nodes that were recently found to be unusable. */
export interface UnusableNodes {
  /** Records that a node is unusable, and why. */
  recordFailure(node: string, reason: string): void;
  /** Records that a node is usable. */
  recordSuccess(node: string): void;
  /**
   * Returns the nodes that placement should skip, or undefined if there are none. No node is
   * skipped if the user requested specific nodes or --no-mount.
   */
  getNodesToSkip(request: JobRequest): SkippedNodes | undefined;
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

/** After this time, a node is tried again. */
const RETRY_AFTER_MS = 60_000;
/** How many nodes must fail for the failure to count as cluster-wide. */
const CLUSTER_WIDE_FAILURES = 3;

/** Creates an empty cache. */
export function createUnusableNodes(): UnusableNodes {
  const failures = new Map<string, { readonly atMs: number; readonly reason: string }>();
  let hasAnySucceeded = false;
  return {
    recordFailure(node, reason) {
      failures.set(node, { atMs: performance.now(), reason });
    },
    recordSuccess(node) {
      failures.delete(node);
      hasAnySucceeded = true;
    },
    getNodesToSkip({ only, skipsMount }) {
      if (failures.size === 0 || only.length > 0 || skipsMount) return undefined;
      const oldestMs = performance.now() - RETRY_AFTER_MS;
      for (const [node, { atMs }] of failures) if (atMs < oldestMs) failures.delete(node);
      const nodes = [...failures.keys()];
      if (nodes.length === 0) return undefined;
      const message = `${nodes.join(', ')}: ${failures.get(nodes[0]!)!.reason}`;
      return {
        nodes,
        message,
        isClusterWideFailure: !hasAnySucceeded && nodes.length >= CLUSTER_WIDE_FAILURES,
      };
    },
  };
}
