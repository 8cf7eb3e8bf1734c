/** The interface of a placement policy, which the package publishes for `dshd --policy FILE`. */

/** A node that could run the job. */
export interface Candidate {
  readonly name: string;
  /** The node's `tags=` attribute in the cluster file. */
  readonly tags: readonly string[];
  /** Runnable processes, averaged over a second, including jobs that are about to start. */
  readonly load: number;
  /** The kernel's one-minute load average, including reservations. */
  readonly loadavg: number;
  /** CPUs that jobs may use. Fractional under a cgroup quota. */
  readonly cpus: number;
  /** Speed of one CPU relative to other nodes: `speed=` in the cluster file, or 1. */
  readonly speed: number;
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** The number of free GPUs, or 0 if the job would take none of them. */
  readonly freeGpus: number;
  /** True if the job requests no GPU, and the node has some, but none is free for it to see. */
  readonly hidesGpus?: boolean;
  /** The number of dsh jobs on the node. */
  readonly jobs: number;
  /** The node's load and memory weights in the cluster file. Both default to 1. */
  readonly loadWeight: number;
  readonly memoryWeight: number;
  /** Time since the metrics were measured. */
  readonly ageMs: number;
  /**
   * The round-trip time to the node: the minimum of the last few seconds. 0 for the local node, and
   * for all nodes when the daemon responds on TCP port 8181 or 8282.
   */
  readonly rttMs: number;
  /** Whether the job can start without a login or a mount. Always true for the local node. */
  readonly isWarm: boolean;
  /** True for the local node, whose daemon is placing the job. */
  readonly self: boolean;
}

/** The resources that the job requests with `dsh --cpus` and `--mem`. */
export interface JobResources {
  readonly cpus: number;
  readonly memoryBytes: number;
}

/**
 * Returns the cost of running the job on a node. The lowest cost wins, and ties are broken at
 * random. NaN or Infinity excludes the node. The function is called for up to several hundred nodes
 * per placement, so it must be fast and never block.
 */
export type Cost = (candidate: Candidate, resources: JobResources) => number;

/** The default export of a policy module, which may also be just the `cost` function. */
export interface Policy {
  /** The policy's name in messages and explanations. Default: the file name. */
  readonly name?: string;
  readonly cost: Cost;
  /** Returns the named terms of the cost, to explain a decision. */
  readonly terms?: (
    candidate: Candidate,
    resources: JobResources,
  ) => { readonly [name: string]: number };
}
