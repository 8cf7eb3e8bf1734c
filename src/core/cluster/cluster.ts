/** The cluster's membership and per-node settings, as the cluster file defines them. */
import type { GpuChoice } from '../offered-gpus.ts';
import { findNearest } from '../text/nearest.ts';

/** A node and its settings from the cluster file. */
export interface ClusterNode {
  /** The ID that identifies the node in packets: `nodeId(name)`. */
  readonly id: number;
  readonly name: string;
  /** The factor by which the load is multiplied: 2 means a node that is half as fast. */
  readonly loadWeight: number;
  /**
   * The divisor of the memory term in the node's placement cost. As in the original dsh, a higher
   * weight means that the node has faster memory.
   */
  readonly memoryWeight: number;
  /**
   * The IP address for datagrams. Needed only if the node's name does not resolve to the right
   * address.
   */
  readonly address?: string;
  /** Addresses of the node's other interfaces, from which its packets are also accepted. */
  readonly otherAddresses?: readonly string[];
  /** The ssh destination. Defaults to the name. */
  readonly destination: string;
  /** What the host calls itself, if that is not its name. The Slurm commands accept either. */
  readonly hostname?: string;
  /** CPUs that jobs may use. Overrides the number that the node measures. */
  readonly cpus?: number;
  /**
   * Whether the node is submit-only, as set by `cpus=0`. `cpus` is then absent, because a job that
   * names the node uses its real CPUs.
   */
  readonly isSubmitOnly?: true;
  /** Speed of one CPU, relative to other nodes. Default: 1. */
  readonly speed: number;
  readonly tags: readonly string[];
  /**
   * Minimum nice value of commands from other nodes. Default: 19 while another user has an
   * interactive session on the node, otherwise 0.
   */
  readonly nice?: number;
  /** The GPUs that the node offers. Default: NVIDIA's, or else AMD's discrete ones. */
  readonly gpus?: GpuChoice;
  /** The name of the node's pool (see `poolOf`). */
  readonly pool?: string;
}

/** The pool of a node that has its host to itself. */
export const DEFAULT_POOL = 'default';

/**
 * Returns the name of a node's _pool_: the CPUs and memory that its jobs draw on. Nodes on the same
 * host count each other's resource locks only if they have the same pool. Each Slurm allocation has
 * its own CPUs and memory, and so its own pool.
 */
export function poolOf({ pool, destination }: ClusterNode): string {
  const slurmJob = /^slurm:(\d{1,20})@/.exec(destination)?.[1];
  return pool ?? (slurmJob === undefined ? DEFAULT_POOL : `slurm-${slurmJob}`);
}

/** The cluster from the perspective of one daemon. */
export interface Cluster {
  readonly self: ClusterNode;
  /** All other nodes that the local node exchanges packets with. */
  readonly peers: readonly ClusterNode[];
  /**
   * All nodes, including `self`. Default: built from `self` and `peers`. Simulated daemons that run
   * in one process may share a roster, in which case `peers` may be empty.
   */
  readonly roster?: Roster;
}

/**
 * All nodes in a fixed order. A node's position, its node index, is its row in every per-node
 * table.
 */
export interface Roster {
  readonly nodes: readonly ClusterNode[];
  readonly indexById: ReadonlyMap<number, number>;
  readonly indexByName: ReadonlyMap<string, number>;
}

/** Builds a roster, with lookup tables by node ID and by name. */
export function createRoster(nodes: readonly ClusterNode[]): Roster {
  return {
    nodes,
    indexById: new Map(nodes.map(({ id }, nodeIndex) => [id, nodeIndex])),
    indexByName: new Map(nodes.map(({ name }, nodeIndex) => [name, nodeIndex])),
  };
}

/** Returns the cluster's shared roster, or builds one that starts with the local node. */
export function rosterOf({ self, peers, roster }: Cluster): Roster {
  return roster ?? createRoster([self, ...peers]);
}

const FNV_OFFSET_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

/**
 * Returns a node's ID: the 32-bit FNV-1a hash of its name in UTF-8. Never returns 0, which means
 * "no node".
 */
export function nodeId(name: string): number {
  let hash = FNV_OFFSET_BASIS;
  for (const byte of new TextEncoder().encode(name)) {
    hash = Math.imul(hash ^ byte, FNV_PRIME);
  }
  return hash >>> 0 || 1;
}

/** Returns a node with default settings. */
export function defaultNode(name: string): ClusterNode {
  return {
    id: nodeId(name),
    name,
    loadWeight: 1,
    memoryWeight: 1,
    destination: name,
    speed: 1,
    tags: [],
  };
}

/**
 * Returns the addresses that the cluster file lists for a node. If there are none, the node's name
 * must be resolved instead.
 */
export function addressesOf({ address, otherAddresses = [] }: ClusterNode): readonly string[] {
  return address === undefined ? [] : [address, ...otherAddresses];
}

/**
 * Returns the error message for an unknown node name, with a suggestion if one of `names` is
 * similar.
 */
export function explainUnknownNode(name: string, names: Iterable<string>): string {
  const nearest = findNearest(name, names);
  const hint =
    nearest === undefined ? 'run dshctl status to list the nodes' : `did you mean ${nearest}?`;
  return `unknown node ${name}; ${hint}`;
}
