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
  /** Records that a warm node has fetched the files of the commands that `cacheKey` stands for. */
  recordCached(node: string, cacheKey: string): void;
  /**
   * Returns the names of the nodes that are warm now. A node is not warm during an outage.
   *
   * @param cacheKey If given, selects the nodes that need not fetch the files of these commands.
   */
  list(cacheKey?: string): string[];
}

interface WarmNode {
  readonly channel: Channel;
  readonly stopSignal: AbortSignal | undefined;
  readonly cacheKeys: Set<string>;
}

/** Beyond this, a node's oldest key is dropped. */
const CACHE_KEYS_MAX = 1000;

/** Creates the tracker. All nodes start cold. */
export function createWarmNodes(): WarmNodes {
  const nodes = new Map<string, WarmNode>();
  return {
    record(node, channel, stopSignal) {
      const earlier = nodes.get(node);
      const cacheKeys = earlier && !hasEnded(earlier) ? earlier.cacheKeys : new Set<string>();
      nodes.set(node, { channel, stopSignal, cacheKeys });
    },
    recordCached(node, cacheKey) {
      const keys = nodes.get(node)?.cacheKeys.add(cacheKey);
      if (keys && keys.size > CACHE_KEYS_MAX) keys.delete(keys.values().next().value!);
    },
    list(cacheKey) {
      const names: string[] = [];
      for (const [name, node] of nodes) {
        const hasFiles = cacheKey === undefined || !node.stopSignal || node.cacheKeys.has(cacheKey);
        if (hasEnded(node)) nodes.delete(name);
        else if (hasFiles && node.channel.isConnected()) names.push(name);
      }
      return names.slice(0, WARM_NODES_MAX);
    },
  };
}

function hasEnded({ channel, stopSignal }: WarmNode): boolean {
  return channel.isClosed() || (stopSignal?.aborted ?? false);
}
