/** What a client says of its job: what the job needs, and what others may see of it. */

/** Where a command may run and what it needs. */
export interface Wishes {
  /** Only these nodes; empty: any. */
  readonly only: readonly string[];
  readonly exclude: readonly string[];
  readonly cpus: number;
  readonly memoryBytes: number;
  /** The CPUs count as busy until the job ends, also while it does not use them. */
  readonly isHeld?: true;
  /** Present: the command waits until a node has all of this free. */
  readonly wait?: WaitWishes;
}

export interface WaitWishes {
  readonly gpus: number;
  /** Memory that each of them must have. */
  readonly gpuMemoryBytes: number;
  /** It takes only that memory of one GPU, beside other jobs. */
  readonly isPart?: true;
  /** Absent: no limit. */
  readonly limitMs?: number;
  /** The time that it has waited already, for another daemon or for a node that failed. */
  readonly waitedMs: number;
}

/** The wishes of a client that only wants to look. */
export const noWishes: Wishes = { only: [], exclude: [], cpus: 1, memoryBytes: 0 };

/**
 * Who started a job and what it runs, for display. The caller states this and nobody checks it,
 * so no decision may depend on it.
 */
export interface JobLabel {
  readonly user: string;
  /** The command line, or the part that its user wants to show; may be empty. */
  readonly command: string;
  /** The process of its `dsh` on the daemon's host. That may have become the command. */
  readonly callerPid?: number;
  /** Its user's name for a detached job, such as `d3`. */
  readonly detached?: string;
}

export const LABEL_USER_MAX = 32;
export const LABEL_COMMAND_MAX = 120;
export const LABEL_OUTCOME_MAX = 24;
