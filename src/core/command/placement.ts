/** Describes where a command is to run. */
import type { Gpu, GrantedGpu } from '../gpus.ts';
import { downStates, type NodeStatus } from '../wire/node-status.ts';

/** The result of a placement request. */
export type PlacementResult = ChosenNode | Refusal;

/** A successful placement. */
export type ChosenNode = RunnerPlacement | ClientPlacement;

/** Why no node was chosen. */
export interface Refusal {
  readonly kind: 'refused';
  readonly reason: string;
  /** Set if the local node is submit-only, and the request does not exclude it. */
  readonly isSubmitOnly?: true;
}

interface NodeChoice {
  readonly node: string;
  /** The resource lock that the command must hold, as `formatResourceLock` returns it. */
  readonly resourceLock?: string | undefined;
  /** The node's GPUs, if it has any and the command has requested none. */
  readonly nodeGpus?: readonly Gpu[] | undefined;
  /** The lines that `dsh -vv` prints to explain why this node was chosen. */
  readonly explanation?: readonly string[];
  /** Why the command runs locally although the user may expect otherwise. */
  readonly notice?: string;
  /** A notice to show once per terminal session. */
  readonly reminder?: string;
  /** The distant nodes that the command's build could use after a warm-up. */
  readonly nodesToWarm?: readonly string[] | undefined;
}

/**
 * Whether a host is a node of the cluster. The daemon hears from a `live` node, and only lists a
 * `silent` one. Without a daemon, it is `unknown`.
 */
export type Membership = 'live' | 'silent' | 'none' | 'unknown';

/** Returns the membership of a host that the user has named, by its name or its destination. */
export function findMembershipOf(name: string, nodes: readonly NodeStatus[]): Membership {
  if (nodes.length === 0) return 'unknown';
  const node =
    nodes.find((each) => each.name === name) ?? nodes.find((each) => each.destination === name);
  if (!node) return 'none';
  return downStates.has(node.state) ? 'silent' : 'live';
}

/** A placement in which a runner starts the command. */
export interface RunnerPlacement extends NodeChoice {
  readonly kind: 'runner';
  /** The node's name or address, as the remote shell expects it. */
  readonly destination: string;
  readonly membership: Membership;
  /** The round-trip time to a remote node, as the daemon has measured it. */
  readonly rttMs?: number | undefined;
  /** What the user may have meant, if the named host is not in the cluster. */
  readonly suggestion?: string | undefined;
  readonly nice?: number | undefined;
  readonly gpus?: readonly GrantedGpu[] | undefined;
  /**
   * Whether this is the local node. A local GPU job also needs a runner, because only a runner can
   * lock GPUs, and so does a retry. That runner is started without ssh.
   */
  readonly isLocal: boolean;
}

/** A placement on the local node, in which the client runs the command itself. */
interface ClientPlacement extends NodeChoice {
  readonly kind: 'client';
}

/** Returns whether the command is to run on another node. */
export function isRemote(placement: ChosenNode): placement is RunnerPlacement & { isLocal: false } {
  return placement.kind === 'runner' && !placement.isLocal;
}
