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

/** Creates the tracker. All nodes start cold. */
export function createWarmNodes(): WarmNodes {
  const nodes = new Map<string, { channel: Channel; stopSignal: AbortSignal | undefined }>();
  return {
    record: (node, channel, stopSignal) => void nodes.set(node, { channel, stopSignal }),
    list() {
      const names: string[] = [];
      for (const [node, { channel, stopSignal }] of nodes) {
        if (channel.isClosed() || stopSignal?.aborted) nodes.delete(node);
        else if (channel.isConnected()) names.push(node);
      }
      return names.slice(0, WARM_NODES_MAX);
    },
  };
}
