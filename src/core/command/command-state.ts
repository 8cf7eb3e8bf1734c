/** The state of one command, from its request to its outcome. `life-cycle.ts` has the overview. */
import type { FinalFrame } from '../wire/frame.ts';
import type { Request } from '../wire/request.ts';
import type { Fence } from './fence.ts';
import type { ChosenNode } from './placement.ts';

/** All that the state machine knows about a command. */
export interface CommandState {
  readonly options: LifeCycleOptions;
  readonly phase: Phase;
  readonly history: Readonly<AttemptHistory>;
}

/** The parts of a request that affect its life cycle. */
export interface LifeCycleOptions
  extends Pick<Request, 'only' | 'exclude' | 'wait' | 'requireCluster' | 'allowsLocalFallback'>,
    Pick<Request, 'retries' | 'isRecipe' | 'detached' | 'files' | 'directory' | 'verbosity'>,
    Partial<Pick<Request, 'isWarmUp'>> {}

/** Where a command is in its life cycle, with the data that exists only there. */
export type Phase = Placing | Starting | Running | Stopping | { readonly name: 'finished' };

/** The phase in which the command is waiting for a slot or a node. */
export interface Placing {
  readonly name: 'placing';
  /** Why the daemon has refused the command, while it is asked for a submit-only local node. */
  readonly refusal?: string;
}

/**
 * The phase in which the node is being prepared, or the client is taking a lock. START has not been
 * sent.
 */
export interface Starting {
  readonly name: 'starting';
  readonly attempt: AttemptState;
}

/**
 * The phase after START has been sent. A command is `disconnected` during an outage, which it
 * outlasts.
 */
export interface Running {
  readonly name: 'running' | 'disconnected';
  readonly run: Run;
}

/**
 * The phase after the run has ended, in which what follows must wait until its files are closed,
 * fenced or restored.
 */
export type Stopping = { readonly name: 'stopping'; readonly run: Run } & (
  | { readonly awaits: 'close'; readonly frame: FinalFrame }
  | { readonly awaits: 'fence'; readonly cause: Termination | Loss }
  | { readonly awaits: 'rollback'; readonly cause: Loss; readonly fence: Fence }
);

/** One attempt to start the command on a node. */
export interface AttemptState {
  readonly placement: ChosenNode;
  /** Whether this is a fallback or a local rerun, after which no other node is tried. */
  readonly isLast?: true;
  /** Whether the node's mounts have been compared with the local ones a second time. */
  readonly hasFreshMounts?: true;
}

/** An attempt whose command has been sent to a runner, and so may have had effects. */
export interface Run extends AttemptState {
  /** The process ID on the node, or 0 until STARTED arrives. */
  readonly pid: number;
  /** Whether its files must be closed, because they are forwarded or are to be copied back. */
  readonly forwardsFiles: boolean;
  /** Where a recipe command can change files that no journal records. */
  readonly unobservedDirectory?: string | undefined;
  /** Set if the file server has reported a failure, such as a lost write. */
  readonly hasFileFailure?: true;
}

/**
 * A run that a signal or --timeout has ended. The node has confirmed that it was `killed`, but
 * could not be reached if it was `canceled`.
 */
export interface Termination {
  readonly kind: 'killed' | 'canceled';
  readonly frame: FinalFrame;
}

/** A run that has ended without a usable outcome. */
export interface Loss {
  /**
   * How the run was lost:
   * - `connection-lost`: its lease, channel or file forwarding ended before its final frame arrived.
   * - `lost`: the runner has reported it as lost, or its files could not be closed.
   * - `needs-local`: it is a recipe command that can get make's result only on the local node.
   */
  readonly kind: 'connection-lost' | 'lost' | 'needs-local';
  readonly reason: string;
}

/** Why an attempt did not start the command. */
export interface StartFailure {
  /**
   * The kind of failure:
   * - `unreachable`: no channel to the node could be opened.
   * - `files-unavailable`: the node cannot access the caller's files.
   * - `unforwardable`: the node needs the caller's files, and their path rules out forwarding.
   * - `rejected`: another job has locked the CPUs, memory or GPUs without the daemon's knowledge, or
   *   the command arrived too late.
   * - `refused`: the host may not have the caller's files, or lacks a directory of `--node-dir`. No
   *   fallback hides that mistake.
   */
  readonly kind: 'unreachable' | 'files-unavailable' | 'unforwardable' | 'rejected' | 'refused';
  readonly reason: string;
  /** Set if no other node may be tried, because the cause is on the caller's side. */
  readonly isFinal?: boolean;
}

/** What earlier attempts mean for later ones. */
export interface AttemptHistory {
  /** The nodes that have been tried, and are no longer eligible. */
  triedNodes: readonly string[];
  /** The nodes that other commands have found unusable. They are tried only as a last resort. */
  skippedNodes: readonly string[];
  /** The runs that have ended without an outcome, and after which the command may run again. */
  lostRuns: readonly Run[];
  /** How many attempts did not start the command, and how many of those were rejected. */
  failedStarts: number;
  rejections: number;
  /** Whether the client has received STARTED, and so has begun to relay its streams. */
  hasStarted: boolean;
  /** The outcome if no further attempt starts. */
  failure?: Extract<FinalFrame, { type: 'failed' | 'lost' }>;
  /** With -v, why the previous node failed. It is shown only if another node is tried. */
  failureNotice?: string;
}
