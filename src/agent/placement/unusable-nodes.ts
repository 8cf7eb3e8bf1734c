/** Nodes that cannot show the caller's files, so that other commands need not find that out again. */
import type { JobRequest } from '../request.ts';

export interface Refusals {
  add(node: string, reason: string): void;
  remove(node: string): void;
  /** Undefined if there are none, or if the user names nodes: these are always asked again. */
  find(request: JobRequest): Lack | undefined;
}

interface Lack {
  /** To be left out. */
  readonly nodes: readonly string[];
  readonly message: string;
  /** Several nodes were refused and none has shown the files, so others need not be asked. */
  readonly isEverywhere: boolean;
}

/** After this time a node is asked again. */
const ASK_AGAIN_MS = 60_000;
const REFUSALS_ENOUGH = 3;

export function createRefusals(): Refusals {
  const refused = new Map<string, { readonly atMs: number; readonly reason: string }>();
  let isPossible = false;
  return {
    add(node, reason) {
      refused.set(node, { atMs: performance.now(), reason });
    },
    remove(node) {
      refused.delete(node);
      isPossible = true;
    },
    find({ only }) {
      if (refused.size === 0 || only.length > 0) return undefined;
      const oldestMs = performance.now() - ASK_AGAIN_MS;
      for (const [node, { atMs }] of refused) if (atMs < oldestMs) refused.delete(node);
      const nodes = [...refused.keys()];
      if (nodes.length === 0) return undefined;
      const message = `${nodes.join(', ')}: ${refused.get(nodes[0]!)!.reason}`;
      return { nodes, message, isEverywhere: !isPossible && nodes.length >= REFUSALS_ENOUGH };
    },
  };
}
