/** The nodes of the cluster, as the cluster file lists them. */
import { findNearest } from '../text/nearest.ts';

export interface ClusterNode {
  /** `nodeId(name)`; stands for the node in packets. */
  readonly id: number;
  readonly name: string;
  /** Multiplies the load: 2 is a machine half as fast. */
  readonly loadWeight: number;
  /** Divides the price of memory: 2 is faster memory, as on the page of the original. */
  readonly memoryWeight: number;
  /** IP address for datagrams, if the name does not resolve to it. */
  readonly address?: string;
  /** Addresses of the node's other interfaces; its packets may come from them too. */
  readonly otherAddresses?: readonly string[];
  /** What ssh is called with, if that is not the name. */
  readonly destination: string;
  /** CPUs that jobs may use; replaces the number that the node measures. */
  readonly cpus?: number;
  /** Speed of one CPU, relative to the others. Default: 1. */
  readonly speed: number;
  readonly tags: readonly string[];
  /** Commands from other machines have at least this nice value. Default: 19 if somebody else sits there, else 0. */
  readonly nice?: number;
}

export interface Cluster {
  readonly self: ClusterNode;
  /** All other nodes that this one talks to and listens to. */
  readonly peers: readonly ClusterNode[];
  /**
   * All nodes, `self` included, with their slots. Default: made from `self` and `peers`. Daemons in
   * one process may share a roster; `peers` may then be empty.
   */
  readonly roster?: Roster;
}

/** All nodes in a fixed order. A node's position is its slot in all tables. */
export interface Roster {
  readonly nodes: readonly ClusterNode[];
  readonly slotOfId: ReadonlyMap<number, number>;
  readonly slotOfName: ReadonlyMap<string, number>;
}

export function createRoster(nodes: readonly ClusterNode[]): Roster {
  return {
    nodes,
    slotOfId: new Map(nodes.map(({ id }, slot) => [id, slot])),
    slotOfName: new Map(nodes.map(({ name }, slot) => [name, slot])),
  };
}

export function rosterOf({ self, peers, roster }: Cluster): Roster {
  return roster ?? createRoster([self, ...peers]);
}

/** 32-bit FNV-1a of the name's UTF-8 bytes; never 0, which stands for no node. */
export function nodeId(name: string): number {
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(name)) {
    hash = Math.imul(hash ^ byte, 0x01000193);
  }
  return hash >>> 0 || 1;
}

/** A node with default settings. */
export function plainNode(name: string): ClusterNode {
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
 * The addresses that the cluster file gives for a node. If there are none, its name is resolved.
 */
export function addressesOf({ address, otherAddresses = [] }: ClusterNode): readonly string[] {
  return address === undefined ? [] : [address, ...otherAddresses];
}

/** One line for a user who named a node that the cluster does not have. */
export function explainUnknownNode(name: string, names: Iterable<string>): string {
  const nearest = findNearest(name, names);
  const next = nearest === undefined ? 'dshctl status lists all nodes' : `did you mean ${nearest}?`;
  return `no node is called ${name}; ${next}`;
}
