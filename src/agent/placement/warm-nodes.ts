/**
 * Tracks the _warm_ nodes, on which a command can start without a login or a mount: the agent has a
 * channel to the node, and the node has access to the caller's files.
 */
import { WARM_NODES_MAX } from '../../core/wire/constraints.ts';
import type { Channel } from '../transport/channel.ts';

/** The remote nodes that are warm for this agent's user. */
export interface WarmNodes {
  /**
   * Records that the caller's files are available on a node.
   *
   * @param stopSignal Aborted when file forwarding stops. Undefined if the files are all shared.
   */
  record(node: string, channel: Channel, stopSignal: AbortSignal | undefined): void;
  /** Returns the names of the nodes that are warm now. A node is not warm during an outage. */
  list(): string[];
}

interface WarmNode {
  readonly channel: Channel;
  readonly stopSignal: AbortSignal | undefined;
}

/** Creates the tracker. All nodes start cold. */
export function createWarmNodes(): WarmNodes {
  const nodes = new Map<string, WarmNode>();
  return {
    record(node, channel, stopSignal) {
      nodes.set(node, { channel, stopSignal });
    },
    list() {
      const names: string[] = [];
      for (const [name, node] of nodes) {
        if (hasEnded(node)) nodes.delete(name);
        else if (node.channel.isConnected()) names.push(name);
      }
      return names.slice(0, WARM_NODES_MAX);
    },
  };
}

function hasEnded({ channel, stopSignal }: WarmNode): boolean {
  return channel.isClosed() || (stopSignal?.aborted ?? false);
}
