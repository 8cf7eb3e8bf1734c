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
  /** Records that a warm node has fetched a command's compiler, if the command has one. */
  recordCached(node: string, compiler: string | undefined): void;
  /**
   * Returns the names of the nodes that are warm now. A node is not warm during an outage.
   *
   * @param compiler If given, selects the nodes that need not fetch this compiler.
   */
  list(compiler?: string): string[];
}

interface WarmNode {
  readonly channel: Channel;
  readonly stopSignal: AbortSignal | undefined;
  readonly compilers: Set<string>;
}

/** Creates the tracker. All nodes start cold. */
export function createWarmNodes(): WarmNodes {
  const nodes = new Map<string, WarmNode>();
  return {
    record(node, channel, stopSignal) {
      const earlier = nodes.get(node);
      const compilers =
        earlier?.channel === channel && !hasEnded(earlier) ? earlier.compilers : new Set<string>();
      nodes.set(node, { channel, stopSignal, compilers });
    },
    recordCached(node, compiler) {
      if (compiler !== undefined) nodes.get(node)?.compilers.add(compiler);
    },
    list(compiler) {
      const names: string[] = [];
      for (const [name, node] of nodes) {
        const hasFiles = compiler === undefined || !node.stopSignal || node.compilers.has(compiler);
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
